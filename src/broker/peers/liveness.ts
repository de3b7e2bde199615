/**
 * Failure detection. Heartbeats are exchanged per pair of brokers instead of per Raft group. See ADR 25.
 *
 * A link comes up when both streams are open and the peer acknowledges a heartbeat. It goes down in three cases:
 *
 * - The transport confirms that a stream has failed. The link goes down immediately.
 * - No data has arrived from the peer for the heartbeat timeout. The round-trip time does not count as silence.
 * - Data arrives, but no acknowledgement for twice that time. The link then works in one direction only.
 *
 * The short, adaptive timeout applies only if another peer was heard throughout the silence. Otherwise the network or
 * this broker is the likely cause, an election would not help, and a longer timeout applies.
 */

import type { BrokerId } from '../../raft/types.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type { Histogram } from '../../metrics/registry.js';
import { AdaptiveTimeout } from './adaptive-timeout.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { Workload } from '../base/workload.js';
import { FAILURE_TIMEOUTS_DEFAULT, type FailureTimeouts } from '../base/broker-options.js';
import type { BrokerLoad } from '../base/peer-port.js';
import { PeerSignal } from './peer-signal.js';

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
/** Minimum heartbeat timeout while no other peer is heard either. */
export const ISOLATED_TIMEOUT_MS = 1_000;
/** Default minimum heartbeat timeout while client load causes event loop lag. */
const LAGGING_TIMEOUT_MS = 1_000;
/** Ratio of the acknowledgement timeout to the heartbeat timeout. A rise in latency delays both directions. */
const ACK_TIMEOUT_FACTOR = 2;
/** A peer that is heard again this soon after being suspected was only delayed, and its timeout is raised. */
export const FALSE_ALARM_WINDOW_MS = 250;

const SUSPICION_CAUSES = ['CONNECTION_LOST', 'HEARTBEAT_MISSED'] as const;
/** Reason why a link went down. */
export type SuspicionCause = (typeof SUSPICION_CAUSES)[number];

export interface LivenessEvents {
  /**
   * Called on each heartbeat tick, before heartbeats are sent. `lagMs` is the event loop lag that delayed the tick.
   */
  beat(lagMs: number): void;
  sendHeartbeat(peer: BrokerId, sequence: number): void;
  /** Called for each acknowledged heartbeat. */
  measured(peer: BrokerId, roundTripMs: number, load: BrokerLoad | undefined): void;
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

type RecentLoad = Pick<Workload, 'wasHeavyLately' | 'wasLaggingLately'>;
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
  /** Arrivals of any data from the peer. */
  readonly data: PeerSignal;
  /** Arrivals of heartbeat acknowledgements on the current stream. */
  readonly acks: PeerSignal;
  /** Whether the peer declined the last heartbeat, for example because its disk has stalled. Its data is then ignored. */
  isDeclining: boolean;
  /** Set while the link is down because of silence. A return before `falseAlarmUntilMs` raises the timeout. */
  suspicion: { readonly silentSinceMs: number; readonly falseAlarmUntilMs: number } | undefined;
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
  /**
   * Arrival time of the latest heartbeat acknowledgement on any stream. Undefined until the first acknowledgement
   * arrives.
   */
  lastAckMs: number | undefined;
}

/** An on-demand round of heartbeats, sent outside the regular interval. */
interface Probe {
  /** Peers that have not responded to the probe yet, mapped to the expected heartbeat sequence number. */
  readonly awaited: Map<BrokerId, number>;
  end(): void;
}

export class Liveness {
  readonly #clock: Clock;
  readonly #workload: RecentLoad;
  readonly #metrics: LivenessMetrics;
  readonly #events: LivenessEvents;
  readonly #bounds: FailureTimeouts;
  readonly #links = new Map<BrokerId, Link>();
  readonly #probes = new Set<Probe>();
  #nextProbe: Promise<void> | undefined;
  #lastBeatMs = 0;
  /** Interval until the next heartbeat tick. */
  #intervalMs: number = HEARTBEAT_INTERVAL_MS;
  #cancel: (() => void) | undefined;

