/** Looks up the replica assignment or the local leader replica for the partition named in a request. */

import { noLeader, unknownTopicId } from '../../broker/base/errors.js';
import type { PartitionHost } from '../../broker/partition/partition-host.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { isLaterTopic } from '../../cluster/topic-id.js';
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

/**
 * Returns the local replica of a partition, and requires that replica to be the leader. All writes must use the
 * leader. So must reads that need the latest data.
 *
 * @throws BellwetherError NOT_LEADER, NO_LEADER, or any error of `assignmentOf`.
 */
export function leaderReplica(broker: CallBroker, ref: PartitionRef): PartitionHost {
  const assignment = assignmentOf(broker, ref);
  broker.expedite(assignment.group);
  const replica = broker.replica(assignment.group);
  if (replica?.leads !== true) throw broker.notLeaderError(assignment.group, assignment);
  return replica;
}

/**
 * Returns the local leader replica for a linearizable read. First confirms with a quorum that this broker is still
 * the leader (ReadIndex).
 *
 * @throws BellwetherError Any error of `leaderReplica` or `PartitionHost.confirmLeadership`.
 */
export async function confirmedReplica(
  broker: CallBroker,
  ref: PartitionRef,
  timeoutMs: number,
): Promise<PartitionHost> {
  const replica = leaderReplica(broker, ref);
  await replica.confirmLeadership(timeoutMs);
  return replica;
}
