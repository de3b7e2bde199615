/**
 * Checks that run periodically instead of after every event, mainly because they measure durations:
 *
 * - I16: a leader's match index for a follower is on that follower's disk.
 * - I20: a leadership transfer completes or times out.
 * - L5: a leader without a quorum or with a stalled disk steps down.
 * - L9: a paused or cut-off leader is replaced promptly if its peers are healthy.
 */

import { LIMITS } from '../../src/broker/base/limits.js';
import { DEFAULT_RAFT_TUNING } from '../../src/raft/config.js';
import type { BrokerId } from '../../src/raft/types.js';
import type { Network } from '../runtime/network.js';
import type { SimProcess } from '../runtime/process.js';
import type { Observer } from './observer.js';
import type { ReplicaView } from './replica-view.js';
import { disksThatCount } from './synced-disks.js';
import { assertInvariant } from './violation.js';
import { HEARTBEAT_INTERVAL_MS, ISOLATED_TIMEOUT_MS } from '../../src/broker/peers/liveness.js';
import type { FailureTimeouts } from '../../src/broker/base/broker-options.js';
import { checkReplaced } from './prompt-failover.js';
import type { SoleFault } from './sole-fault.js';

/** Interval between periodic checks, in simulated time. */
export const CHECK_INTERVAL_MS = 50;
/**
 * Maximum duration of a leadership transfer: the catch-up timeout plus the time for which writes may be blocked.
 */
const TRANSFER_MS_MAX = DEFAULT_RAFT_TUNING.transferCatchUpMs + LIMITS.maxBlockMsDefault;
/**
 * The fixed timeouts of release 0.2.0. They also bound the adaptive timeouts while only one broker is faulty.
 */
export const FIXED_TIMEOUTS: FailureTimeouts = {
  heartbeatMsMin: 150,
  heartbeatMsMax: 350,
  diskMsMin: 500,
  diskMsMax: 500,
};
/** Tolerance factor for all time limits, which allows for the check interval and for slow clocks. */
const SLACK = 1.3;

/** Maximum time to lead without a quorum (L5): twice the time needed to detect the loss and step down. */
function noQuorumMsMax(heartbeatTimeoutMs: number): number {
  return 2 * (heartbeatTimeoutMs + DEFAULT_RAFT_TUNING.checkQuorumMs);
}

/**
 * Maximum time to lead with a stalled disk (L5): the stall timeout, plus one heartbeat interval to detect the stall
 * and one to step down.
 */
function stalledMsMax(diskTimeoutMs: number): number {
  return diskTimeoutMs + 2 * HEARTBEAT_INTERVAL_MS;
}

interface TimedCondition {
  readonly what: string;
  /** Start time, measured in the process's running time, which excludes pauses. */
  readonly sinceMs: number;
}

export class PeriodicChecks {
  readonly #observer: Observer;
  readonly #network: Network;
  readonly #timeouts: FailureTimeouts;
  #soleFault: SoleFault | undefined;
  readonly #transfers = new Map<string, TimedCondition>();
  /** Time since which each leader has been unable to reach a quorum. */
  readonly #withoutQuorum = new Map<string, TimedCondition>();
  /** Time since which each leader's oldest pending fsync has been outstanding. */
  readonly #stalls = new Map<string, TimedCondition>();
  /** Longest time for which a broker remained leader while an fsync was pending. */
  longestStalledLeadMs = 0;

  constructor(observer: Observer, network: Network, timeouts: FailureTimeouts) {
    this.#timeouts = timeouts;
    this.#observer = observer;
    this.#network = network;
  }

  check(live: readonly SimProcess[], soleFault: SoleFault | undefined): void {
    this.#soleFault = soleFault;
    if (soleFault !== undefined && soleFault.kind !== 'stalledDisk') this.#checkReplaced(soleFault);
    const running = live.filter(({ state }) => state === 'running');
    for (const process of running) {
      let leads = false;
      for (const view of this.#observer.viewsOf(process.id)) {
        this.#checkTransfer(process, view);
        const isLeader = view.host.raft.role === 'leader';
        if (isLeader) this.#checkProgress(view);
        this.#checkQuorum(process, view, isLeader, running);
        leads ||= isLeader;
      }
      if (leads) this.#checkStall(process);
      this.#checkDivergence(process);
    }
  }

  /** Allows as much time for the replacement as a leader with fixed timeouts has for stepping down. */
  #checkReplaced(fault: SoleFault): void {
    const ms = this.#network.scheduler.nowMs - fault.sinceMs;
    if (ms <= noQuorumMsMax(FIXED_TIMEOUTS.heartbeatMsMax) * SLACK + fault.allowanceMs) return;
    checkReplaced(this.#observer, fault, ms, this.#network.losses > 0);
  }

