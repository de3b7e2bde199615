/**
 * Compares this broker's measurements with those that its peers report in heartbeats. An election helps only if another
 * broker would do better, so the comparison decides whether a slow broker is replaced or the cluster is only degraded.
 */

import type { RaftTuning } from '../../raft/config.js';
import type { BrokerId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { BrokerLoad } from '../base/peer-port.js';
import type { Workload } from '../base/workload.js';
import { LIMITS } from '../base/limits.js';
import { StallMonitor } from './stall-monitor.js';

/** Weight of a new sample in the moving averages of event loop lag and round-trip time. */
const SAMPLE_WEIGHT = 0.1;
/** Upper limit of one lag sample, so that a single pause does not look like sustained load. */
const LAG_SAMPLE_MS_MAX = 40;
/** Average event loop lag above which a broker counts as loaded. */
export const LOADED_LAG_MS = 8;
/** A peer's disk is healthy in comparison if it is at least this many times as fast as this broker's. */
const DISK_OUTLIER_RATIO = 4;
/** Commit latency below which the Raft timeouts keep their configured values. */
const SLOW_COMMIT_MS = 100;
/** Time for which the minimum latency is remembered. The value in use is between one and two periods old. */
const BASE_LATENCY_PERIOD_MS = 30_000;

/** Thresholds above which health checks report a degradation. */
const DEGRADED = { diskMs: 500, roundTripMs: 200, lagMs: 30 } as const;
/** Time for which a high round-trip time or an overload must last before it is reported. */
const DEGRADED_AFTER_MS = 3_000;
/** Time for which a slow disk write is reported, so that periodic stalls appear as one degradation. */
const SLOW_DISK_REPORTED_MS = 10_000;

export const DEGRADATIONS = ['SLOW_DISKS', 'SLOW_NETWORK', 'OVERLOADED', 'PROCESS_PAUSES'] as const;
export type Degradation = (typeof DEGRADATIONS)[number];

export interface ConditionsContext {
  readonly clock: Clock;
  readonly workload: Workload;
  /** The Raft timeouts for a fast network and fast disks. */
  readonly tuning: RaftTuning;
  /** Returns the latency of this broker's journal, including a write that is still pending. */
  readonly diskLatencyMs: () => number;
  /** Returns whether client requests are queued because the event loop is busy. */
  readonly hasBacklog: () => boolean;
  isAlive(peer: BrokerId): boolean;
}

interface PeerConditions {
  /** Undefined for a peer of release 0.2.0 or earlier, which is assumed to be healthy. */
  load: BrokerLoad | undefined;
  roundTripMs: number;
  /** Lowest round-trip time plus disk latency, in the current and in the previous period. */
  minLatencyMs: number;
  previousMinLatencyMs: number;
}

export class ClusterConditions {
  readonly #context: ConditionsContext;
  readonly #peers = new Map<BrokerId, PeerConditions>();
  /** The Raft timeouts for the current conditions. All Raft groups share this object, and `beat` updates it. */
  readonly tuning: { -readonly [Name in keyof RaftTuning]: RaftTuning[Name] };
  readonly #stalls = new StallMonitor();
  #lastBeatMs = -Infinity;
  #lagMs = 0;
  #hadBacklog = false;
  /** Time that a vote or an append currently needs on a quorum. Zero while it is below `SLOW_COMMIT_MS`. */
  #delayMs = 0;
  #periodStartMs = -Infinity;
  #slowDisk = { atMs: -Infinity, latencyMs: 0 };
  /** Last time at which the round-trip time was normal, and last time at which the broker was not overloaded. */
  #fastNetworkAtMs = Infinity;
  #unloadedAtMs = Infinity;

  constructor(context: ConditionsContext) {
    this.#context = context;
    this.tuning = { ...context.tuning };
  }

  /** This broker's measurements, for its heartbeat responses. */
  get load(): BrokerLoad {
    return {
      diskLatencyMs: Math.round(this.#context.diskLatencyMs()),
      eventLoopLagMs: Math.round(this.#lagMs),
    };
  }

  /** Time that this broker may take to respond to a vote request, which includes persisting its vote. */
  get voteWaitMs(): number {
    return LIMITS.voteWaitMs + 2 * this.#delayMs;
  }

  /**
   * Time that slow disks or a slow network add to a leadership transfer. The target must acknowledge the last entry and
   * then request votes. Each step takes a round trip and a disk write, which may have to wait for another write.
   */
  get transferDelayMs(): number {
    return Math.max(0, 4 * this.#delayMs - 2 * this.typicalRoundTripMs);
  }

  /** Average round-trip time to the peer. Zero before the first heartbeat is acknowledged. */
  roundTripMs(peer: BrokerId): number {
    return this.#peers.get(peer)?.roundTripMs ?? 0;
  }

  /** Average round-trip time to the median live peer. */
  get typicalRoundTripMs(): number {
    return lowerMedian(this.#live.map(({ roundTripMs }) => roundTripMs));
  }

  /** Time that the peer needs to acknowledge an append when nothing is queued. */
  baseLatencyMs(peer: BrokerId): number {
    const known = this.#peers.get(peer);
    return known === undefined ? 0 : baseLatencyOf(known);
  }

  /** Time that a commit needs when nothing is queued. */
  get baseCommitLatencyMs(): number {
    const live = this.#live;
    return live.length === 0 ? this.#context.diskLatencyMs() : lowerMedian(live.map(baseLatencyOf));
  }

  /** Records a heartbeat response. */
  report(peer: BrokerId, roundTripMs: number, load: BrokerLoad | undefined): void {
    const latencyMs = roundTripMs + (load?.diskLatencyMs ?? 0);
    const known = this.#peers.get(peer) ?? {
      load,
      roundTripMs,
      minLatencyMs: latencyMs,
      previousMinLatencyMs: latencyMs,
    };
    this.#peers.set(peer, known);
    known.load = load;
    // A peer that resumes after a pause acknowledges old heartbeats, which says nothing about the network.
    const sampleMs = Math.min(roundTripMs, 2 * known.roundTripMs + SLOW_COMMIT_MS);
    known.roundTripMs += SAMPLE_WEIGHT * (sampleMs - known.roundTripMs);
    known.minLatencyMs = Math.min(known.minLatencyMs, latencyMs);
  }

  /** Returns whether enough peers have much faster disks to elect a leader that does not take `pendingMs` per write. */
  arePeerDisksFaster(pendingMs: number): boolean {
    return this.#havePeersQuorum((load) => DISK_OUTLIER_RATIO * (load?.diskLatencyMs ?? 0) < pendingMs);
  }

  /** Whether this process is paused most of the time while its peers are not. The broker then declines heartbeats. */
  get isStallingAlone(): boolean {
    return (
      this.#stalls.isStalling && this.#havePeersQuorum((load) => (load?.eventLoopLagMs ?? 0) <= LOADED_LAG_MS)
    );
  }

  /** Returns whether the live peers that are healthy by the given measure can elect a leader without this broker. */
  #havePeersQuorum(isHealthy: (load: BrokerLoad | undefined) => boolean): boolean {
    const live = this.#live;
    const healthy = live.filter(({ load }) => isHealthy(load)).length;
    return healthy >= 2 && 2 * healthy > live.length;
  }

  /** Called before each round of heartbeats. @param lagMs How late the heartbeat timer fired. */
  beat(lagMs: number): void {
    const { clock, workload, hasBacklog, diskLatencyMs } = this.#context;
    const nowMs = clock.monotonicMs();
    const live = this.#live;
    this.#stalls.beat(nowMs - this.#lastBeatMs, lagMs);
    this.#lastBeatMs = nowMs;
    this.#lagMs += SAMPLE_WEIGHT * (Math.min(Math.max(0, lagMs), LAG_SAMPLE_MS_MAX) - this.#lagMs);
    const isBacklogged = hasBacklog() && this.#hadBacklog;
    this.#hadBacklog = hasBacklog();
    // Lag on a single peer does not count: that broker is slow, and must be replaced.
    const loadedPeers = live.filter(({ load }) => (load?.eventLoopLagMs ?? 0) > LOADED_LAG_MS).length;
    if (isBacklogged || this.#lagMs > LOADED_LAG_MS || loadedPeers >= 2) workload.markLagging();

    const diskMs = diskLatencyMs();
    if (diskMs > DEGRADED.diskMs && !this.arePeerDisksFaster(diskMs))
      this.#slowDisk = { atMs: nowMs, latencyMs: diskMs };
    if (this.typicalRoundTripMs < DEGRADED.roundTripMs) this.#fastNetworkAtMs = nowMs;
    if (!isBacklogged && this.#lagMs < DEGRADED.lagMs) this.#unloadedAtMs = nowMs;

    const peerMs = lowerMedian(live.map(({ roundTripMs, load }) => roundTripMs + (load?.diskLatencyMs ?? 0)));
    this.#setDelay(peerMs + diskMs < SLOW_COMMIT_MS ? 0 : peerMs + diskMs);
    if (nowMs - this.#periodStartMs < BASE_LATENCY_PERIOD_MS) return;
    this.#periodStartMs = nowMs;
    for (const peer of this.#peers.values()) {
      if (peer.minLatencyMs < Infinity) peer.previousMinLatencyMs = peer.minLatencyMs;
      peer.minLatencyMs = Infinity;
    }
  }

  /** The conditions that slow this broker down without making it unready, each with a message for operators. */
  get degradations(): ReadonlyMap<Degradation, string> {
    const nowMs = this.#context.clock.monotonicMs();
    const found = new Map<Degradation, string>();
    const ms = (value: number): string => `${String(Math.round(value))} ms`;
    if (nowMs - this.#slowDisk.atMs < SLOW_DISK_REPORTED_MS) {
      found.set(
        'SLOW_DISKS',
        `a disk write took ${ms(this.#slowDisk.latencyMs)}, and no quorum of brokers has faster disks`,
      );
    }
    if (
      nowMs - this.#fastNetworkAtMs > DEGRADED_AFTER_MS &&
      this.typicalRoundTripMs >= DEGRADED.roundTripMs
    ) {
      found.set('SLOW_NETWORK', `the round-trip time to other brokers is ${ms(this.typicalRoundTripMs)}`);
    }
    if (this.isStallingAlone) {
      found.set(
        'PROCESS_PAUSES',
        'the broker process is paused most of the time, so its peers take over its partitions',
      );
    } else if (
      nowMs - this.#unloadedAtMs > DEGRADED_AFTER_MS &&
      (this.#hadBacklog || this.#lagMs >= DEGRADED.lagMs)
    ) {
      found.set(
        'OVERLOADED',
        'the broker has more requests than its CPU can process, and is applying backpressure',
      );
    }
    return found;
  }

  get #live(): PeerConditions[] {
    return [...this.#peers].flatMap(([id, peer]) => (this.#context.isAlive(id) ? [peer] : []));
  }

  /** Extends every Raft timeout that waits for a message or a disk write. */
  #setDelay(delayMs: number): void {
    this.#delayMs = delayMs;
    const base = this.#context.tuning;
    this.tuning.electionTimeoutMsMin = base.electionTimeoutMsMin + 2 * delayMs;
    this.tuning.electionTimeoutMsMax = base.electionTimeoutMsMax + 3 * delayMs;
    this.tuning.unconfirmedLeaderMs = base.unconfirmedLeaderMs + delayMs;
    this.tuning.leaderDiscoveryMs = base.leaderDiscoveryMs + delayMs;
    this.tuning.rankDelayMs = base.rankDelayMs + delayMs / 2;
    this.tuning.retransmitMs = base.retransmitMs + delayMs;
  }
}

function baseLatencyOf({ minLatencyMs, previousMinLatencyMs }: PeerConditions): number {
  return Math.min(minLatencyMs, previousMinLatencyMs);
}

/** With this broker, the peers up to the lower median form a majority. Returns 0 for an empty list. */
function lowerMedian(values: number[]): number {
  return values.sort((a, b) => a - b)[Math.floor((values.length - 1) / 2)] ?? 0;
}
