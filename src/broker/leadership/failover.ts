/**
 * Implements the PartitionFailover and TransferLeadership RPCs. Each RPC moves leadership away from a broker, and
 * responds after the new leader has committed an entry in a higher term. Concurrent requests for one partition
 * share a single failover, but each request has its own deadline.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import type { LeadershipReport } from '../../cluster/leadership-change.js';
import type { BrokerId, RaftGroupId } from '../../raft/types.js';
import {
  checkReplica,
  checkTarget,
  checkTerm,
  type FailoverContext,
  type FailoverRequest,
  successorOf,
} from './failover-checks.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { KnownLeader } from '../base/leader-table.js';
import { LIMITS } from '../base/limits.js';
import { noLeader } from '../base/errors.js';

/**
 * A request to transfer leadership away from the current leader. Unlike `FailoverRequest`, it does not name that
 * leader.
 */
export type TransferLeadership = Omit<FailoverRequest, 'failedLeader' | 'dryRun'>;

export interface FailoverResult {
  /** The new leader. In a dry run, the broker that would become the leader. */
  readonly newLeader: BrokerId;
  /** The new leader's term. In a dry run, the current term. */
  readonly newTerm: number;
  /** Duration of the failover, rounded up. 0 if this request did not change the leader. */
  readonly failoverMs: number;
  readonly outcome: 'MOVED' | 'ALREADY_MOVED' | 'WOULD_MOVE';
  /**
   * Cause and timings of the leader change. Undefined if this request did not change the leader or the report has
   * not arrived.
   */
  readonly report: LeadershipReport | undefined;
}

/** A failover in progress. Concurrent requests for the same partition share it. */
interface PendingFailover {
  readonly failedLeader: BrokerId;
  /** Promise that rejects if the failover fails. The promise never resolves. */
  readonly failed: Promise<never>;
  /** Number of requests that are waiting for the failover. */
  callers: number;
  /** Latest deadline among the waiting requests. */
  deadlineMs: number;
  /**
   * Whether the local Raft core has started the leadership transfer. Aborts are detected only after the transfer
   * has started.
   */
  transferStarted: boolean;
  readonly abort: (error: unknown) => void;
}

export class Failover {
  readonly #context: FailoverContext;
  readonly #pending = new Map<RaftGroupId, PendingFailover>();

  constructor(context: FailoverContext) {
    this.#context = context;
  }

