/**
 * Provides the active TLS certificates to servers and clients, and reloads them when their files change.
 *
 * The files are polled and compared by content, because Kubernetes replaces them by swapping a symlink, which a
 * file watcher does not report. An inconsistent set, such as a partially written one, is ignored and the last valid
 * set stays active. Established connections keep the certificates that they started with.
 */

import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import {
  checkServerIdentity,
  connect,
  type Server,
  type TLSSocket,
  type TlsOptions as ServerOptions,
} from 'node:tls';
import { type ChannelCredentials, type ChannelOptions, credentials, ServerCredentials } from '@grpc/grpc-js';
import { socketAddress } from '../base/config.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { HANDSHAKE_MS_MAX, Handshakes, type OnPlaintext } from './handshakes.js';
import { readTlsFiles, type TlsFiles, type TlsSet } from './tls-files.js';

/** Default interval between checks of the TLS files for changes. */
const RELOAD_INTERVAL_MS = 10_000;

/**
 * Server options that request a client certificate without requiring one. A client without a trusted certificate
 * completes the handshake unauthenticated, so that it can receive an error response.
 */
const OPTIONAL_CLIENT_AUTH = {
  requestCert: true,
  rejectUnauthorized: false,
  handshakeTimeout: HANDSHAKE_MS_MAX,
} as const;

/** Selects the CA that a listener trusts: the client CA or the broker CA. */
export type TrustedCallers = 'clients' | 'brokers';

export type TlsLog = (
  level: 'info' | 'warn',
  message: string,
  facts: Readonly<Record<string, unknown>>,
) => void;

export interface TlsOptions {
  readonly log?: TlsLog;
  /** Interval between checks of the TLS files for changes, in milliseconds. Defaults to 10 s. */
  readonly reloadIntervalMs?: number;
  /** Whether plaintext connections are allowed too. Defaults to false. See `Tls.allowsPlaintext`. */
  readonly allowPlaintext?: boolean;
}

/** Credentials and channel options for creating a gRPC client. */
export interface Dial {
  readonly credentials: ChannelCredentials;
  readonly options: ChannelOptions;
}

export class Tls {
  readonly #files: TlsFiles;
  readonly #log: TlsLog;
  readonly #reloadIntervalMs: number;
  readonly #reloadListeners = new Set<(set: TlsSet) => void>();
  readonly #handshakes = new Handshakes();
  /** Whether listeners also accept plaintext connections, and brokers without TLS are contacted in plaintext. */
  readonly allowsPlaintext: boolean;
  #set: TlsSet;
  #timer: NodeJS.Timeout | undefined;
  /** Error message of the last failed reload, or empty if the files on disk are active. */
  #problem = '';

  private constructor(
    files: TlsFiles,
    set: TlsSet,
    { log = () => undefined, reloadIntervalMs = RELOAD_INTERVAL_MS, allowPlaintext = false }: TlsOptions,
  ) {
    this.#files = files;
    this.#set = set;
    this.#log = log;
    this.#reloadIntervalMs = reloadIntervalMs;
    this.allowsPlaintext = allowPlaintext;
    this.#scheduleReload();
  }

  /**
   * Loads the TLS files and starts polling them for changes.
   *
   * @throws BellwetherError TLS_FILES_UNUSABLE
   */
  static async open(files: TlsFiles, options: TlsOptions = {}): Promise<Tls> {
    return new Tls(files, await readTlsFiles(files), options);
  }

  /** The certificate that is presented to the remote side, or undefined for a client without one. */
  get certificate(): X509Certificate | undefined {
    return this.#set.certificate;
  }

  /** Earliest expiration time of the active certificates, in milliseconds since the Unix epoch. */
  get validUntilMs(): number {
    return this.#set.validUntilMs;
  }

  /** Error message of the last failed reload, or undefined if the files on disk are active. */
  get problem(): string | undefined {
    return this.#problem === '' ? undefined : this.#problem;
  }

  /** Number of open plaintext connections. Always 0 unless plaintext is allowed. */
  get plaintextCount(): number {
    return this.#handshakes.plaintextCount;
  }

