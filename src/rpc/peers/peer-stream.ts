/**
 * One stream to one peer, on a connection of its own, opened again whenever it breaks. The stream is the
 * connection-loss detector: it ends within milliseconds of a closed socket. A connection that breaks
 * is no word of the process behind it: whoever was told of every reset would elect for nothing. So the loss
 * is told once a new connection is refused, which takes less than a millisecond where the process is gone;
 * a stream that stands again within its grace was never lost.
 *
 * The peer may be at one of several addresses; the next one is tried after each failed attempt, so that
 * neither a stale address in the metadata nor a stale one in the flags locks a broker out.
 */

import { LIMITS } from '../../broker/base/limits.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import { invariant } from '../../base/invariant.js';
import type { Tls } from '../../security/tls.js';
import { fromServiceError } from '../../wire/status.js';
import { probe } from '../../wire/tcp-probe.js';

/** After a stream breaks, a peer that does not accept a TCP connection within this time counts as down. */
const PROBE_MS = 10;
/** A stream gets its next grace no sooner: one that breaks again and again carries nothing. */
const GRACE_SPACING_MS = 1_000;
/**
 * Pause after a stream was lost: the peer is dead more often than not, and its groups' elections need this
 * process now. A peer that comes back announces itself and is dialled at once.
 */
const LOST_MS = 100;
/** Pause before the first new attempt otherwise, and the longest one. */
const REDIAL_MS_MIN = 20;
const REDIAL_MS_MAX = 500;
const REDIAL_FACTOR = 1.6;
/**
 * An attempt that has not been answered by then is given up: the address may swallow packets. The next one gets twice as
 * long, as brokers that are busy with each other's handshakes would else begin them again and again.
 */
const DIAL_TIMEOUT_MS_MIN = 1_000;
const DIAL_TIMEOUT_MS_MAX = 8_000;

/** One attempt: a bidirectional call with its connection. */
export interface PeerCall<Req, Res> {
  /** What was given to `send` and has not left yet. The call closes when that passes its bound. */
  readonly bufferedBytes: number;
  onMessage(listener: (message: Res) => void): void;
  /** The listener may be called more than once, and is called after `close` too. */
  onClosed(listener: (error?: BellwetherError) => void): void;
  send(message: Req): void;
  close(): void;
}

export interface PeerStreamOptions<Req, Res, Call> {
  /** HOST:PORT; at least one. */
  readonly addresses: readonly string[];
  /** Left out: without TLS. */
  readonly tls?: Tls | undefined;
  readonly dial: (address: string, tls: Tls | undefined) => Call;
  /** The first message: introduces this broker. */
  readonly hello: () => Req;
  /** Whether it is the peer that answers. Another broker at its address counts as none. */
  readonly admits: (first: Res) => boolean;
  /** The peer's first answer: it admitted us. Also when a stream broke and was opened again in its grace. */
  readonly onOpened: (first: Res) => void;
  readonly onMessage: (message: Res) => void;
  /** The open stream broke, and a process listens at the peer: `onOpened` or `onClosed` follows soon. */
  readonly onRenewing?: () => void;
  /** The open stream broke, or one of the two above threw, and it could not be opened again at once. */
  readonly onClosed: (error: BellwetherError | undefined) => void;
  /** An attempt failed before the stream was open. */
  readonly onRefused?: (error: BellwetherError) => void;
}

type Phase = 'idle' | 'dialling' | 'open' | 'probing' | 'waiting' | 'closed';

/** A stream that broke and may stand again soon. */
interface Doubt {
  readonly error: BellwetherError | undefined;
  readonly grace: NodeJS.Timeout;
}

export class PeerStream<Req, Res, Call extends PeerCall<Req, Res>> {
  readonly #options: PeerStreamOptions<Req, Res, Call>;
  #addresses: readonly string[];
  /** Which of them is tried, modulo their number. */
  #candidate = 0;
  #phase: Phase = 'idle';
  #call: Call | undefined;
  #redialMs = REDIAL_MS_MIN;
  #dialTimeoutMs = DIAL_TIMEOUT_MS_MIN;
  #timer: NodeJS.Timeout | undefined;
  #doubt: Doubt | undefined;
  /** When the last grace began. */
  #graceMs = -Infinity;
  #endProbe = (): void => undefined;

  constructor(options: PeerStreamOptions<Req, Res, Call>) {
    this.#options = options;
    this.#addresses = options.addresses;
  }

  /** Undefined while the stream is not open. */
  get call(): Call | undefined {
    return this.#phase === 'open' ? this.#call : undefined;
  }

