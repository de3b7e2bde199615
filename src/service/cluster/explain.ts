/**
 * Explains why a partition has its current leader, and why the other replicas are not the leader. The explanation
 * is based on this broker's local state.
 */

import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { hostsOf } from '../../cluster/desired.js';
import { preferredLeader } from '../../cluster/preferred.js';
import type { LeadershipChange } from '../../cluster/leadership-change.js';
import { quorumSize } from '../../raft/quorum.js';
import type { BrokerId, RaftGroupId } from '../../raft/types.js';
import { CLUSTER_GROUP } from '../../broker/metadata/cluster-host.js';
import type { ClusterBroker } from './cluster-broker.js';

/**
 * A reason why a replica is not the leader or cannot become the leader now. The values match the enum in the
 * protocol.
 */
export type Obstacle =
  | 'NOT_HEARD_FROM'
  | 'LAGGING'
  | 'COOLING_DOWN'
  | 'LEARNER'
  | 'NO_QUORUM'
  | 'BALANCE_OFF'
  | 'BALANCE_PENDING';

export interface ReplicaStatus {
  readonly broker: BrokerId;
  readonly leads: boolean;
  readonly obstacles: readonly Obstacle[];
  /**
   * Replication lag behind the leader, in log entries. Undefined if this broker is not the leader or the lag is
   * unknown.
   */
  readonly lagEntries: number | undefined;
  readonly coolDownMs: number;
}

export interface Explanation {
  /** The current leader, or undefined if none is known. */
  readonly leader: BrokerId | undefined;
  readonly term: number;
  readonly preferredLeader: BrokerId;
  readonly summary: string;
  /** The status of each replica, in order of leader preference. */
  readonly replicas: readonly ReplicaStatus[];
  /** Recent leader changes, newest first. */
  readonly changes: readonly LeadershipChange[];
}

/** The membership of a Raft group. The membership determines which replicas can become leader. */
interface Members {
  readonly group: RaftGroupId;
  readonly voters: readonly BrokerId[];
  /** Voters and learners, in order of leader preference. */
  readonly hosts: readonly BrokerId[];
}

/** Explains the current leadership of a partition. */
export function explainPartition(broker: ClusterBroker, assignment: PartitionAssignment): Explanation {
  const { group, membership } = assignment;
  return explain(broker, { group, voters: membership.voters, hosts: hostsOf(assignment) });
}

/**
 * Explains why the current controller leads the metadata group. The election rules are the same as for a partition.
 * The explanation uses this broker's local view of the membership.
 *
 * @throws BellwetherError NO_LEADER, or NOT_LEADER with a leader hint, if this broker has not joined the cluster
 * yet.
 */
export function explainController(broker: ClusterBroker): Explanation {
  const { voters, learners } = broker.cluster.group.raft.membership;
  if (voters.length === 0) throw broker.notControllerError();
  return explain(broker, { group: CLUSTER_GROUP, voters, hosts: [...voters, ...learners] });
}

function explain(broker: ClusterBroker, { group, voters, hosts }: Members): Explanation {
  const leader = broker.table.leaderOf(group);
  const reachable = voters.filter((voter) => broker.isAlive(voter));
  const hasQuorum = reachable.length >= quorumSize(voters.length);
  const preferred = preferredLeader(broker.cluster.state, group, voters);
  const replicas = hosts.map((id): ReplicaStatus => {
    const coolDownMs = coolDownOf(broker, group, id, id === preferred);
    const lagEntries = lagOf(broker, group, id);
    const leads = leader?.leader === id;
    if (leads) return { broker: id, leads, obstacles: [], lagEntries, coolDownMs: 0 };
    const obstacles: Obstacle[] = [];
    if (!broker.isAlive(id)) obstacles.push('NOT_HEARD_FROM');
    if (!voters.includes(id)) obstacles.push('LEARNER');
    if (isLagging(broker, group, id)) obstacles.push('LAGGING');
    if (coolDownMs > 0) obstacles.push('COOLING_DOWN');
    const couldLead = !obstacles.some((each) => each === 'NOT_HEARD_FROM' || each === 'LEARNER');
    if (couldLead && leader === undefined && !hasQuorum) obstacles.push('NO_QUORUM');
    if (obstacles.length === 0 && leader !== undefined && id === preferred) {
      obstacles.push(broker.balancer.isOn ? 'BALANCE_PENDING' : 'BALANCE_OFF');
    }
    return { broker: id, leads, obstacles, lagEntries, coolDownMs };
  });
  const facts = {
    leader: leader?.leader,
    term: leader?.term ?? broker.table.newestTerm(group),
    preferredLeader: preferred ?? '',
    replicas,
    changes: broker.cluster.state.leadership.ofGroup(group),
  };
  return { ...facts, summary: summaryOf(facts, reachable, voters) };
}

