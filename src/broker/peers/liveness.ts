/**
 * Which brokers are alive, per pair of brokers and for all their groups at once.
 *
 * A link is up while both streams to the peer are open and a heartbeat came back that was sent within the
 * timeout of that peer: measured from its sending, so that a link which carries only one way counts as cut on
 * both sides. The loss of a stream, which the transport has made sure of, is evidence at once; a hang shows by the
 * timeout (adaptive-timeout.ts). Before anyone is suspected for silence, the lag of this process's own event loop is
 * taken off.
 */

import type { BrokerId } from '../../raft/types.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type { Histogram } from '../../metrics/registry.js';
import { AdaptiveTimeout } from './adaptive-timeout.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { Workload } from '../base/workload.js';

/** Pace of heartbeats between each two brokers. */
export const HEARTBEAT_INTERVAL_MS = 50;
/** The same while this broker has nothing to write: an idle cluster notices a hang a little later. */
export const IDLE_HEARTBEAT_INTERVAL_MS = 100;
/** Longest wait for heartbeats that are sent out of turn: more than it takes to notice a process that has ended. */
const ROLL_CALL_MS_MAX = 100;
/**
 * While a broker works through thousands of groups, that are made or have lost their leader, its peers do so too.
 * Silence is no sign of death then, nor for a while afterwards, unless it lasts longer than this. A broken connection is
 * one at once, as ever.
 */
const HEAVY_SILENCE_MS_MAX = 2_000;

const SUSPICION_CAUSES = ['CONNECTION_LOST', 'HEARTBEAT_MISSED'] as const;
/** Why a link went down. */
export type SuspicionCause = (typeof SUSPICION_CAUSES)[number];

export interface LivenessEvents {
  /** Before each round of heartbeats. `lagMs` is how late it is, because this process was held up. */
  beat(lagMs: number): void;
  sendHeartbeat(peer: BrokerId, sequence: number): void;
  /** True while this broker has nothing to write. */
  isIdle(): boolean;
  linkUp(peer: BrokerId): void;
  linkDown(peer: BrokerId, cause: SuspicionCause): void;
  /** A stream of a link that is up broke and stands again: what was sent before may be lost. */
  linkRenewed(peer: BrokerId): void;
}

type LivenessMetrics = Pick<BrokerMetrics, 'peerLosses' | 'peerRoundTrips'>;

/** Numbers of the last heartbeat to a peer, and of the last that it has confirmed. */
export interface Heartbeats {
  readonly sent: number;
  readonly confirmed: number;
}

interface Link {
  dataOpen: boolean;
  heartbeatOpen: boolean;
  /** The heartbeat stream broke, and is opened again: nothing can be confirmed until then, or until this time at most. */
  renewingUntilMs: number;
  up: boolean;
  /** When it came up last. */
  upSinceMs: number;
  /** When the newest heartbeat was sent that had been confirmed as it went down. */
  silentSinceMs: number;
  readonly timeout: AdaptiveTimeout;
  readonly roundTrips: Histogram;
  /**
   * Of the last heartbeat. Never begins anew: a late confirmation of what was sent on an earlier stream must not
   * count for what is sent on this one.
   */
  sequence: number;
  /** Of the newest one that was confirmed. */
  confirmedSequence: number;
  /** Sending times of the heartbeats that were not confirmed yet, by sequence. */
  readonly sentAtMs: Map<number, number>;
  /** When the newest confirmed heartbeat was sent. */
  confirmedAtMs: number;
  /** When the newest confirmation came in, whatever became of its stream; undefined before the first. */
  lastSignMs: number | undefined;
  /** How long that was ago at the last beat. */
  ageMs: number;
}

/** Heartbeats that were sent out of turn. */
interface RollCall {
  /** The peers that have not answered, each with the heartbeat that it is to confirm. */
  readonly awaited: Map<BrokerId, number>;
  end(): void;
}

