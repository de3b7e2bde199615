/** The connections of one client: one gRPC channel for each broker address, made when first used. */
import { connectivityState, Client, InterceptingCall } from '@grpc/grpc-js';
import type { Interceptor } from '@grpc/grpc-js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { dialWith, type Tls } from '../../security/tls.js';
import { clientChannelOptions } from '../../wire/channel-options.js';
import { ON_BEHALF_OF } from '../../wire/on-behalf.js';
import type { Attempt } from './attempt.js';
import { ResetBudget } from './reset-budget.js';

/** Channels that one client keeps at most. Beyond it the one unused for longest is closed. */
const CHANNELS_MAX = 256;

/** Longest wait for a connection in milliseconds; no answer within it counts as "cannot connect". */
export const CONNECT_TIMEOUT_MS = 2000;

/** One channel. */
export class Connection {
  readonly address: string;
  readonly client: Client;
  readonly resets = new ResetBudget();
  /** It has carried as many calls as a connection can. Those under way go on; the next one needs another. */
  isSpent = false;
  readonly #hasTls: boolean;
  #callsInFlight = 0;
  #isRetired = false;

  constructor(address: string, { tls, token, onBehalfOf }: Shown) {
    this.address = address;
    this.#hasTls = tls !== undefined;
    const { credentials, options } = dialWith(tls, address);
    this.client = new Client(address, credentials, {
      ...clientChannelOptions(),
      ...options,
      interceptors: [
        ...(token === undefined ? [] : [withHeader('authorization', `Bearer ${token}`)]),
        ...(onBehalfOf === undefined ? [] : [withHeader(ON_BEHALF_OF, onBehalfOf)]),
      ],
    });
  }

  /** What a failed dial says of TLS, where one side alone speaks it. */
  tlsHint(problem: string): string {
    if (problem.includes('wrong version number')) return '; this broker speaks no TLS';
    return !this.#hasTls && problem.includes('Failed to connect') ? '; it may speak TLS: name its CA' : '';
  }

  /** A busy channel is never evicted. */
  get isBusy(): boolean {
    return this.#callsInFlight > 0;
  }

  /** False when the next call belongs on another connection. */
  get isUsable(): boolean {
    return !this.isSpent && !this.resets.isSpent;
  }

  /** A call begins. */
  enter(): void {
    this.#callsInFlight += 1;
  }

  /** A call is over. */
  leave(): void {
    this.#callsInFlight -= 1;
    if (this.#isRetired) this.retire();
  }

  /** Closes the channel once no call needs it. */
  retire(): void {
    this.#isRetired = true;
    // A stream begins on a connection right after the dial, which is a call of its own.
    if (!this.isBusy) setImmediate(() => this.isBusy || this.client.close());
  }
}

/** By what a client knows brokers, and shows who it is. */
export interface Shown {
  /** Left out: without TLS. */
  readonly tls?: Pick<Tls, 'dial' | 'close'> | undefined;
  readonly token?: string | undefined;
  /** For a broker that calls others: the user for whom it does. */
  readonly onBehalfOf?: string | undefined;
}

/** Sends it with every call. */
function withHeader(name: string, value: string): Interceptor {
  return (options, next) =>
    new InterceptingCall(next(options), {
      start(metadata, listener, start) {
        metadata.set(name, value);
        start(metadata, listener);
      },
    });
}

/** The channels, least recently used first. */
export class BrokerPool {
  readonly #connections = new Map<string, Connection>();
  readonly #shown: Shown;

  constructor(shown: Shown = {}) {
    this.#shown = shown;
  }

  get size(): number {
    return this.#connections.size;
  }

  get isBusy(): boolean {
    return [...this.#connections.values()].some((connection) => connection.isBusy);
  }

  /** True while the channel to `address` is connected, or dials. */
  isConnected(address: string): boolean {
    const state = this.#connections.get(address)?.client.getChannel().getConnectivityState(false);
    return state === connectivityState.READY || state === connectivityState.CONNECTING;
  }

  /** The channel to `address`. Does not wait for it to connect. */
  connection(address: string): Connection {
    const known = this.#connections.get(address);
    this.#connections.delete(address);
    if (known?.isUsable === false) known.retire();
    const connection = known?.isUsable === true ? known : this.#open(address);
    this.#connections.set(address, connection);
    return connection;
  }

  /**
   * Forgets a channel that could not connect, so that the next call dials afresh: a broker that was
   * restarted is found at once, and not only when gRPC's back-off ends.
   */
  discard(connection: Connection): void {
    const { address, client, isBusy } = connection;
    if (isBusy || this.#connections.get(address) !== connection) return;
    this.#connections.delete(address);
    client.close();
  }

  /** Closes every channel. */
  close(): void {
    for (const { client } of this.#connections.values()) client.close();
    this.#connections.clear();
  }

  #open(address: string): Connection {
    if (this.#connections.size >= CHANNELS_MAX) this.#evict();
    return new Connection(address, this.#shown);
  }

  #evict(): void {
    for (const [address, { client, isBusy }] of this.#connections) {
      if (isBusy) continue;
      client.close();
      this.#connections.delete(address);
      return;
    }
    throw new BellwetherError('CONNECTION_FAILED', `all ${CHANNELS_MAX} connections are busy`, {
      metadata: { connections_max: String(CHANNELS_MAX) },
    });
  }
}

/**
 * Waits until a request can be sent, or will be refused at once.
 *
 * A request handed to a channel that is still dialling waits inside gRPC up to its whole deadline, and
 * how it ended is then unknown. Waiting here instead keeps an unreachable broker NOT_APPLIED, so even a
 * produce goes on to the next broker.
 *
 * @throws BellwetherError CONNECTION_FAILED when no connection is made within `timeoutMs`, or before `attempt`
 * was given up.
 */
export async function dialled(connection: Connection, timeoutMs: number, attempt?: Attempt): Promise<void> {
  const { address, client } = connection;
  const waitMs = Math.ceil(Math.min(timeoutMs, CONNECT_TIMEOUT_MS));
  const deadlineMs = Date.now() + waitMs;
  for (;;) {
    const channel = client.getChannel();
    const state = channel.getConnectivityState(false);
    if (state === connectivityState.IDLE) channel.getConnectivityState(true);
    else if (state === connectivityState.READY) return;
    // In TRANSIENT_FAILURE gRPC refuses the request at once, with the reason of the last dial. Without any time
    // left it would time out instead, and leave a request in doubt that was never sent.
    else if (state !== connectivityState.CONNECTING && Date.now() < deadlineMs) return;
    const changed = await stateChanged(client, state, deadlineMs, attempt);
    const lost = attempt?.lost(false);
    if (lost !== undefined) throw lost;
    if (changed) continue;
    throw new BellwetherError('CONNECTION_FAILED', `no connection to ${address} within ${waitMs} ms`, {
      metadata: { address, timeout_ms: String(waitMs) },
    });
  }
}

/** Resolves with whether the state changed by the deadline; early when `attempt` is given up. */
function stateChanged(
  client: Client,
  from: connectivityState,
  deadlineMs: number,
  attempt: Attempt | undefined,
): Promise<boolean> {
  return new Promise((resolve) => {
    attempt?.onGivenUp(() => resolve(false));
    client.getChannel().watchConnectivityState(from, deadlineMs, (error) => resolve(error === undefined));
  });
}
