/** Validates failover requests and predicts which replica would become the leader. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { hostsOf } from '../../cluster/desired.js';
import type { LeadershipReport } from '../../cluster/leadership-change.js';
import { quorumSize } from '../../raft/quorum.js';
import type { BrokerId, RaftGroupId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { LeaderTable } from '../base/leader-table.js';
import type { PeerTransport } from '../base/peer-port.js';
import { noLeader } from '../base/errors.js';

export interface FailoverRequest {
  readonly failedLeader: BrokerId;
  readonly expectedTerm: number | undefined;
  readonly target: BrokerId | undefined;
  readonly maxBlockMs: number;
  /** Whether to only validate the request, without transferring leadership. */
  readonly dryRun: boolean;
}

export interface FailoverContext {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly table: LeaderTable;
  readonly transport: PeerTransport;
  /** Returns the leadership history entry for a term, or undefined if the entry has not been recorded yet. */
  recorded(group: RaftGroupId, term: number): LeadershipReport | undefined;
  isAlive(broker: BrokerId): boolean;
  groupOf(id: RaftGroupId): RaftGroup | undefined;
}

/** @throws BellwetherError INVALID_REQUEST if `failedLeader` is not a replica of the partition. */
export function checkReplica(assignment: PartitionAssignment, failedLeader: BrokerId): void {
  const { topic, partition } = assignment;
  const replicas = hostsOf(assignment);
  if (replicas.includes(failedLeader)) return;
  throw new BellwetherError(
    'INVALID_REQUEST',
    `failed_leader: broker ${failedLeader} is not a replica of ${topic}/${String(partition)}`,
    { metadata: { field: 'failed_leader', replicas: replicas.join(',') } },
  );
}

/** @throws BellwetherError FENCED_TERM if `expectedTerm` differs from the latest known term. */
export function checkTerm(
  { table }: FailoverContext,
  { group, topic, partition }: PartitionAssignment,
  expectedTerm: number | undefined,
): void {
  const term = table.newestTerm(group);
  if (expectedTerm === undefined || expectedTerm === term) return;
  throw new BellwetherError(
    'FENCED_TERM',
    `the current term of ${topic}/${String(partition)} is ${String(term)}, but the request expected term ${String(expectedTerm)}`,
    {
      metadata: {
        topic,
        partition: String(partition),
        term: String(term),
        expected_term: String(expectedTerm),
      },
    },
  );
}

/**
 * @throws BellwetherError TARGET_NOT_ELIGIBLE if the target is not a replica, is the failed leader, or is
 * unreachable from this broker.
 */
export function checkTarget(
  context: FailoverContext,
  assignment: PartitionAssignment,
  { target, failedLeader }: FailoverRequest,
): void {
  if (target === undefined) return;
  const problem = !hostsOf(assignment).includes(target)
    ? 'is not a replica of the partition'
    : target === failedLeader
      ? 'is the failed leader'
      : context.isAlive(target)
        ? undefined
        : 'is unreachable';
  if (problem === undefined) return;
  throw new BellwetherError('TARGET_NOT_ELIGIBLE', `broker ${target} ${problem}`, { metadata: { target } });
}

/**
 * Predicts the new leader for a dry run. The first matching rule applies:
 * 1. If the request specifies a target, returns the target.
 * 2. If this broker is the leader, returns the follower that the Raft core would choose.
 * 3. Returns the first reachable voter in preference order. In-sync replicas take precedence.
 *
 * @throws BellwetherError NO_LEADER if no replica could be elected; TARGET_NOT_ELIGIBLE if the target is not a
 * voter.
 */
export function successorOf(
  context: FailoverContext,
  assignment: PartitionAssignment,
  { target, failedLeader }: FailoverRequest,
): BrokerId {
  const { voters } = assignment.membership;
  const live = voters.filter((voter) => context.isAlive(voter));
  if (live.length < quorumSize(voters.length)) throw noLeader(assignment);
  const candidates = live.filter((voter) => voter !== failedLeader);
  if (target !== undefined) {
    if (candidates.includes(target)) return target;
    throw new BellwetherError('TARGET_NOT_ELIGIBLE', `broker ${target} is not a voter yet`, {
      metadata: { target },
    });
  }
  const nowMs = context.clock.monotonicMs();
  const chosen = context.groupOf(assignment.group)?.raft.successor(nowMs);
  if (chosen !== undefined) return chosen;
  const inSync = context.table.leaderOf(assignment.group)?.inSyncReplicas ?? [];
  const successor = candidates.find((voter) => inSync.includes(voter)) ?? candidates[0];
  if (successor === undefined) throw noLeader(assignment);
  return successor;
}
