/** Where the replicas of partitions are, how they move, and how far each is. */

import { submitCommand } from '../../broker/metadata/submit.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { isSettled } from '../../cluster/desired.js';
import type { Move } from '../../cluster/evacuation.js';
import { BROKERS_MAX } from '../../base/limits.js';
import type { BrokerId } from '../../raft/types.js';
import { checkCount, checkDistinct, checkName, checkPartitionRef, checkTopicName } from '../call/fields.js';
import { leaderReplica } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { knownTopic } from '../topics/topics.js';
import type { ClusterBroker } from './cluster-broker.js';

/** Moves the replicas of a partition. @throws BellwetherError REASSIGNMENT_REFUSED, or as submitCommand. */
export async function reassignPartition(
  broker: ClusterBroker,
  { topic, partition, replicas }: Move,
  { timeoutMs }: Call,
): Promise<void> {
  checkCount('replicas', replicas, 1, BROKERS_MAX);
  for (const replica of replicas) checkName('replicas', replica);
  checkDistinct('replicas', replicas);
  checkPartitionRef({ topic, partition });
  await submitCommand(broker, { kind: 'reassignPartition', topic, partition, replicas }, timeoutMs);
}

/** Moves the replicas back. @throws BellwetherError NO_REASSIGNMENT, or as submitCommand. */
export async function cancelReassignment(
  broker: ClusterBroker,
  { topic, partition }: PartitionRef,
  { timeoutMs }: Call,
): Promise<void> {
  checkPartitionRef({ topic, partition });
  await submitCommand(broker, { kind: 'cancelReassignment', topic, partition }, timeoutMs);
}

/** The partitions whose members are not yet where they belong, as this broker knows; by topic and number. */
export function listReassignments(broker: ClusterBroker): PartitionAssignment[] {
  const { state } = broker.cluster;
  return [...state.byGroup.values()]
    .filter(({ group }) => !isSettled(state, group))
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
}

export interface LogSummary {
  readonly partition: number;
  readonly bytes: number;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly term: number;
}

/** How much the partitions of a topic hold that this broker leads. @throws BellwetherError as `knownTopic` */
export function describeLogs(broker: ClusterBroker, { topic }: { readonly topic: string }): LogSummary[] {
  checkTopicName(topic);
  return knownTopic(broker, topic).partitions.flatMap(({ partition, group }) => {
    const replica = broker.replica(group);
    if (replica?.leads !== true) return [];
    const { bytes, logStartOffset, highWatermark } = replica.log;
    return [{ partition, bytes, logStartOffset, highWatermark, term: replica.group.raft.term }];
  });
}

export interface MemberDescription {
  readonly broker: BrokerId;
  readonly role: 'leader' | 'voter' | 'learner';
  /** Highest log index that the member certainly has; for the leader the end of its own log. */
  readonly matchIndex: number;
  /** Entries that the member lacks. */
  readonly lagEntries: number;
  readonly alive: boolean;
}

/**
 * How far each member of a partition's group is, as its leader knows: the leader first, learners last.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER.
 */
export function describeReplication(
  broker: ClusterBroker,
  request: PartitionRef,
): { readonly term: number; readonly members: readonly MemberDescription[] } {
  checkPartitionRef(request);
  const { group } = leaderReplica(broker, request);
  const { raft } = group;
  const others = [...raft.progress].filter(([id]) => id !== broker.id);
  const members = others.map(([id, { match }]): MemberDescription => {
    const role = raft.voters.includes(id) ? 'voter' : 'learner';
    const lagEntries = Math.max(0, raft.lastIndex - match);
    return { broker: id, role, matchIndex: match, lagEntries, alive: raft.isAlive(id) };
  });
  const self: MemberDescription = {
    broker: broker.id,
    role: 'leader',
    matchIndex: raft.lastIndex,
    lagEntries: 0,
    alive: true,
  };
  const voters = members.filter(({ role }) => role === 'voter');
  return { term: raft.term, members: [self, ...voters, ...members.filter(({ role }) => role === 'learner')] };
}
