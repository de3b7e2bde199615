/**
 * The simulated network between brokers. It models latency, bandwidth, and links that are cut, stalled or refuse connections.
 * Links are directed, so a network partition can be asymmetric.
 */

import type { PeerEvents } from '../../src/broker/base/peer-port.js';
import type { BrokerId } from '../../src/raft/types.js';
import type { Random } from './random.js';
import { OUTSIDE, type Scheduler } from './scheduler.js';
import { SimTransport } from './transport.js';
import type { Trace } from './trace.js';
import type { Endpoint, Machine, MessageWatcher, NetworkPort } from './wires.js';

/** State of the link in one direction between two brokers. */
interface Link {
  cuts: number;
  refusals: number;
  stuckUntilMs: number;
  slowness: number;
  /** Time at which the link has transmitted all queued replication data. */
  busyUntilMs: number;
  readonly onRestored: Set<() => void>;
}

export class Network implements NetworkPort {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly trace: Trace;
  readonly watch: MessageWatcher;
  readonly #transports = new Map<BrokerId, SimTransport>();
  /** Directed links, keyed by "from>to". */
  readonly #links = new Map<string, Link>();
  /** Callbacks to run when a machine is powered on again, by broker. */
  readonly #onPowerOn = new Map<BrokerId, Set<() => void>>();
  readonly #improvements = new Map<BrokerId, number>();
  /** Mean one-way latency. */
  delayMs = 0.5;
  /** One-way latency that a cluster-wide condition adds to every message. */
  addedDelayMs = 0;
  /**
   * Capacity of each link. Replication data waits for all earlier data on its link. Other messages use other
   * connections, so they wait only in the router's queue, for at most `queueMs`. Undefined means unlimited.
   */
  bandwidth: { readonly bytesPerSecond: number; readonly queueMs: number } | undefined;
  /** Fraction of unary requests that are delivered twice. */
  duplicates = 0;
  /** Fraction of unary calls that lose their request or their response while the connection stays up. */
  losses = 0;
  /** Whether messages can be delivered after their stream has closed, even after the sender has restarted. */
  deliversStale = false;
  /** Machines that are powered off. Connections to them time out instead of being refused. */
  readonly poweredOff = new Set<BrokerId>();
  messages = 0;

  constructor(scheduler: Scheduler, random: Random, trace: Trace, watch: MessageWatcher) {
    this.scheduler = scheduler;
    this.random = random;
    this.trace = trace;
    this.watch = watch;
  }

  /** Connects a process to the network and returns its transport. */
  attach(process: Machine): SimTransport {
    const transport = new SimTransport(process, this);
    this.#transports.set(process.id, transport);
    return transport;
  }

  /** Disconnects a process that has exited or failed, and closes its streams. */
  detach(process: Machine): void {
    const transport = this.#transports.get(process.id);
    if (transport?.process !== process) return;
    this.#transports.delete(process.id);
    transport.close(!this.poweredOff.has(process.id));
  }

  at(id: BrokerId): SimTransport | undefined {
    return this.#transports.get(id);
  }

  /** Silently blocks all traffic from one broker to another. Returns a function that restores the link. */
  cut(from: BrokerId, to: BrokerId): () => void {
    return this.#addFault(from, to, 'cuts');
  }

  /** Refuses new connections from one broker to another. Returns a function that restores the link. */
  refuse(from: BrokerId, to: BrokerId): () => void {
    return this.#addFault(from, to, 'refusals');
  }

  /** Delays all traffic on a link until `untilMs`, preserving its order. */
  stall(from: BrokerId, to: BrokerId, untilMs: number): void {
    this.#link(from, to).stuckUntilMs = untilMs;
  }

  /** Multiplies the latency of a link by `factor`. Returns a function that restores the latency. */
  slow(from: BrokerId, to: BrokerId, factor: number): () => void {
    this.#link(from, to).slowness = factor;
    return () => {
      this.#link(from, to).slowness = 1;
    };
  }

  isLinkUp(from: BrokerId, to: BrokerId): boolean {
    return this.#link(from, to).cuts === 0;
  }

  /** Whether any link is slow, stalled or refuses connections. */
  get isDegraded(): boolean {
    if (this.addedDelayMs > 0 || this.bandwidth !== undefined) return true;
    return [...this.#links.values()].some(
      ({ refusals, slowness, stuckUntilMs }) =>
        refusals > 0 || slowness > 1 || stuckUntilMs > this.scheduler.nowMs,
    );
  }

