/** Maintains one stream to one peer and reconnects with backoff. Models rpc/peers/peer-stream.ts. */

import { BellwetherError } from '../../src/errors/bellwether-error.js';
import type { BrokerId } from '../../src/raft/types.js';
import { OUTSIDE } from './scheduler.js';
import { Stream } from './stream.js';
import type { Endpoint, StreamKind, NetworkPort } from './wires.js';

const GRACE_MS = 30;
const GRACE_SPACING_MS = 1_000;
const LOST_MS = 100;
const REDIAL_MS_MIN = 20;
const REDIAL_MS_MAX = 500;
const REDIAL_FACTOR = 1.6;
const DIAL_TIMEOUT_MS = 1_000;

export class Dial {
  /** The open stream, or undefined while disconnected. */
  stream: Stream | undefined;
  readonly #kind: StreamKind;
  readonly #peer: BrokerId;
  readonly #self: Endpoint;
  readonly #network: NetworkPort;
  #phase: 'dialling' | 'open' | 'waiting' | 'closed' = 'waiting';
  /** Number of the current connection attempt. Results of earlier attempts are ignored. */
  #attempt = 0;
  #redialMs = REDIAL_MS_MIN;
  #cancelTimer: () => void = () => undefined;
  /**
   * Cancels the grace period in which a broken stream may reconnect unreported. Undefined outside a grace period.
   */
  #endGrace: (() => void) | undefined;
  #graceMs = -Infinity;

  constructor(kind: StreamKind, peer: BrokerId, self: Endpoint, network: NetworkPort) {
    this.#kind = kind;
    this.#peer = peer;
    this.#self = self;
    this.#network = network;
  }

  start(): void {
    this.#dial();
  }

  /** Skips the remaining backoff and reconnects immediately. */
  reconnectNow(): void {
    if (this.#phase === 'waiting') this.#dial();
  }

  close(notifiesPeer: boolean): void {
    this.#phase = 'closed';
    this.#cancelTimer();
    this.#endGrace?.();
    this.stream?.end(this.#self, notifiesPeer);
    this.stream = undefined;
  }

  /**
   * Handles a broken stream. The loss is reported if reconnecting fails or exceeds the grace period, or immediately
   * if the stream also broke recently.
   */
  lost(): void {
    if (this.#phase !== 'open') return;
    this.stream = undefined;
    const { scheduler } = this.#network;
    if (scheduler.nowMs < this.#graceMs + GRACE_SPACING_MS) {
      this.#pause(LOST_MS);
      this.#reportLost();
      return;
    }
    this.#graceMs = scheduler.nowMs;
    this.#endGrace = scheduler.after(GRACE_MS, this.#self.process, () => this.#reportLost());
    this.#dial();
  }

  #reportLost(): void {
    this.#endGrace?.();
    this.#endGrace = undefined;
    const { events } = this.#self;
    if (this.#kind === 'data') events?.dataStreamClosed(this.#peer);
    else events?.heartbeatStreamClosed(this.#peer);
  }

  #pause(ms: number): void {
    this.#phase = 'waiting';
    this.#timer(ms * this.#network.random.between(0.8, 1.2), () => this.#dial());
  }

  #timer(ms: number, run: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#network.scheduler.after(ms, this.#self.process, run);
  }

  #failed(): void {
    this.#attempt += 1;
    if (this.#endGrace !== undefined) {
      this.#pause(LOST_MS);
      this.#reportLost();
      return;
    }
    this.#pause(this.#redialMs);
    this.#redialMs = Math.min(REDIAL_MS_MAX, this.#redialMs * REDIAL_FACTOR);
  }

  #dial(): void {
    this.#attempt += 1;
    this.#phase = 'dialling';
    this.#timer(DIAL_TIMEOUT_MS, () => this.#failed());
    const { scheduler } = this.#network;
    const self = this.#self.process.id;
    const attempt = this.#attempt;
    scheduler.after(this.#network.transitMs(self, this.#peer), OUTSIDE, () => this.#arrive(attempt));
  }

  /** Handles the arrival of a connection attempt at the peer. */
  #arrive(attempt: number): void {
    const network = this.#network;
    const self = this.#self.process.id;
    if (!network.isLinkUp(self, this.#peer)) return;
    const far = network.at(this.#peer);
    if (far === undefined || network.refuses(self, this.#peer)) {
      if (!network.poweredOff.has(this.#peer)) this.#respond(attempt, () => this.#failed());
      return;
    }
    network.scheduler.after(0, far.process, () => {
      if (far.events === undefined || this.#self.events === undefined) return;
      const stream = new Stream(this.#kind, this.#self, far, network);
      try {
        far.accept(stream);
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        this.#respond(attempt, () => this.#rejected(error));
        return;
      }
      this.#respond(attempt, () => this.#opened(stream));
    });
  }

  #respond(attempt: number, run: () => void): void {
    const network = this.#network;
    const self = this.#self.process;
    network.scheduler.after(network.transitMs(this.#peer, self.id), OUTSIDE, () => {
      if (!network.isLinkUp(this.#peer, self.id)) return;
      network.scheduler.after(0, self, () => {
        if (this.#phase === 'dialling' && this.#attempt === attempt) run();
      });
    });
  }

  #rejected(error: BellwetherError): void {
    this.#failed();
    if (error.reason === 'CLUSTER_MISMATCH') this.#self.events?.rejectedByPeer(this.#peer, error);
  }

  #opened(stream: Stream): void {
    const { events } = this.#self;
    const far = stream.listener.events;
    if (stream.isOver || far === undefined || events === undefined) {
      this.#failed();
      return;
    }
    try {
      events.admit(far.identity);
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      // A different broker at the peer's address counts as a failed attempt. The expected peer may return later.
      stream.end(this.#self, true);
      this.#failed();
      return;
    }
    this.#cancelTimer();
    this.#endGrace?.();
    this.#endGrace = undefined;
    this.#phase = 'open';
    this.#redialMs = REDIAL_MS_MIN;
    this.stream = stream;
    this.#self.registerStream(stream);
    if (this.#kind === 'data') events.dataStreamOpened(this.#peer);
    else events.heartbeatStreamOpened(this.#peer);
  }
}
