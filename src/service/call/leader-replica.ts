/** The partition that a request means, and its replica where this broker leads it. */

import { noLeader, unknownTopicId } from '../../broker/base/errors.js';
import type { PartitionHost } from '../../broker/partition/partition-host.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { isLaterTopic } from '../../cluster/topic-id.js';
import type { PartitionRef } from './operation.js';
import type { CallBroker } from './call-broker.js';

/** @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID; NO_LEADER while this broker cannot know */
export function assignmentOf(
  broker: CallBroker,
  { topic, partition, topicId = '' }: PartitionRef,
): PartitionAssignment {
  const own = topicId === '' ? undefined : broker.cluster.state.topicId(topic);
  if (own !== undefined && own !== topicId) {
    // This broker has not heard yet that its topic was deleted, and another one created.
    if (isLaterTopic(topicId, own)) throw noLeader({ topic, partition });
    throw unknownTopicId({ topic, partition }, topicId, own);
  }
  return broker.assignment(topic, partition);
}

/**
 * The replica of a partition that this broker leads: where writes go, and reads that must miss nothing.
 *
 * @throws BellwetherError as `assignmentOf`, NOT_LEADER, NO_LEADER
 */
export function leaderReplica(broker: CallBroker, ref: PartitionRef): PartitionHost {
  const assignment = assignmentOf(broker, ref);
  broker.hurry(assignment.group);
  const replica = broker.replica(assignment.group);
  if (replica?.leads !== true) throw broker.elsewhere(assignment.group, assignment);
  return replica;
}

/** The same once a quorum has confirmed that this broker leads. @throws As `PartitionHost.confirmLeadership`, too. */
export async function confirmedReplica(
  broker: CallBroker,
  ref: PartitionRef,
  timeoutMs: number,
): Promise<PartitionHost> {
  const replica = leaderReplica(broker, ref);
  await replica.confirmLeadership(timeoutMs);
  return replica;
}
