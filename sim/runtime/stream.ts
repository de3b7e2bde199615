/**
 * A simulated connection between two brokers. It preserves order in both directions, and a reset drops all messages
 * in flight.
 */

import type { PeerEvents } from '../../src/broker/base/peer-port.js';
import type { BrokerId } from '../../src/raft/types.js';
import { OUTSIDE } from './scheduler.js';
import type { Connection, Endpoint, StreamKind, NetworkPort } from './wires.js';

/** Mean delay of a message that is delivered after its connection was reset. */
const LATE_MS = 300;

/** One direction of the connection. */
interface Direction {
  readonly from: BrokerId;
  readonly to: BrokerId;
  lastMs: number;
  /** Messages blocked by a cut link, in order. */
  waiting: (() => void)[];
}

export class Stream implements Connection {
  readonly kind: StreamKind;
  readonly dialler: Endpoint;
  readonly listener: Endpoint;
  readonly #network: NetworkPort;
  readonly #forth: Direction;
  readonly #back: Direction;
  /** Whether the connection was reset. */
  #broken = false;
  /** Whether one endpoint has received the other's close notification. */
  #ended = false;

  constructor(kind: StreamKind, dialler: Endpoint, listener: Endpoint, network: NetworkPort) {
    this.kind = kind;
    this.dialler = dialler;
    this.listener = listener;
    this.#network = network;
    const [a, b] = [dialler.process.id, listener.process.id];
    this.#forth = { from: a, to: b, lastMs: 0, waiting: [] };
    this.#back = { from: b, to: a, lastMs: 0, waiting: [] };
  }

  get broken(): boolean {
    return this.#broken;
  }

  /**
   * Whether the stream was reset or closed. The simulated connect response travels separately and can arrive after
   * the close notification, unlike in gRPC, so the connecting side must check this before it uses the stream.
   */
  get isOver(): boolean {
    return this.#broken || this.#ended;
  }

  /** Sends a message from the endpoint `by`. `receive` runs at the other endpoint if the stream is still open. */
  send(by: Endpoint, receive: (events: PeerEvents) => void, bytes = 0): void {
    const far = by === this.dialler ? this.listener : this.dialler;
    this.#transmit(by, bytes, () => {
      const { scheduler, poweredOff } = this.#network;
      if (far.events === undefined && !poweredOff.has(far.process.id)) {
        // The remote machine is up but its broker is not running, so the connection is reset.
        scheduler.after(0, by.process, () => by.streamEnded(this));
      }
      scheduler.after(0, far.process, () => {
        if (far.events === undefined || far.isCutOff(this)) return;
        if (this.#isHeldBy(far) || this.#deliversStale) {
          receive(far.events);
        }
      });
    });
  }

  /**
   * Closes the stream from the endpoint `by`, after the messages already sent. A powered-off machine sends no
   * notification.
   */
  end(by: Endpoint, notifiesPeer: boolean): void {
    const far = by === this.dialler ? this.listener : this.dialler;
    if (notifiesPeer) {
      this.#transmit(by, 0, () => {
        this.#network.scheduler.after(0, far.process, () => {
          this.#ended = true;
          far.streamEnded(this);
        });
      });
      return;
    }
    // The peer detects the loss by heartbeat timeout, or by a connection reset when the machine is powered on
    // again.
    this.#network.whenPoweredOn(by.process.id, () => {
      this.#network.scheduler.after(0, far.process, () => far.streamEnded(this));
    });
  }

  /**
   * Resets the connection and drops the messages in flight. Each endpoint is notified after its own random delay.
   */
  reset(): void {
    if (this.#broken) return;
    this.#broken = true;
    const { scheduler, random, delayMs } = this.#network;
    for (const end of [this.dialler, this.listener]) {
      scheduler.after(random.exponential(delayMs), end.process, () => end.streamEnded(this));
    }
  }

  /**
   * Whether messages can arrive after a reset. Heartbeats never do, because their sequence numbers are valid only
   * within one stream and they carry no Raft messages.
   */
  get #deliversStale(): boolean {
    return this.kind === 'data' && this.#network.deliversStale;
  }

  #isHeldBy(end: Endpoint): boolean {
    return !this.#broken && end.holds(this);
  }

  #transmit(by: Endpoint, bytes: number, arrive: () => void): void {
    const direction = by === this.dialler ? this.#forth : this.#back;
    const { scheduler } = this.#network;
    const atMs = Math.max(
      direction.lastMs,
      scheduler.nowMs + this.#network.transitMs(direction.from, direction.to, bytes),
    );
    direction.lastMs = atMs;
    scheduler.after(atMs - scheduler.nowMs, OUTSIDE, () => this.#arrive(direction, arrive));
  }

  #arrive(direction: Direction, arrive: () => void): void {
    const network = this.#network;
    if (this.#broken) {
      if (this.#deliversStale) this.#deliverLate(direction, arrive);
      return;
    }
    if (direction.waiting.length === 0 && network.isLinkUp(direction.from, direction.to)) {
      arrive();
      return;
    }
    direction.waiting.push(arrive);
    if (direction.waiting.length === 1)
      network.whenRestored(direction.from, direction.to, () => this.#flush(direction));
  }

  #flush(direction: Direction): void {
    const { waiting } = direction;
    direction.waiting = [];
    if (this.#network.random.chance(0.5)) this.reset();
    for (const arrive of waiting) this.#arrive(direction, arrive);
  }

  /**
   * Delivers a message from a reset connection late, so that it can arrive after messages from a newer connection
   * or process.
   */
  #deliverLate(direction: Direction, arrive: () => void): void {
    const network = this.#network;
    network.scheduler.after(network.random.exponential(LATE_MS), OUTSIDE, () => {
      if (network.isLinkUp(direction.from, direction.to)) arrive();
    });
  }
}
