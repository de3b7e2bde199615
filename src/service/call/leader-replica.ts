/** Looks up the replica assignment or the local leader replica for the partition named in a request. */

import { noLeader, unknownTopicId } from '../../broker/base/errors.js';
import type { PartitionHost } from '../../broker/partition/partition-host.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { isLaterTopic } from '../../cluster/topic-id.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { PartitionRef } from './operation.js';
import type { CallBroker } from './call-broker.js';

/**
 * Returns the replica assignment of a partition. If the request includes a topic ID, also checks that ID.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, or NO_LEADER if this broker's metadata may
 * be stale.
 */
export function assignmentOf(
  broker: CallBroker,
  { topic, partition, topicId = '' }: PartitionRef,
): PartitionAssignment {
  const own = topicId === '' ? undefined : broker.cluster.state.topicId(topic);
  if (own !== undefined && own !== topicId) {
    // A newer topic ID means that the topic was deleted and recreated, and this broker's metadata is stale.
    if (isLaterTopic(topicId, own)) throw noLeader({ topic, partition });
    broker.metadataBarrier.checkCaughtUp();
    throw unknownTopicId({ topic, partition }, topicId, own);
  }
  return broker.assignment(topic, partition);
}

/** A partition, and the leader epoch (Raft term) that a Kafka client expects it to have. */
export interface LeaderRef extends PartitionRef {
  readonly term?: number | undefined;
}

/**
 * Returns the local replica of a partition, and requires that replica to be the leader. All writes must use the
 * leader. So must reads that need the latest data.
 *
 * @throws BellwetherError FENCED_TERM, NOT_LEADER, NO_LEADER, or any error of `assignmentOf`.
 */
export function leaderReplica(broker: CallBroker, ref: LeaderRef): PartitionHost {
  const assignment = assignmentOf(broker, ref);
  broker.expedite(assignment.group);
  const replica = broker.replica(assignment.group);
  if (replica !== undefined && ref.term !== undefined) checkTerm(replica, ref.term);
  if (replica?.leads !== true) throw broker.notLeaderError(assignment.group, assignment);
  return replica;
}

/** As in Kafka, a follower also rejects an outdated leader epoch. Its error names the current leader. */
function checkTerm(replica: PartitionHost, expected: number): void {
  const { term } = replica.group.raft;
  if (expected === term || (expected > term && !replica.leads)) return;
  const message = `the leader epoch ${String(expected)} in the request does not match the current leader epoch ${String(term)}`;
  throw new BellwetherError('FENCED_TERM', message, {
    metadata: { expected_term: String(expected), term: String(term) },
    leaderHint: replica.leads ? undefined : replica.notLeaderError().leaderHint,
  });
}

/**
 * Returns the local leader replica for a linearizable read. First confirms with a quorum that this broker is still
 * the leader (ReadIndex).
 *
 * @throws BellwetherError Any error of `leaderReplica` or `PartitionHost.confirmLeadership`.
 */
export async function confirmedReplica(
  broker: CallBroker,
  ref: LeaderRef,
  timeoutMs: number,
): Promise<PartitionHost> {
  const replica = leaderReplica(broker, ref);
  await replica.confirmLeadership(timeoutMs);
  return replica;
}