  async run(
    assignment: PartitionAssignment,
    request: FailoverRequest,
    timeoutMs: number,
  ): Promise<FailoverResult> {
    const { clock, table } = this.#context;
    const acceptedMs = clock.monotonicMs();
    checkReplica(assignment, request.failedLeader);
    const current = table.leaderOf(assignment.group);
    if (current !== undefined && current.leader !== request.failedLeader) return alreadyMoved(current);
    checkTerm(this.#context, assignment, request.expectedTerm);
    checkTarget(this.#context, assignment, request);
    if (request.dryRun) {
      const newLeader = successorOf(this.#context, assignment, request);
      const newTerm = table.newestTerm(assignment.group);
      return { newLeader, newTerm, failoverMs: 0, outcome: 'WOULD_MOVE', report: undefined };
    }
    const leader = await this.#awaitNewLeader(assignment, request, acceptedMs + timeoutMs);
    const failoverMs = Math.ceil(clock.monotonicMs() - acceptedMs);
    const { term } = leader;
    // Fall back to the leadership history. A link failure may have dropped the announcement that contained the
    // report.
    const report = leader.report ?? this.#context.recorded(assignment.group, term);
    return { newLeader: leader.leader, newTerm: term, failoverMs, outcome: 'MOVED', report };
  }

  /** Transfers leadership away from the partition's current leader. */
  async transferLeadership(
    assignment: PartitionAssignment,
    request: TransferLeadership,
    timeoutMs: number,
  ): Promise<FailoverResult> {
    const { clock, table } = this.#context;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const waitMs = Math.min(LIMITS.leaderWaitMsMax, timeoutMs);
    const current = await table.waitFor(assignment.group, waitMs, () => true);
    if (current === undefined) throw noLeader(assignment);
    if (current.leader === request.target) return alreadyMoved(current);
    const leftMs = deadlineMs - clock.monotonicMs();
    return this.run(assignment, { ...request, failedLeader: current.leader, dryRun: false }, leftMs);
  }

  /** Fails the pending failover if the local Raft core has aborted its leadership transfer. */
  groupAdvanced({ id, raft }: RaftGroup): void {
    const move = this.#pending.get(id);
    if (move?.transferStarted !== true || raft.role !== 'leader' || raft.transferTarget !== undefined) return;
    move.abort(aborted(move.failedLeader));
  }

  /**
   * Starts a leadership transfer if this broker still leads the Raft group. The new leader announces the result.
   *
   * @throws BellwetherError TARGET_NOT_ELIGIBLE
   */
  transfer(group: RaftGroup, target: BrokerId | undefined, maxBlockMs: number): void {
    const result = group.raft.transferLeadership(
      this.#context.clock.monotonicMs(),
      target,
      maxBlockMs,
      'REQUESTED',
    );
    group.wake();
    if (result.ok || result.reason !== 'targetNotEligible') return;
    throw new BellwetherError(
      'TARGET_NOT_ELIGIBLE',
      'no reachable follower is eligible to become the leader',
      {
        metadata: { target: target ?? '' },
      },
    );
  }

  /** Joins the failover in progress or starts a new one, and waits for the new leader until `deadlineMs`. */
  async #awaitNewLeader(
    assignment: PartitionAssignment,
    request: FailoverRequest,
    deadlineMs: number,
  ): Promise<KnownLeader> {
    const { clock, table } = this.#context;
    const { group } = assignment;
    const { failedLeader } = request;
    const known = this.#pending.get(group);
    const move = known?.failedLeader === failedLeader ? known : this.#begin(group, failedLeader);
    move.callers += 1;
    move.deadlineMs = Math.max(move.deadlineMs, deadlineMs);
    if (move !== known) this.#trigger(assignment, request, move).catch(move.abort);
    const moved = table.waitFor(
      group,
      deadlineMs - clock.monotonicMs(),
      ({ leader }) => leader !== failedLeader,
    );
    try {
      const leader = await Promise.race([moved, move.failed]);
      if (leader !== undefined) return leader;
      throw table.leaderOf(group) === undefined ? noLeader(assignment) : aborted(failedLeader);
    } finally {
      move.callers -= 1;
      if (move.callers === 0) this.#end(group, move);
    }
  }

  #begin(group: RaftGroupId, failedLeader: BrokerId): PendingFailover {
    let reject: (error: unknown) => void = () => undefined;
    const failed = new Promise<never>((_, fail) => {
      reject = fail;
    });
    // Prevents an unhandled rejection if all requests have stopped waiting.
    failed.catch(() => undefined);
    const abort = (error: unknown): void => {
      // Remove the failed attempt so that the next request starts a new failover.
      this.#end(group, move);
      reject(error);
    };
    const move: PendingFailover = {
      failedLeader,
      failed,
      callers: 0,
      deadlineMs: 0,
      transferStarted: false,
      abort,
    };
    this.#pending.set(group, move);
    return move;
  }

  #end(group: RaftGroupId, move: PendingFailover): void {
    if (this.#pending.get(group) === move) this.#pending.delete(group);
  }

  /**
   * Triggers the failover. Requests a leadership transfer if the old leader is alive. Starts an election if the old
   * leader is down.
   */
  async #trigger(
    assignment: PartitionAssignment,
    request: FailoverRequest,
    move: PendingFailover,
  ): Promise<void> {
    const { self, transport, clock } = this.#context;
    const { failedLeader, target, maxBlockMs } = request;
    const group = this.#context.groupOf(assignment.group);
    if (group !== undefined && !this.#context.isAlive(failedLeader)) {
      group.raft.campaign(clock.monotonicMs());
      group.wake();
    }
    // The old leader may win an election that is already in progress, and must then transfer leadership.
    const current = await this.#leaderOf(assignment.group, move);
    if (current?.leader !== failedLeader) return;
    if (failedLeader === self && group !== undefined) {
      this.transfer(group, target, maxBlockMs);
      move.transferStarted = true;
      return;
    }
    const order = { group: assignment.group, term: current.term, target, maxBlockMs };
    try {
      await transport.transferLeadership(failedLeader, order, move.deadlineMs - clock.monotonicMs());
    } catch (error) {
      if (!(error instanceof BellwetherError) || error.row.retry === 'never') throw error;
      // The old leader is unreachable or has stepped down. Keep waiting for a new leader to be elected.
    }
  }

  /**
   * Waits until the Raft group has a leader. Returns undefined if the deadline passes or all requests have stopped
   * waiting.
   */
  async #leaderOf(group: RaftGroupId, move: PendingFailover): Promise<KnownLeader | undefined> {
    const { clock, table } = this.#context;
    for (;;) {
      const leftMs = move.deadlineMs - clock.monotonicMs();
      if (leftMs <= 0 || move.callers === 0) return undefined;
      const leader = await table.waitFor(group, leftMs, () => true);
      if (leader !== undefined) return leader;
    }
  }
}

function alreadyMoved({ leader, term }: KnownLeader): FailoverResult {
  return { newLeader: leader, newTerm: term, failoverMs: 0, outcome: 'ALREADY_MOVED', report: undefined };
}

function aborted(failedLeader: BrokerId): BellwetherError {
  return new BellwetherError(
    'TRANSFER_ABORTED',
    `leadership transfer aborted: no follower caught up in time, so ${failedLeader} remains the leader`,
    {
      metadata: { leader: failedLeader },
    },
  );
}