  /**
   * Reloads the TLS files immediately. If they have changed and are valid, they are active when the promise
   * resolves.
   */
  async reload(): Promise<void> {
    try {
      const set = await readTlsFiles(this.#files);
      this.#problem = '';
      if (set.content === this.#set.content) return;
      this.#set = set;
      for (const update of this.#reloadListeners) update(set);
      this.#log('info', 'reloaded the TLS certificates', {
        validUntil: new Date(set.validUntilMs).toISOString(),
      });
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      if (error.message === this.#problem) return;
      this.#problem = error.message;
      this.#log('warn', 'failed to reload the TLS certificates; the previous certificates remain active', {
        reason: error.message,
      });
    }
  }

  /**
   * Stops polling the files and closes connections with an incomplete handshake. Call it before closing the
   * listeners.
   */
  close(): void {
    this.#handshakes.end();
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /**
   * Returns gRPC server credentials that follow certificate reloads. Once the gRPC server is listening, pass its
   * underlying TLS servers to `watch`.
   */
  grpcServer(callers: TrustedCallers): ServerCredentials {
    const serverCredentials = new ReloadableCredentials(contextFor(callers, this.#set));
    this.#reloadListeners.add((set) => serverCredentials.update(contextFor(callers, set)));
    return serverCredentials;
  }

  /**
   * Creates a TLS server for a protocol other than gRPC, and updates its certificates on each reload until it
   * closes.
   *
   * @param onPlaintext - Handler for plaintext connections, used only if plaintext is allowed.
   */
  server<S extends Server>(
    callers: TrustedCallers,
    create: (options: ServerOptions) => S,
    onPlaintext: OnPlaintext,
  ): S {
    const server = create({ ...OPTIONAL_CLIENT_AUTH, ...contextFor(callers, this.#set) });
    this.watch(server, onPlaintext);
    const update = (set: TlsSet): void => server.setSecureContext(contextFor(callers, set));
    this.#reloadListeners.add(update);
    server.once('close', () => this.#reloadListeners.delete(update));
    return server;
  }

  /**
   * Enforces the handshake timeout on a server and, if plaintext is allowed, passes plaintext connections to
   * `onPlaintext`.
   */
  watch(server: Server, onPlaintext: OnPlaintext): void {
    this.#handshakes.watch(server, this.allowsPlaintext ? onPlaintext : undefined);
  }

  /**
   * Returns the gRPC settings for connecting to the broker at HOST:PORT. The broker's certificate must be valid for
   * HOST.
   */
  dial(address: string): Dial {
    const { host } = socketAddress(address);
    const context = this.#set.brokerContext;
    if (isIP(host) === 0) return { credentials: credentials.createFromSecureContext(context), options: {} };
    // Server Name Indication (SNI) does not allow IP addresses, so send a placeholder name and verify the IP
    // address separately.
    return {
      credentials: credentials.createFromSecureContext(context, {
        checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate),
      }),
      options: { 'grpc.ssl_target_name_override': 'broker' },
    };
  }

  /**
   * Opens a TLS connection to the broker at HOST:PORT, for HTTP/2 clients that do not use grpc-js. The broker's
   * certificate must be valid for HOST.
   */
  connect(address: string): TLSSocket {
    const { host, port } = socketAddress(address);
    return connect({
      host,
      port,
      secureContext: this.#set.brokerContext,
      rejectUnauthorized: true,
      ALPNProtocols: ['h2'],
      ...(isIP(host) === 0 && { servername: host }),
    });
  }

  #scheduleReload(): void {
    this.#timer = setTimeout(() => {
      void this.reload().finally(() => {
        if (this.#timer !== undefined) this.#scheduleReload();
      });
    }, this.#reloadIntervalMs).unref();
  }
}

/** Returns the gRPC settings for connecting to HOST:PORT, with TLS if `tls` is given and in plaintext otherwise. */
export function dialWith(tls: Pick<Tls, 'dial'> | undefined, address: string): Dial {
  return tls?.dial(address) ?? { credentials: credentials.createInsecure(), options: {} };
}

function contextFor(callers: TrustedCallers, { forClients, forBrokers }: TlsSet): TlsSet['forClients'] {
  return callers === 'clients' ? forClients : forBrokers;
}

/**
 * Server credentials that support certificate reloads. The built-in grpc-js credentials cannot request a client
 * certificate without requiring it, and they lose the TLS version settings when certificates are renewed.
 */
class ReloadableCredentials extends ServerCredentials {
  constructor(context: TlsSet['forClients']) {
    super(OPTIONAL_CLIENT_AUTH, context);
  }

  update(context: TlsSet['forClients']): void {
    this.updateSecureContextOptions(context);
  }

  override _equals(other: ServerCredentials): boolean {
    return this === other;
  }
}