  /**
   * Checks that no broker reports DIVERGED. Simulated disks never lose synced data undetectably, so that status
   * means that a replica without all committed entries was elected.
   */
  #checkDivergence({ broker, id }: SimProcess): void {
    const found = broker?.readiness.causes.find(({ reason }) => reason === 'DIVERGED')?.message;
    const number = /\((?<number>I\d+)\)/.exec(found ?? '')?.groups?.['number'] ?? 'I7';
    assertInvariant(found === undefined, number, 'a leader must have all committed entries', {
      broker: id,
      found,
    });
  }

  #checkTransfer(process: SimProcess, { group, host, broker, life }: ReplicaView): void {
    const key = `${broker}#${String(life)}/${String(group)}`;
    const { transferTarget, term } = host.raft;
    const what = `${String(term)} ${String(transferTarget)}`;
    if (transferTarget === undefined) this.#transfers.delete(key);
    else {
      const ms = durationOf(this.#transfers, key, what, process.activeMs);
      const facts = { group, broker, term, transferTarget, ms };
      assertInvariant(
        ms <= TRANSFER_MS_MAX * SLACK,
        'I20',
        'a leadership transfer must complete or time out',
        facts,
      );
    }
  }

  #checkProgress({ group, host, broker, terms, term, registered }: ReplicaView): void {
    for (const [peer, { match, next }] of host.raft.progress) {
      const facts = { group, broker, term, peer, match, next };
      assertInvariant(match < next, 'I16', 'the next index must be greater than the match index', facts);
      const disks = disksThatCount(this.#observer.images, peer, registered(peer));
      const images = disks.map(({ image }) => image);
      const has = match === 0 || images.some((image) => image.has(group, match, terms[match] ?? 0));
      // A follower in a later term may have truncated the entry, in which case this leader is stale.
      const isCut = images.some(
        ({ groups, dropped }) => dropped.has(group) || (groups.get(group)?.term ?? 0) > term,
      );
      assertInvariant(
        has || isCut,
        'I16',
        "the entry at the match index must be on the follower's disk",
        facts,
      );
    }
  }

  #checkQuorum(process: SimProcess, view: ReplicaView, leads: boolean, running: readonly SimProcess[]): void {
    const { group, host, broker, life } = view;
    const key = `${broker}#${String(life)}/${String(group)}`;
    const { voters, term } = host.raft;
    const isReachable = (peer: BrokerId): boolean =>
      peer === broker ||
      (running.some(({ id }) => id === peer) &&
        this.#network.isLinkUp(broker, peer) &&
        this.#network.isLinkUp(peer, broker));
    if (!leads || 2 * voters.filter(isReachable).length > voters.length) {
      this.#withoutQuorum.delete(key);
      return;
    }
    const what = `${String(term)} ${String(this.#network.improvementsOf(broker))}`;
    const ms = durationOf(this.#withoutQuorum, key, what, process.activeMs);
    const fault = this.#soleFault;
    // A broker that hears no peer doubles its timeout, because it cannot tell whether the whole network is slow.
    const isolatedMs = fault?.broker === broker ? ISOLATED_TIMEOUT_MS + 2 * fault.allowanceMs : Infinity;
    const msMax = noQuorumMsMax(Math.min(this.#timeouts.heartbeatMsMax, isolatedMs));
    assertInvariant(ms <= msMax * SLACK, 'L5', 'a leader without a quorum must step down', {
      group,
      broker,
      term,
      ms,
    });
  }

  /** Checks that a leader with a stalled disk steps down (B27). */
  #checkStall({ options: { disk }, activeMs, id }: SimProcess): void {
    const sinceMs = disk.syncPendingSinceMs;
    if (sinceMs === undefined) return;
    // Exclude time spent paused, because a paused process can neither step down nor act as a leader.
    const ms = durationOf(this.#stalls, id, String(sinceMs), activeMs);
    if (ms > this.longestStalledLeadMs) this.longestStalledLeadMs = ms;
    const isOnlyFault = this.#soleFault?.broker === id;
    const timeoutMs = Math.min(this.#timeouts.diskMsMax, isOnlyFault ? FIXED_TIMEOUTS.diskMsMax : Infinity);
    assertInvariant(
      ms <= stalledMsMax(timeoutMs) * SLACK,
      'L5',
      'a leader with a stalled disk must step down',
      {
        broker: id,
        ms,
      },
    );
  }
}

/** Returns the time for which `key` has had the value `what`. A new value restarts the timer. */
function durationOf(since: Map<string, TimedCondition>, key: string, what: string, nowMs: number): number {
  const known = since.get(key);
  if (known?.what === what) return nowMs - known.sinceMs;
  since.set(key, { what, sinceMs: nowMs });
  return 0;
}