  start(): void {
    if (this.#phase === 'idle') this.#dial();
  }

  /** Where to dial from now on; an open stream stays. */
  setAddresses(addresses: readonly string[]): void {
    const current = this.#addresses[this.#candidate % this.#addresses.length] ?? '';
    this.#addresses = addresses;
    this.#candidate = Math.max(0, addresses.indexOf(current));
  }

  /** Tries at once instead of at the end of the pause, and again soon: the peer has just been heard. */
  kick(): void {
    this.#redialMs = REDIAL_MS_MIN;
    if (this.#phase === 'waiting' || this.#phase === 'probing') this.#dial();
  }

  close(): void {
    this.#phase = 'closed';
    clearTimeout(this.#timer);
    clearTimeout(this.#doubt?.grace);
    this.#endProbe();
    this.#call?.close();
  }

  #dial(): void {
    clearTimeout(this.#timer);
    this.#endProbe();
    const { dial, hello, tls } = this.#options;
    this.#phase = 'dialling';
    // While a cluster moves to TLS, every other round of its addresses is tried without.
    const round = Math.floor(this.#candidate / this.#addresses.length);
    const isPlain = tls?.allowsPlaintext === true && round % 2 === 1;
    const call = dial(this.#address, isPlain ? undefined : tls);
    this.#call = call;
    this.#timer = setTimeout(() => {
      this.#dialTimeoutMs = Math.min(DIAL_TIMEOUT_MS_MAX, 2 * this.#dialTimeoutMs);
      call.close();
    }, this.#dialTimeoutMs).unref();
    const end = (error?: BellwetherError, madeNoSense = false): void => {
      if (this.#call !== call) return;
      this.#call = undefined;
      call.close();
      this.#broke(error, madeNoSense);
    };
    call.onMessage((message) => {
      if (this.#call !== call) return;
      try {
        if (this.#phase === 'dialling' && !this.#options.admits(message)) end();
        else if (this.#phase === 'dialling') this.#opened(message);
        else if (this.#phase === 'open') this.#options.onMessage(message);
      } catch (error) {
        // A peer that makes no sense costs its stream, never this process.
        end(fromServiceError(error), true);
      }
    });
    call.onClosed(end);
    call.send(hello());
  }

  #opened(first: Res): void {
    clearTimeout(this.#timer);
    clearTimeout(this.#doubt?.grace);
    this.#doubt = undefined;
    this.#phase = 'open';
    this.#redialMs = REDIAL_MS_MIN;
    this.#dialTimeoutMs = DIAL_TIMEOUT_MS_MIN;
    this.#options.onOpened(first);
  }

  #broke(error: BellwetherError | undefined, madeNoSense: boolean): void {
    if (this.#phase === 'closed') return;
    const wasOpen = this.#phase === 'open';
    clearTimeout(this.#timer);
    this.#phase = 'waiting';
    if (wasOpen) {
      const mayStandAgain = !madeNoSense && performance.now() >= this.#graceMs + GRACE_SPACING_MS;
      if (mayStandAgain) this.#probe(error);
      else this.#tellLost(error);
      return;
    }
    if (this.#doubt === undefined) {
      this.#after(this.#redialMs);
      this.#redialMs = Math.min(REDIAL_MS_MAX, this.#redialMs * REDIAL_FACTOR);
    } else this.#lost();
    this.#candidate += 1;
    if (error !== undefined) this.#options.onRefused?.(error);
  }

  /** The open stream broke: a TCP connection shows whether the peer lives. */
  #probe(error: BellwetherError | undefined): void {
    this.#phase = 'probing';
    this.#graceMs = performance.now();
    const grace = setTimeout(() => {
      this.#lost();
    }, LIMITS.streamGraceMs).unref();
    this.#doubt = { error, grace };
    this.#endProbe = probe(this.#address, PROBE_MS, (result) => {
      if (result !== 'answered') this.#lost();
      else {
        this.#options.onRenewing?.();
        this.#dial();
      }
    });
  }

  /** The stream that broke does not stand again: tells of it, once. An attempt on its way may yet succeed. */
  #lost(): void {
    const doubt = this.#doubt;
    if (doubt === undefined) return;
    clearTimeout(doubt.grace);
    this.#endProbe();
    this.#doubt = undefined;
    this.#tellLost(doubt.error);
  }

  #tellLost(error: BellwetherError | undefined): void {
    if (this.#phase !== 'dialling') {
      this.#phase = 'waiting';
      this.#after(LOST_MS);
    }
    this.#options.onClosed(error);
  }

  get #address(): string {
    const address = this.#addresses[this.#candidate % this.#addresses.length];
    invariant(address !== undefined, 'a peer has an address to be dialled');
    return address;
  }

  /** Dials after about `ms`. */
  #after(ms: number): void {
    this.#timer = setTimeout(
      () => {
        this.#dial();
      },
      ms * (0.8 + 0.4 * Math.random()),
    ).unref();
  }
}