/**
 * Returns a replica's remaining cool-down time, rounded up. The result is the longer of these two cool-downs:
 * - The election cool-down, which applies to the most recently deposed leader.
 * - The leader balancing cool-down, which applies to a preferred leader that recently started or lost leadership.
 */
function coolDownOf(broker: ClusterBroker, group: RaftGroupId, id: BrokerId, isPreferred: boolean): number {
  const deposedMs = broker.raftGroup(group)?.raft.coolDownMs(broker.clock.monotonicMs(), id) ?? 0;
  const balanceMs = isPreferred && broker.balancer.isOn ? broker.balancer.coolDownMs(group, id) : 0;
  return Math.ceil(Math.max(deposedMs, balanceMs));
}

/**
 * Returns a replica's replication lag, in log entries. Returns undefined if this broker is not the leader, or if
 * the replica has not responded to this leader yet.
 */
function lagOf(broker: ClusterBroker, group: RaftGroupId, id: BrokerId): number | undefined {
  const raft = broker.raftGroup(group)?.raft;
  if (raft?.role !== 'leader') return undefined;
  if (id === broker.id) return 0;
  const match = raft.progress.get(id)?.match ?? 0;
  return match === 0 ? undefined : raft.lastIndex - match;
}

/**
 * Returns whether a replica is lagging. The leader compares the replica's match index with the commit index. Other
 * brokers use the ISR that the leader reported.
 */
function isLagging(broker: ClusterBroker, group: RaftGroupId, id: BrokerId): boolean {
  const raft = broker.raftGroup(group)?.raft;
  if (raft?.role === 'leader') {
    const match = raft.progress.get(id)?.match ?? 0;
    return match > 0 && match < raft.commitIndex;
  }
  const leader = broker.table.leaderOf(group);
  return leader !== undefined && broker.isAlive(id) && !leader.inSyncReplicas.includes(id);
}

function summaryOf(
  { leader, term, preferredLeader, replicas }: Omit<Explanation, 'summary'>,
  reachable: readonly BrokerId[],
  voters: readonly BrokerId[],
): string {
  if (leader === undefined) {
    const missing = voters.filter((voter) => !reachable.includes(voter));
    if (reachable.length >= quorumSize(voters.length))
      return 'There is no leader: an election is in progress.';
    const are = missing.length === 1 ? 'is' : 'are';
    return `There is no leader: ${list(missing)} ${are} unreachable, and an election requires a majority of ${list(voters)}.`;
  }
  const leads = `${leader} is the leader in term ${String(term)}`;
  if (leader === preferredLeader) return `${leads} and is the preferred leader.`;
  const preferred = replicas.find(({ broker }) => broker === preferredLeader);
  return `${leads}; the preferred leader ${preferredLeader} ${describeObstacle(preferred)}.`;
}

/** Returns the first reason why the preferred leader is not leading, as a phrase such as "is unreachable". */
function describeObstacle(status: ReplicaStatus | undefined): string {
  switch (status?.obstacles[0]) {
    case 'NOT_HEARD_FROM':
      return 'is unreachable';
    case 'LEARNER':
      return 'is still a learner';
    case 'LAGGING':
      return status.lagEntries === undefined
        ? 'is not in sync'
        : `is ${String(status.lagEntries)} entries behind`;
    case 'COOLING_DOWN':
      return `is in a cool-down for another ${String(Math.ceil(status.coolDownMs / 1_000))} s because it recently started or lost leadership`;
    case 'BALANCE_PENDING':
      return 'will regain leadership shortly';
    case 'BALANCE_OFF':
      return 'is eligible, but leader balancing is disabled';
    case 'NO_QUORUM':
    case undefined:
      return 'is eligible';
  }
}

function list(names: readonly string[]): string {
  return names.join(', ');
}