export class Liveness {
  readonly #clock: Clock;
  readonly #workload: Pick<Workload, 'wasHeavyLately'>;
  readonly #metrics: LivenessMetrics;
  readonly #events: LivenessEvents;
  readonly #links = new Map<BrokerId, Link>();
  readonly #rollCalls = new Set<RollCall>();
  #nextRollCall: Promise<void> | undefined;
  #lastBeatMs = 0;
  /** Until the next beat. */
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

  /** Begins to watch a peer; does nothing for one that is watched. */
  add(peer: BrokerId): void {
    if (this.#links.has(peer)) return;
    for (const cause of SUSPICION_CAUSES) this.#metrics.peerLosses.of({ peer, cause });
    this.#links.set(peer, {
      dataOpen: false,
      heartbeatOpen: false,
      renewingUntilMs: -Infinity,
      up: false,
      upSinceMs: -Infinity,
      silentSinceMs: -Infinity,
      timeout: new AdaptiveTimeout(),
      roundTrips: this.#metrics.peerRoundTrips.of({ peer }),
      sequence: 0,
      confirmedSequence: 0,
      sentAtMs: new Map<number, number>(),
      confirmedAtMs: -Infinity,
      lastSignMs: undefined,
      ageMs: Infinity,
    });
  }

  /** Watches a peer no more; what is still told of its streams counts for nothing. */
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

  /** When the peer last confirmed a heartbeat; undefined for never. */
  lastConfirmedMs(peer: BrokerId): number | undefined {
    return this.#links.get(peer)?.lastSignMs;
  }

  /** Undefined while the link to the peer is down. */
  heartbeats(peer: BrokerId): Heartbeats | undefined {
    const link = this.#links.get(peer);
    return link?.up === true ? { sent: link.sequence, confirmed: link.confirmedSequence } : undefined;
  }

  /**
   * Resolves once each peer has confirmed a heartbeat that was sent after this call, or is down; after `rollCallMsMax` at the
   * latest. Callers in one turn of the event loop share the heartbeats.
   */
  rollCall(): Promise<void> {
    this.#nextRollCall ??= new Promise((resolve) => {
      this.#clock.defer(() => {
        this.#nextRollCall = undefined;
        this.#callRoll(resolve);
      });
    });
    return this.#nextRollCall;
  }

  #callRoll(resolve: () => void): void {
    const up = [...this.#links].filter(([, link]) => link.up);
    const end = (): void => {
      cancel();
      this.#rollCalls.delete(rollCall);
      resolve();
    };
    const cancel = this.#clock.schedule(ROLL_CALL_MS_MAX, end);
    const rollCall = { awaited: new Map(up.map(([peer, link]) => [peer, link.sequence + 1])), end };
    this.#rollCalls.add(rollCall);
    for (const [peer, link] of up) this.#send(peer, link);
    if (up.length === 0) end();
  }

  #accountedFor(peer: BrokerId, sequence: number): void {
    for (const rollCall of this.#rollCalls) {
      const { awaited } = rollCall;
      if (sequence >= (awaited.get(peer) ?? 0)) awaited.delete(peer);
      if (awaited.size === 0) rollCall.end();
    }
  }

  /** True while both streams to the peer are open, whether or not it confirms. */
  reaches(peer: BrokerId): boolean {
    const link = this.#links.get(peer);
    return link !== undefined && link.dataOpen && link.heartbeatOpen;
  }

  dataStream(peer: BrokerId, open: boolean): void {
    const link = this.#links.get(peer);
    if (link === undefined) return;
    const renewed = open && link.dataOpen && link.up;
    link.dataOpen = open;
    this.#judge(peer, link, 'CONNECTION_LOST');
    if (renewed && link.up) this.#events.linkRenewed(peer);
  }

  /** The peer is not taken for silent while its stream is opened again: whoever waits for a handshake does not hang. */
  heartbeatStreamRenewing(peer: BrokerId): void {
    const link = this.#links.get(peer);
    if (link?.up === true) link.renewingUntilMs = this.#clock.monotonicMs() + LIMITS.streamGraceMs;
  }

  /**
   * With a new stream nothing that was sent before will be confirmed. Where the stream broke and stood again without having
   * been lost, the peer has just answered.
   */
  heartbeatStream(peer: BrokerId, open: boolean): void {
    const link = this.#links.get(peer);
    if (link === undefined) return;
    const renewed = open && link.heartbeatOpen && link.up;
    link.heartbeatOpen = open;
    link.renewingUntilMs = -Infinity;
    link.sentAtMs.clear();
    link.confirmedAtMs = renewed ? this.#clock.monotonicMs() : -Infinity;
    if (!renewed) link.ageMs = Infinity;
    if (open) this.#send(peer, link);
    this.#judge(peer, link, 'CONNECTION_LOST');
  }

  confirmed(peer: BrokerId, sequence: number): void {
    const link = this.#links.get(peer);
    const sentAtMs = link?.sentAtMs.get(sequence);
    if (link === undefined || sentAtMs === undefined) return;
    for (const older of link.sentAtMs.keys()) if (older <= sequence) link.sentAtMs.delete(older);
    this.#learn(link);
    link.confirmedAtMs = Math.max(link.confirmedAtMs, sentAtMs);
    link.confirmedSequence = Math.max(link.confirmedSequence, sequence);
    link.lastSignMs = this.#clock.monotonicMs();
    link.roundTrips.observe(link.lastSignMs - sentAtMs);
    this.#accountedFor(peer, sequence);
    // Silence is judged by the beat alone, which knows of this process's own lag.
    if (!link.up) this.#judge(peer, link, 'HEARTBEAT_MISSED');
  }

  /**
   * Counted from the last beat, which has taken this process's own lag off. A peer that hung answers all at once
   * what was sent to it meanwhile: what was sent before the link was up again is part of the same silence.
   */
  #learn(link: Link): void {
    if (!link.up || link.confirmedAtMs < link.upSinceMs) return;
    const silentMs = this.#clock.monotonicMs() - link.confirmedAtMs;
    link.timeout.cameBack(Math.min(silentMs, link.ageMs + this.#intervalMs));
  }

  /** Plans the next beat first: whatever the beat comes to may stop it. */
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
      // What could not be read while this process hung must not count against the peer.
      if (lagMs > intervalMs) {
        link.confirmedAtMs = Math.min(nowMs, link.confirmedAtMs + lagMs);
        link.silentSinceMs += lagMs;
      }
      link.ageMs = nowMs - link.confirmedAtMs;
      link.timeout.beat(intervalMs);
      if (this.#cancel === undefined) return;
      if (link.heartbeatOpen) this.#send(peer, link);
      this.#judge(peer, link, 'HEARTBEAT_MISSED');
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

  #judge(peer: BrokerId, link: Link, cause: SuspicionCause): void {
    const nowMs = this.#clock.monotonicMs();
    const timeoutMs = this.#workload.wasHeavyLately ? HEAVY_SILENCE_MS_MAX : link.timeout.ms;
    const fresh = nowMs < link.renewingUntilMs || nowMs - link.confirmedAtMs <= timeoutMs;
    const up = link.dataOpen && link.heartbeatOpen && fresh;
    if (up === link.up) return;
    link.up = up;
    if (!up) link.silentSinceMs = link.confirmedAtMs;
    else {
      link.upSinceMs = this.#clock.monotonicMs();
      link.timeout.wasSuspected(link.upSinceMs - link.silentSinceMs);
    }
    if (up) this.#events.linkUp(peer);
    else this.#lost(peer, cause);
  }

  #lost(peer: BrokerId, cause: SuspicionCause): void {
    this.#metrics.peerLosses.of({ peer, cause }).add();
    this.#events.linkDown(peer, cause);
    this.#accountedFor(peer, Infinity);
  }
}
