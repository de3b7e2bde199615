/**
 * A stream to one peer on a dedicated connection. The stream reconnects automatically after a failure.
 *
 * The stream also detects connection loss, because it ends within milliseconds after the socket closes. A broken
 * connection does not prove that the peer is down, and reporting every reset would cause needless elections. The
 * loss is therefore reported only if a new connection also fails. If the peer process has exited, the new
 * connection fails in less than a millisecond. A stream that reconnects within the grace period is not reported as
 * lost.
 *
 * A peer can have several addresses. The next address is tried after each failed attempt, so that a stale address
 * in the cluster metadata or in the command-line flags cannot isolate a broker.
 */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import { invariant } from '../../base/invariant.js';
import type { Tls } from '../../security/tls.js';
import { fromServiceError } from '../../wire/status.js';
import { probe } from '../../wire/tcp-probe.js';
import { streamGraceMs } from '../../broker/base/limits.js';

/**
 * Timeout of the TCP probe that follows a stream failure. A peer that does not accept the connection in this time
 * is considered down.
 */
const PROBE_TIMEOUT_MS = 10;
/**
 * Minimum interval between reconnect grace periods. A stream that fails again within this interval is reported as
 * lost immediately.
 */
const GRACE_INTERVAL_MS_MIN = 1_000;
/**
 * Delay before reconnecting after a stream is lost. The peer is probably down, so leader elections take priority
 * over reconnecting. If the peer restarts and contacts this broker, the delay is skipped.
 */
const REDIAL_AFTER_LOSS_MS = 100;
/** Initial and maximum reconnect backoff after a failed connection attempt. */
const REDIAL_MS_MIN = 20;
const REDIAL_MS_MAX = 500;
const REDIAL_FACTOR = 1.6;
/**
 * Initial and maximum connect timeout. A timeout is needed because packets to the address may be dropped silently.
 * The timeout doubles after each expiry, so that an overloaded broker eventually has enough time to finish the
 * handshake.
 */
const DIAL_TIMEOUT_MS_MIN = 1_000;
const DIAL_TIMEOUT_MS_MAX = 8_000;

/** A bidirectional call and its connection, created for one connection attempt. */
export interface PeerCall<Req, Res> {
  /**
   * Number of bytes passed to `send` and not yet written. The call closes if this number exceeds the send buffer
   * limit.
   */
  readonly bufferedBytes: number;
  onMessage(listener: (message: Res) => void): void;
  /**
   * Sets the close listener. The listener may be called more than once. Calling `close` also triggers the listener.
   */
  onClosed(listener: (error?: BellwetherError) => void): void;
  send(message: Req): void;
  close(): void;
}

export interface PeerStreamOptions<Req, Res, Call> {
  /** Candidate addresses of the peer, as HOST:PORT. Must not be empty. */
  readonly addresses: readonly string[];
  /** TLS configuration. If omitted, the stream uses plaintext. */
  readonly tls?: Tls | undefined;
  /** Returns the round-trip time to the peer. The probe timeout and the grace period grow with it. */
  readonly roundTripMs?: () => number;
  readonly dial: (address: string, tls: Tls | undefined) => Call;
  /** Returns the handshake message, which identifies this broker. */
  readonly hello: () => Req;
  /**
   * Returns whether the first response came from the expected peer. A response from a different broker counts as a
   * failed attempt.
   */
  readonly admits: (first: Res) => boolean;
  /**
   * Called with the handshake response when the peer accepts this broker's connection. Also called when the stream
   * reconnects within the grace period.
   */
  readonly onOpened: (first: Res) => void;
  readonly onMessage: (message: Res) => void;
  /**
   * Called when the open stream failed but the peer still accepts TCP connections. `onOpened` or `onClosed` follows
   * shortly.
   */
  readonly onRenewing?: () => void;
  /**
   * Called when an open stream fails and cannot be reopened immediately. Also called when `onOpened` or `onMessage`
   * throws an exception.
   */
  readonly onClosed: (error: BellwetherError | undefined) => void;
  /** Called when a connection attempt fails before the stream is open. */
  readonly onRejected?: (error: BellwetherError) => void;
}

type Phase = 'idle' | 'dialling' | 'open' | 'probing' | 'waiting' | 'closed';

/** State of the reconnect grace period that follows a stream failure. */
interface GracePeriod {
  readonly error: BellwetherError | undefined;
  readonly grace: NodeJS.Timeout;
}

export class PeerStream<Req, Res, Call extends PeerCall<Req, Res>> {
  readonly #options: PeerStreamOptions<Req, Res, Call>;
  #addresses: readonly string[];
  /** Index of the address to try, modulo the number of addresses. */
  #candidate = 0;
  #phase: Phase = 'idle';
  #call: Call | undefined;
  #redialMs = REDIAL_MS_MIN;
  #dialTimeoutMs = DIAL_TIMEOUT_MS_MIN;
  #timer: NodeJS.Timeout | undefined;
  #gracePeriod: GracePeriod | undefined;
  /** Start time of the most recent grace period. */
  #graceStartMs = -Infinity;
  #cancelProbe = (): void => undefined;

  constructor(options: PeerStreamOptions<Req, Res, Call>) {
    this.#options = options;
    this.#addresses = options.addresses;
  }

  /** The current call, or undefined if the stream is not open. */
  get call(): Call | undefined {
    return this.#phase === 'open' ? this.#call : undefined;
  }