  constructor(
    clock: Clock,
    workload: RecentLoad,
    metrics: LivenessMetrics,
    events: LivenessEvents,
    bounds: FailureTimeouts = FAILURE_TIMEOUTS_DEFAULT,
  ) {
    this.#bounds = bounds;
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
      data: new PeerSignal(),
      acks: new PeerSignal(),
      isDeclining: false,
      suspicion: undefined,
      timeout: new AdaptiveTimeout(),
      roundTrips: this.#metrics.peerRoundTrips.of({ peer }),
      sequence: 0,
      confirmedSequence: 0,
      sentAtMs: new Map<number, number>(),
      lastAckMs: undefined,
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
    if (!open) this.#markDown(peer, link, 'CONNECTION_LOST');
    else if (this.#clock.monotonicMs() - link.acks.lastMs <= this.timeoutMs(peer)) this.#markUp(peer, link);
    if (reconnected && link.up) this.#events.linkReconnected(peer);
  }

  /**
   * Suspends the heartbeat timeout for a grace period while the heartbeat stream reconnects. A healthy peer cannot
   * acknowledge heartbeats during the handshake.
   */
  heartbeatStreamReconnecting(peer: BrokerId, graceMs: number = LIMITS.streamGraceMs): void {
    const link = this.#links.get(peer);
    if (link?.up === true) link.reconnectingUntilMs = this.#clock.monotonicMs() + graceMs;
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
    link.acks.lastMs = reconnected ? this.#clock.monotonicMs() : -Infinity;
    link.data.lastMs = link.acks.lastMs;
    if (open) this.#send(peer, link);
    else this.#markDown(peer, link, 'CONNECTION_LOST');
  }

  /** Handles a heartbeat response. A `sequence` of 0 means that the peer declined to acknowledge the heartbeat. */
  confirmed(peer: BrokerId, sequence: number, load?: BrokerLoad): void {
    const link = this.#links.get(peer);
    if (link === undefined) return;
    if (sequence === 0) link.isDeclining = true;
    const sentAtMs = link.sentAtMs.get(sequence);
    if (sentAtMs === undefined) return;
    for (const older of link.sentAtMs.keys()) {
      if (older > sequence) break;
      link.sentAtMs.delete(older);
    }
    const nowMs = this.#clock.monotonicMs();
    const gapMs = nowMs - link.acks.lastMs;
    // A longer gap was either an outage or a pause of this broker, and says nothing about normal operation.
    if (link.up && gapMs <= this.#bounded(link.timeout.ms)) link.timeout.recordSilence(gapMs);
    link.isDeclining = false;
    link.acks.arrived(nowMs, this.#gapMsMax);
    link.data.arrived(nowMs, this.#gapMsMax);
    link.confirmedSequence = Math.max(link.confirmedSequence, sequence);
    link.lastAckMs = nowMs;
    link.roundTrips.observe(nowMs - sentAtMs);
    this.#events.measured(peer, nowMs - sentAtMs, load);
    this.#updateProbes(peer, sequence);
    this.#markUp(peer, link);
  }

  /** Records that data arrived from the peer. */
  received(peer: BrokerId): void {
    const link = this.#links.get(peer);
    if (link?.up === true && !link.isDeclining) link.data.arrived(this.#clock.monotonicMs(), this.#gapMsMax);
  }

  /** Returns how long the peer may be silent while other peers are heard. */
  timeoutMs(peer: BrokerId): number {
    const adaptiveMs = this.#links.get(peer)?.timeout.ms ?? 0;
    const { wasHeavyLately, wasLaggingLately } = this.#workload;
    const lagMs = wasLaggingLately ? (this.#bounds.heartbeatMsLagging ?? LAGGING_TIMEOUT_MS) : 0;
    return this.#bounded(Math.max(adaptiveMs, lagMs, wasHeavyLately ? LIMITS.loadedTimeoutMs : 0));
  }

  #bounded(timeoutMs: number): number {
    return Math.min(this.#bounds.heartbeatMsMax, Math.max(this.#bounds.heartbeatMsMin, timeoutMs));
  }

  /** A healthy peer responds once per interval. It may miss one response without counting as silent. */
  get #gapMsMax(): number {
    return 2 * this.#intervalMs;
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
    for (const link of this.#links.values()) {
      link.timeout.beat(intervalMs);
      if (lagMs <= intervalMs) continue;
      link.data.discount(nowMs, lagMs);
      link.acks.discount(nowMs, lagMs);
    }
    for (const [peer, link] of this.#links) {
      if (this.#cancel === undefined) return;
      if (link.heartbeatOpen) this.#send(peer, link);
      if (link.up && nowMs >= link.reconnectingUntilMs) this.#checkSilence(peer, link, nowMs);
    }
  }

  #checkSilence(peer: BrokerId, link: Link, nowMs: number): void {
    const timeoutMs = this.timeoutMs(peer);
    for (const [signal, factor] of [
      ['data', 1],
      ['acks', ACK_TIMEOUT_FACTOR],
    ] as const) {
      const silentSinceMs = link[signal].lastMs;
      if (nowMs - silentSinceMs <= this.#bounded(factor * timeoutMs)) continue;
      const isOutlier = [...this.#links.values()].some(
        (other) =>
          other !== link &&
          other.up &&
          other[signal].steadyMsAfter(silentSinceMs) >= (factor * timeoutMs) / 2 + this.#intervalMs / 4,
      );
      const isolatedMs = this.#bounded(factor * Math.max(ISOLATED_TIMEOUT_MS, 2 * timeoutMs));
      if (!isOutlier && !link.isDeclining && nowMs - silentSinceMs <= isolatedMs) continue;
      this.#markDown(peer, link, 'HEARTBEAT_MISSED');
      // A peer that declines heartbeats has reported its own failure, so a longer timeout would be wrong.
      if (!link.isDeclining)
        link.suspicion = { silentSinceMs, falseAlarmUntilMs: nowMs + FALSE_ALARM_WINDOW_MS };
      return;
    }
  }

  #send(peer: BrokerId, link: Link): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [sequence, sentAtMs] of link.sentAtMs) {
      if (nowMs - sentAtMs < 2 * this.#bounds.heartbeatMsMax) break;
      link.sentAtMs.delete(sequence);
    }
    link.sequence += 1;
    link.sentAtMs.set(link.sequence, nowMs);
    this.#events.sendHeartbeat(peer, link.sequence);
  }

  #markUp(peer: BrokerId, link: Link): void {
    if (link.up || !link.dataOpen || !link.heartbeatOpen) return;
    const nowMs = this.#clock.monotonicMs();
    const { suspicion } = link;
    if (suspicion !== undefined && nowMs <= suspicion.falseAlarmUntilMs) {
      link.timeout.recordFalseAlarm(nowMs - suspicion.silentSinceMs);
    }
    link.suspicion = undefined;
    link.up = true;
    this.#events.linkUp(peer);
  }

  #markDown(peer: BrokerId, link: Link, cause: SuspicionCause): void {
    link.suspicion = undefined;
    if (!link.up) return;
    link.up = false;
    this.#lost(peer, cause);
  }

  #lost(peer: BrokerId, cause: SuspicionCause): void {
    this.#metrics.peerLosses.of({ peer, cause }).add();
    this.#events.linkDown(peer, cause);
    this.#updateProbes(peer, Infinity);
  }
}
