/**
 * Failure detection. Heartbeats are exchanged per pair of brokers instead of per Raft group.
 *
 * A link is up if the heartbeat and replication streams are open and the peer has acknowledged a recent heartbeat.
 * The heartbeat timeout is measured from the send time, so both brokers detect an asymmetric network partition. A
 * stream failure that the transport has confirmed marks the link down immediately. The heartbeat timeout
 * (adaptive-timeout.ts) detects an unresponsive peer. Local event loop lag does not count toward the timeout.
 */

import type { BrokerId } from '../../raft/types.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type { Histogram } from '../../metrics/registry.js';
import { AdaptiveTimeout } from './adaptive-timeout.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { Workload } from '../base/workload.js';

/** Interval between heartbeats to each peer. */
export const HEARTBEAT_INTERVAL_MS = 50;
/**
 * Interval between heartbeats while this broker has nothing to write. An idle cluster detects an unresponsive
 * broker slightly later.
 */
export const IDLE_HEARTBEAT_INTERVAL_MS = 100;
/**
 * Maximum time to wait for peers to acknowledge an on-demand heartbeat probe. The timeout is long enough to detect
 * that a peer process has exited.
 */
const PROBE_TIMEOUT_MS = 100;
/**
 * Heartbeat timeout during and shortly after heavy load, such as mass partition creation or mass elections. Peers
 * are under the same load, so long heartbeat gaps are expected. A broken connection still marks the link down
 * immediately.
 */
const HEAVY_LOAD_HEARTBEAT_TIMEOUT_MS = 2_000;

const SUSPICION_CAUSES = ['CONNECTION_LOST', 'HEARTBEAT_MISSED'] as const;
/** Reason why a link went down. */
export type SuspicionCause = (typeof SUSPICION_CAUSES)[number];

export interface LivenessEvents {
  /**
   * Called on each heartbeat tick, before heartbeats are sent. `lagMs` is the event loop lag that delayed the tick.
   */
  beat(lagMs: number): void;
  sendHeartbeat(peer: BrokerId, sequence: number): void;
  /** Returns whether this broker has had nothing to write recently. */
  isIdle(): boolean;
  linkUp(peer: BrokerId): void;
  linkDown(peer: BrokerId, cause: SuspicionCause): void;
  /**
   * Called when a stream has reconnected without the link going down. Messages sent before the reconnection may
   * have been lost.
   */
  linkReconnected(peer: BrokerId): void;
}

type LivenessMetrics = Pick<BrokerMetrics, 'peerLosses' | 'peerRoundTrips'>;

/** Heartbeat sequence numbers for one peer: the last sent and the last acknowledged. */
export interface Heartbeats {
  readonly sent: number;
  readonly confirmed: number;
}

interface Link {
  dataOpen: boolean;
  heartbeatOpen: boolean;
  /**
   * End time of the grace period for reconnecting the heartbeat stream. No acknowledgements can arrive while the
   * stream is reconnecting.
   */
  reconnectingUntilMs: number;
  up: boolean;
  /** Time when the link last came up. */
  upSinceMs: number;
  /**
   * Start of the heartbeat gap that last caused the link to go down. This is the send time of the last heartbeat
   * acknowledged before the gap.
   */
  silentSinceMs: number;
  readonly timeout: AdaptiveTimeout;
  readonly roundTrips: Histogram;
  /**
   * Sequence number of the last heartbeat sent. The counter is never reset, so a late acknowledgement from an
   * earlier stream cannot match a heartbeat on the current stream.
   */
  sequence: number;
  /** Sequence number of the latest acknowledged heartbeat. */
  confirmedSequence: number;
  /** Send times of unacknowledged heartbeats, by sequence number. */
  readonly sentAtMs: Map<number, number>;
  /** Send time of the latest acknowledged heartbeat. */
  confirmedAtMs: number;
  /**
   * Arrival time of the latest heartbeat acknowledgement on any stream. Undefined until the first acknowledgement
   * arrives.
   */
  lastAckMs: number | undefined;
  /** Age of the latest acknowledged heartbeat, measured at the most recent heartbeat tick. */
  ageMs: number;
}

/** An on-demand round of heartbeats, sent outside the regular interval. */
interface Probe {
  /** Peers that have not responded to the probe yet, mapped to the expected heartbeat sequence number. */
  readonly awaited: Map<BrokerId, number>;
  end(): void;
}

export class Liveness {
  readonly #clock: Clock;
  readonly #workload: Pick<Workload, 'wasHeavyLately'>;
  readonly #metrics: LivenessMetrics;
  readonly #events: LivenessEvents;
  readonly #links = new Map<BrokerId, Link>();
  readonly #probes = new Set<Probe>();
  #nextProbe: Promise<void> | undefined;
  #lastBeatMs = 0;
  /** Interval until the next heartbeat tick. */
  #intervalMs: number = HEARTBEAT_INTERVAL_MS;
  #cancel: (() => void) | undefined;

