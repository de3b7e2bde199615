/**
 * TLS for everybody who listens or dials: the certificates in force, followed while their files change.
 *
 * Files are compared by content, as Kubernetes swaps them by a link that watching a file does not tell of. A set that
 * does not fit together, such as one that is half written, is left alone until it does; the last good one stays in force.
 * Connections that stand go on with the certificates that they began with.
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

/** Pause between two looks at the files. */
const LOOK_MS = 10_000;

/** Everybody is let in and asked for a certificate: whoever shows none that is trusted is nobody, and is told so. */
const ASK = { requestCert: true, rejectUnauthorized: false, handshakeTimeout: HANDSHAKE_MS_MAX } as const;

/** Whose certificates a listener trusts. */
export type Callers = 'clients' | 'brokers';

export type TlsLog = (
  level: 'info' | 'warn',
  message: string,
  facts: Readonly<Record<string, unknown>>,
) => void;

export interface TlsOptions {
  readonly log?: TlsLog;
  /** Pause between two looks at the files in milliseconds. Default 10 s. */
  readonly lookMs?: number;
  /** See `Tls.allowsPlaintext`. Default false. */
  readonly allowPlaintext?: boolean;
}

/** What a gRPC client needs to dial. */
export interface Dial {
  readonly credentials: ChannelCredentials;
  readonly options: ChannelOptions;
}

export class Tls {
  readonly #files: TlsFiles;
  readonly #log: TlsLog;
  readonly #lookMs: number;
  readonly #followers = new Set<(set: TlsSet) => void>();
  readonly #handshakes = new Handshakes();
  /** Callers without TLS are let in too, and brokers that do not speak it are dialled without. */
  readonly allowsPlaintext: boolean;
  #set: TlsSet;
  #timer: NodeJS.Timeout | undefined;
  /** Why the files that are there now are not in force; empty while they are. */
  #problem = '';

  private constructor(
    files: TlsFiles,
    set: TlsSet,
    { log = () => undefined, lookMs = LOOK_MS, allowPlaintext = false }: TlsOptions,
  ) {
    this.#files = files;
    this.#set = set;
    this.#log = log;
    this.#lookMs = lookMs;
    this.allowsPlaintext = allowPlaintext;
    this.#lookLater();
  }

  /** @throws BellwetherError TLS_FILES_UNUSABLE */
  static async open(files: TlsFiles, options: TlsOptions = {}): Promise<Tls> {
    return new Tls(files, await readTlsFiles(files), options);
  }

  /** The certificate that is shown; undefined for a client without one. */
  get certificate(): X509Certificate | undefined {
    return this.#set.certificate;
  }

  /** When the first of the certificates in force ends, in milliseconds since 1970. */
  get validUntilMs(): number {
    return this.#set.validUntilMs;
  }

  /** Why the files that are there now are not in force; undefined while they are. */
  get problem(): string | undefined {
    return this.#problem === '' ? undefined : this.#problem;
  }

  /** Connections without TLS that stand now, where they are allowed. */
  get plaintextCount(): number {
    return this.#handshakes.plaintextCount;
  }

  /** Looks at the files now. What is new and good is in force once it resolves. */
  async reload(): Promise<void> {
    try {
      const set = await readTlsFiles(this.#files);
      this.#problem = '';
      if (set.content === this.#set.content) return;
      this.#set = set;
      for (const follow of this.#followers) follow(set);
      this.#log('info', 'new certificates are in force', {
        validUntil: new Date(set.validUntilMs).toISOString(),
      });
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      if (error.message === this.#problem) return;
      this.#problem = error.message;
      this.#log('warn', 'the new certificates cannot be used; those before stay in force', {
        reason: error.message,
      });
    }
  }

  /** Stops to look at the files, and ends what does not speak TLS yet: to be called before the listeners close. */
  close(): void {
    this.#handshakes.end();
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** For a listener of gRPC; its servers are to be watched once it listens. */
  grpcServer(callers: Callers): ServerCredentials {
    const made = new FollowingCredentials(contextFor(callers, this.#set));
    this.#followers.add((set) => made.follow(contextFor(callers, set)));
    return made;
  }

  /**
   * For a listener of any other protocol: makes its server, and keeps that up to date until it closes.
   *
   * @param onPlaintext - Serves a connection without TLS, where that is allowed.
   */
  server<S extends Server>(
    callers: Callers,
    make: (options: ServerOptions) => S,
    onPlaintext: OnPlaintext,
  ): S {
    const server = make({ ...ASK, ...contextFor(callers, this.#set) });
    this.watch(server, onPlaintext);
    const follow = (set: TlsSet): void => server.setSecureContext(contextFor(callers, set));
    this.#followers.add(follow);
    server.once('close', () => this.#followers.delete(follow));
    return server;
  }

  /** Bounds how long its handshakes take, and lets plain text in where that is allowed. */
  watch(server: Server, onPlaintext: OnPlaintext): void {
    this.#handshakes.watch(server, this.allowsPlaintext ? onPlaintext : undefined);
  }

  /** To dial the broker at HOST:PORT, whose certificate must name that host. */
  dial(address: string): Dial {
    const { host } = socketAddress(address);
    const context = this.#set.brokerContext;
    if (isIP(host) === 0) return { credentials: credentials.createFromSecureContext(context), options: {} };
    // The name that a client asks for at the begin of a handshake cannot be an IP address, so it is another one.
    return {
      credentials: credentials.createFromSecureContext(context, {
        checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate),
      }),
      options: { 'grpc.ssl_target_name_override': 'broker' },
    };
  }

  /** As `dial`, for HTTP/2 without grpc-js. */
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

  #lookLater(): void {
    this.#timer = setTimeout(() => {
      void this.reload().finally(() => {
        if (this.#timer !== undefined) this.#lookLater();
      });
    }, this.#lookMs).unref();
  }
}

/** To dial HOST:PORT, with TLS where there is any. */
export function dialWith(tls: Pick<Tls, 'dial'> | undefined, address: string): Dial {
  return tls?.dial(address) ?? { credentials: credentials.createInsecure(), options: {} };
}

function contextFor(callers: Callers, { forClients, forBrokers }: TlsSet): TlsSet['forClients'] {
  return callers === 'clients' ? forClients : forBrokers;
}

/** grpc-js has none that ask for a certificate without insisting, nor any that keep the versions when they are renewed. */
class FollowingCredentials extends ServerCredentials {
  constructor(context: TlsSet['forClients']) {
    super(ASK, context);
  }

  follow(context: TlsSet['forClients']): void {
    this.updateSecureContextOptions(context);
  }

  override _equals(other: ServerCredentials): boolean {
    return this === other;
  }
}