  refuses(from: BrokerId, to: BrokerId): boolean {
    return this.#link(from, to).refusals > 0;
  }

  /** Returns how many times a broker's connectivity has improved. Each improvement may have restored a quorum. */
  improvementsOf(id: BrokerId): number {
    return this.#improvements.get(id) ?? 0;
  }

  improved(...ids: readonly BrokerId[]): void {
    for (const id of ids) this.#improvements.set(id, this.improvementsOf(id) + 1);
  }

  /** Clears the faults on all links. */
  heal(): void {
    for (const link of this.#links.values()) {
      link.cuts = 0;
      link.refusals = 0;
      link.stuckUntilMs = 0;
      link.slowness = 1;
      callOnce(link.onRestored);
    }
  }

  /** Calls `run` when a cut link is restored. Streams use this to retransmit blocked data, as TCP does. */
  whenRestored(from: BrokerId, to: BrokerId, run: () => void): void {
    this.#link(from, to).onRestored.add(run);
  }

  /** Powers a machine off without notifying its peers. */
  powerOff(id: BrokerId): void {
    this.poweredOff.add(id);
  }

  /** Powers a machine on, which resets the connections that peers still hold to its previous process. */
  powerOn(id: BrokerId): void {
    this.poweredOff.delete(id);
    callOnce(this.#onPowerOn.get(id) ?? new Set());
  }

  whenPoweredOn(id: BrokerId, run: () => void): void {
    const waiting = this.#onPowerOn.get(id) ?? new Set();
    this.#onPowerOn.set(id, waiting.add(run));
  }

  #link(from: BrokerId, to: BrokerId): Link {
    const key = `${from}>${to}`;
    let link = this.#links.get(key);
    if (link === undefined) {
      link = { cuts: 0, refusals: 0, stuckUntilMs: 0, slowness: 1, busyUntilMs: 0, onRestored: new Set() };
      this.#links.set(key, link);
    }
    return link;
  }

  /**
   * Adds a fault to a link and returns a function that removes it. The link recovers when its last fault is
   * removed.
   */
  #addFault(from: BrokerId, to: BrokerId, what: 'cuts' | 'refusals'): () => void {
    const link = this.#link(from, to);
    link[what] += 1;
    return () => {
      if (link[what] === 0) return;
      link[what] -= 1;
      this.improved(from, to);
      if (link.cuts === 0) callOnce(link.onRestored);
    };
  }

  /** Resets the connections between two brokers, which drops the messages in flight. */
  reset(a: BrokerId, b: BrokerId): void {
    this.at(a)?.resetStreams(b);
    this.at(b)?.resetStreams(a);
  }

  /**
   * Returns a random latency for one message, based on the current state of the link.
   * @param bytes Size of the message if it carries replication data.
   */
  transitMs(from: BrokerId, to: BrokerId, bytes = 0): number {
    this.messages += 1;
    const link = this.#link(from, to);
    const ownMs = link.slowness * this.delayMs * (0.2 + this.random.exponential(0.8));
    const addedMs = this.addedDelayMs + this.#queueingMs(link, bytes);
    return Math.max(ownMs + addedMs, link.stuckUntilMs - this.scheduler.nowMs);
  }

  #queueingMs(link: Link, bytes: number): number {
    if (this.bandwidth === undefined) return 0;
    const { nowMs } = this.scheduler;
    const queuedMs = Math.max(0, link.busyUntilMs - nowMs);
    if (bytes === 0) return Math.min(queuedMs, this.bandwidth.queueMs);
    link.busyUntilMs = nowMs + queuedMs + (1_000 * bytes) / this.bandwidth.bytesPerSecond;
    return link.busyUntilMs - nowMs;
  }

  /** Delivers a message without ordering guarantees. The message is dropped if the link is cut when it arrives. */
  deliver(from: BrokerId, to: BrokerId, receive: (far: Endpoint, events: PeerEvents) => void): void {
    this.scheduler.after(this.transitMs(from, to), OUTSIDE, () => {
      const far = this.isLinkUp(from, to) ? this.at(to) : undefined;
      if (far === undefined) return;
      this.scheduler.after(0, far.process, () => {
        if (far.events !== undefined) receive(far, far.events);
      });
    });
  }
}

function callOnce(waiting: Set<() => void>): void {
  const due = [...waiting];
  waiting.clear();
  for (const run of due) run();
}