  constructor(
    clock: Clock,
    workload: Pick<Workload, 'wasHeavyLately'>,
    metrics: LivenessMetrics,
    events: LivenessEvents,
  ) {
    this.#clock = clock;
    this.#workload = workload;
    this.#metrics = metrics;
    this.#events = events;
  }

  /** Starts monitoring a peer. Does nothing if the peer is already monitored. */
  add(peer: BrokerId): void {
    if (this.#links.has(peer)) return;
    for (const cause of SUSPICION_CAUSES) this.#metrics.peerLosses.of({ peer, cause });
    this.#links.set(peer, {
      dataOpen: false,
      heartbeatOpen: false,
      reconnectingUntilMs: -Infinity,
      up: false,
      upSinceMs: -Infinity,
      silentSinceMs: -Infinity,
      timeout: new AdaptiveTimeout(),
      roundTrips: this.#metrics.peerRoundTrips.of({ peer }),
      sequence: 0,
      confirmedSequence: 0,
      sentAtMs: new Map<number, number>(),
      confirmedAtMs: -Infinity,
      lastAckMs: undefined,
      ageMs: Infinity,
    });
  }

  /** Stops monitoring a peer. Later events for its streams are ignored. */
  remove(peer: BrokerId): void {
    const link = this.#links.get(peer);
    this.#links.delete(peer);
    if (link?.up === true) this.#lost(peer, 'CONNECTION_LOST');
  }

  start(): void {
    this.#lastBeatMs = this.#clock.monotonicMs();
    this.#arm();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  isUp(peer: BrokerId): boolean {
    return this.#links.get(peer)?.up ?? false;
  }

  /**
   * Returns the time of the peer's last heartbeat acknowledgement, or undefined if the peer has never acknowledged
   * a heartbeat.
   */
  lastConfirmedMs(peer: BrokerId): number | undefined {
    return this.#links.get(peer)?.lastAckMs;
  }

  /** Returns the link's heartbeat sequence numbers, or undefined if the link is down. */
  heartbeats(peer: BrokerId): Heartbeats | undefined {
    const link = this.#links.get(peer);
    return link?.up === true ? { sent: link.sequence, confirmed: link.confirmedSequence } : undefined;
  }

  /**
   * Sends a heartbeat to each live peer. Resolves when every peer has responded or gone down, or after
   * `PROBE_TIMEOUT_MS`. Calls in the same event loop iteration share one round of heartbeats.
   */
  probe(): Promise<void> {
    this.#nextProbe ??= new Promise((resolve) => {
      this.#clock.defer(() => {
        this.#nextProbe = undefined;
        this.#startProbe(resolve);
      });
    });
    return this.#nextProbe;
  }

  #startProbe(resolve: () => void): void {
    const up = [...this.#links].filter(([, link]) => link.up);
    const end = (): void => {
      cancel();
      this.#probes.delete(probe);
      resolve();
    };
    const cancel = this.#clock.schedule(PROBE_TIMEOUT_MS, end);
    const probe = { awaited: new Map(up.map(([peer, link]) => [peer, link.sequence + 1])), end };
    this.#probes.add(probe);
    for (const [peer, link] of up) this.#send(peer, link);
    if (up.length === 0) end();
  }

  #updateProbes(peer: BrokerId, sequence: number): void {
    for (const probe of this.#probes) {
      const { awaited } = probe;
      if (sequence >= (awaited.get(peer) ?? 0)) awaited.delete(peer);
      if (awaited.size === 0) probe.end();
    }
  }

  /**
   * Returns whether the heartbeat and replication streams to the peer are open. The peer may still be unresponsive.
   */
  isConnectedTo(peer: BrokerId): boolean {
    const link = this.#links.get(peer);
    return link !== undefined && link.dataOpen && link.heartbeatOpen;
  }

  dataStream(peer: BrokerId, open: boolean): void {
    const link = this.#links.get(peer);
    if (link === undefined) return;
    const reconnected = open && link.dataOpen && link.up;
    link.dataOpen = open;
    this.#updateLinkState(peer, link, 'CONNECTION_LOST');
    if (reconnected && link.up) this.#events.linkReconnected(peer);
  }

  /**
   * Suspends the heartbeat timeout for a grace period while the heartbeat stream reconnects. A healthy peer cannot
   * acknowledge heartbeats during the handshake.
   */
  heartbeatStreamReconnecting(peer: BrokerId): void {
    const link = this.#links.get(peer);
    if (link?.up === true) link.reconnectingUntilMs = this.#clock.monotonicMs() + LIMITS.streamGraceMs;
  }

  /**
   * Handles the opening or closing of the heartbeat stream. Heartbeats sent on an earlier stream will never be
   * acknowledged. If the stream reconnects while the link is still up, the reconnection counts as a heartbeat
   * acknowledgement.
   */
  heartbeatStream(peer: BrokerId, open: boolean): void {
    const link = this.#links.get(peer);
    if (link === undefined) return;
    const reconnected = open && link.heartbeatOpen && link.up;
    link.heartbeatOpen = open;
    link.reconnectingUntilMs = -Infinity;
    link.sentAtMs.clear();
    link.confirmedAtMs = reconnected ? this.#clock.monotonicMs() : -Infinity;
    if (!reconnected) link.ageMs = Infinity;
    if (open) this.#send(peer, link);
    this.#updateLinkState(peer, link, 'CONNECTION_LOST');
  }

  confirmed(peer: BrokerId, sequence: number): void {
    const link = this.#links.get(peer);
    const sentAtMs = link?.sentAtMs.get(sequence);
    if (link === undefined || sentAtMs === undefined) return;
    for (const older of link.sentAtMs.keys()) if (older <= sequence) link.sentAtMs.delete(older);
    this.#recordSilence(link);
    link.confirmedAtMs = Math.max(link.confirmedAtMs, sentAtMs);
    link.confirmedSequence = Math.max(link.confirmedSequence, sequence);
    link.lastAckMs = this.#clock.monotonicMs();
    link.roundTrips.observe(link.lastAckMs - sentAtMs);
    this.#updateProbes(peer, sequence);
    // An acknowledgement can mark a link up, but never down. Timeouts are evaluated on the heartbeat tick, where
    // local event loop lag is known.
    if (!link.up) this.#updateLinkState(peer, link, 'HEARTBEAT_MISSED');
  }

  /**
   * Records the heartbeat gap that just ended in the adaptive timeout. The gap is measured at the last heartbeat
   * tick, to exclude local event loop lag. After a stall, a peer acknowledges many old heartbeats in a burst.
   * Heartbeats sent before the link recovered are ignored, so that the gap is counted only once.
   */
  #recordSilence(link: Link): void {
    if (!link.up || link.confirmedAtMs < link.upSinceMs) return;
    const silentMs = this.#clock.monotonicMs() - link.confirmedAtMs;
    link.timeout.recordSilence(Math.min(silentMs, link.ageMs + this.#intervalMs));
  }

  /**
   * Schedules the next heartbeat tick. Each tick schedules its successor before doing any work, so that a `stop`
   * call during the tick cancels the successor.
   */
  #arm(): void {
    const intervalMs = this.#events.isIdle() ? IDLE_HEARTBEAT_INTERVAL_MS : HEARTBEAT_INTERVAL_MS;
    this.#intervalMs = intervalMs;
    this.#cancel = this.#clock.schedule(intervalMs, () => {
      this.#arm();
      this.#beat(intervalMs);
    });
  }

  #beat(intervalMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const lagMs = nowMs - this.#lastBeatMs - intervalMs;
    this.#lastBeatMs = nowMs;
    this.#events.beat(lagMs);
    for (const [peer, link] of this.#links) {
      // Exclude local event loop stalls from the heartbeat timeout. This process cannot read the peer's
      // acknowledgements during a stall.
      if (lagMs > intervalMs) {
        link.confirmedAtMs = Math.min(nowMs, link.confirmedAtMs + lagMs);
        link.silentSinceMs += lagMs;
      }
      link.ageMs = nowMs - link.confirmedAtMs;
      link.timeout.beat(intervalMs);
      if (this.#cancel === undefined) return;
      if (link.heartbeatOpen) this.#send(peer, link);
      this.#updateLinkState(peer, link, 'HEARTBEAT_MISSED');
    }
  }

  #send(peer: BrokerId, link: Link): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [sequence, sentAtMs] of link.sentAtMs) {
      if (nowMs - sentAtMs < 2 * LIMITS.heartbeatTimeoutMsMax) break;
      link.sentAtMs.delete(sequence);
    }
    link.sequence += 1;
    link.sentAtMs.set(link.sequence, nowMs);
    this.#events.sendHeartbeat(peer, link.sequence);
  }

  #updateLinkState(peer: BrokerId, link: Link, cause: SuspicionCause): void {
    const nowMs = this.#clock.monotonicMs();
    const timeoutMs = this.#workload.wasHeavyLately ? HEAVY_LOAD_HEARTBEAT_TIMEOUT_MS : link.timeout.ms;
    const fresh = nowMs < link.reconnectingUntilMs || nowMs - link.confirmedAtMs <= timeoutMs;
    const up = link.dataOpen && link.heartbeatOpen && fresh;
    if (up === link.up) return;
    link.up = up;
    if (!up) link.silentSinceMs = link.confirmedAtMs;
    else {
      link.upSinceMs = this.#clock.monotonicMs();
      link.timeout.recordFalseAlarm(link.upSinceMs - link.silentSinceMs);
    }
    if (up) this.#events.linkUp(peer);
    else this.#lost(peer, cause);
  }

  #lost(peer: BrokerId, cause: SuspicionCause): void {
    this.#metrics.peerLosses.of({ peer, cause }).add();
    this.#events.linkDown(peer, cause);
    this.#updateProbes(peer, Infinity);
  }
}