  start(): void {
    if (this.#phase === 'idle') this.#dial();
  }

  /** Sets the addresses for future connection attempts. An open stream is not affected. */
  setAddresses(addresses: readonly string[]): void {
    const current = this.#addresses[this.#candidate % this.#addresses.length] ?? '';
    this.#addresses = addresses;
    this.#candidate = Math.max(0, addresses.indexOf(current));
  }

  /**
   * Resets the backoff and reconnects immediately. Called when an incoming message shows that the peer is alive.
   */
  reconnectNow(): void {
    this.#redialMs = REDIAL_MS_MIN;
    if (this.#phase === 'waiting' || this.#phase === 'probing') this.#dial();
  }

  close(): void {
    this.#phase = 'closed';
    clearTimeout(this.#timer);
    clearTimeout(this.#gracePeriod?.grace);
    this.#cancelProbe();
    this.#call?.close();
  }

  #dial(): void {
    clearTimeout(this.#timer);
    this.#cancelProbe();
    const { dial, hello, tls } = this.#options;
    this.#phase = 'dialling';
    // During a migration to TLS, alternate between TLS and plaintext on each iteration over the address list.
    const round = Math.floor(this.#candidate / this.#addresses.length);
    const isPlain = tls?.allowsPlaintext === true && round % 2 === 1;
    const call = dial(this.#address, isPlain ? undefined : tls);
    this.#call = call;
    this.#timer = setTimeout(() => {
      this.#dialTimeoutMs = Math.min(DIAL_TIMEOUT_MS_MAX, 2 * this.#dialTimeoutMs);
      call.close();
    }, this.#dialTimeoutMs).unref();
    const end = (error?: BellwetherError, isProtocolError = false): void => {
      if (this.#call !== call) return;
      this.#call = undefined;
      call.close();
      this.#handleFailure(error, isProtocolError);
    };
    call.onMessage((message) => {
      if (this.#call !== call) return;
      try {
        if (this.#phase === 'dialling' && !this.#options.admits(message)) end();
        else if (this.#phase === 'dialling') this.#opened(message);
        else if (this.#phase === 'open') this.#options.onMessage(message);
      } catch (error) {
        // An invalid message from the peer closes the stream and must not crash the process.
        end(fromServiceError(error), true);
      }
    });
    call.onClosed(end);
    call.send(hello());
  }

  #opened(first: Res): void {
    clearTimeout(this.#timer);
    clearTimeout(this.#gracePeriod?.grace);
    this.#gracePeriod = undefined;
    this.#phase = 'open';
    this.#redialMs = REDIAL_MS_MIN;
    this.#dialTimeoutMs = DIAL_TIMEOUT_MS_MIN;
    this.#options.onOpened(first);
  }

  #handleFailure(error: BellwetherError | undefined, isProtocolError: boolean): void {
    if (this.#phase === 'closed') return;
    const wasOpen = this.#phase === 'open';
    clearTimeout(this.#timer);
    this.#phase = 'waiting';
    if (wasOpen) {
      const mayReconnect =
        !isProtocolError && performance.now() >= this.#graceStartMs + GRACE_INTERVAL_MS_MIN;
      if (mayReconnect) this.#probe(error);
      else this.#reportLost(error);
      return;
    }
    if (this.#gracePeriod === undefined) {
      this.#scheduleDial(this.#redialMs);
      this.#redialMs = Math.min(REDIAL_MS_MAX, this.#redialMs * REDIAL_FACTOR);
    } else this.#endGracePeriod();
    this.#candidate += 1;
    if (error !== undefined) this.#options.onRejected?.(error);
  }

  /**
   * Starts the grace period after the open stream has failed, and uses a TCP probe to check whether the peer is
   * alive.
   */
  #probe(error: BellwetherError | undefined): void {
    this.#phase = 'probing';
    this.#graceStartMs = performance.now();
    const roundTripMs = this.#options.roundTripMs?.() ?? 0;
    const grace = setTimeout(() => {
      this.#endGracePeriod();
    }, streamGraceMs(roundTripMs)).unref();
    this.#gracePeriod = { error, grace };
    this.#cancelProbe = probe(this.#address, Math.max(PROBE_TIMEOUT_MS, 3 * roundTripMs), (result) => {
      if (result !== 'answered') this.#endGracePeriod();
      else {
        this.#options.onRenewing?.();
        this.#dial();
      }
    });
  }

  /**
   * Ends the reconnect grace period and reports the stream as lost. The loss is reported at most once. A connection
   * attempt in progress may still succeed.
   */
  #endGracePeriod(): void {
    const gracePeriod = this.#gracePeriod;
    if (gracePeriod === undefined) return;
    clearTimeout(gracePeriod.grace);
    this.#cancelProbe();
    this.#gracePeriod = undefined;
    this.#reportLost(gracePeriod.error);
  }

  #reportLost(error: BellwetherError | undefined): void {
    if (this.#phase !== 'dialling') {
      this.#phase = 'waiting';
      this.#scheduleDial(REDIAL_AFTER_LOSS_MS);
    }
    this.#options.onClosed(error);
  }

  get #address(): string {
    const address = this.#addresses[this.#candidate % this.#addresses.length];
    invariant(address !== undefined, 'a peer must have at least one address');
    return address;
  }

  /** Schedules a connection attempt after `ms` milliseconds, with 20% jitter. */
  #scheduleDial(ms: number): void {
    this.#timer = setTimeout(
      () => {
        this.#dial();
      },
      ms * (0.8 + 0.4 * Math.random()),
    ).unref();
  }
}
