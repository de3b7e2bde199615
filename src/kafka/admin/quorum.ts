/** Handles DescribeQuorum. Offsets are indexes in the Raft log of the cluster metadata. */

import { endpointsOf, NO_BROKER } from '../handlers/endpoints.js';
import { serve } from '../handlers/handler.js';
import { DESCRIBE_QUORUM } from '../protocol/admin-apis.js';
import { KAFKA_ERROR } from '../protocol/error-codes.js';
import { CALL, failure, SUCCESS } from './outcome.js';

const METADATA_TOPIC = '__cluster_metadata';
const UNKNOWN = -1;

export const describeQuorum = serve(DESCRIBE_QUORUM, async ({ topics }, { service, caller }) => {
  const quorum = await service.describeQuorum(caller, {}, CALL).catch(failure);
  if ('errorCode' in quorum) return { ...quorum, topics: [], nodes: [] };
  const [topic] = topics;
  if (
    topics.length !== 1 ||
    topic?.topicName !== METADATA_TOPIC ||
    topic.partitions.length !== 1 ||
    topic.partitions[0]?.partitionIndex !== 0
  ) {
    const errorMessage = `the request must name only partition 0 of ${METADATA_TOPIC}`;
    return { errorCode: KAFKA_ERROR.UNKNOWN_TOPIC_OR_PARTITION, errorMessage, topics: [], nodes: [] };
  }
  const { brokers } = await service.describeMembers(caller, {}, CALL);
  const replicas = (isVoter: boolean) =>
    brokers
      .filter(({ id }) => quorum.voters.includes(id) === isVoter)
      .map(({ id, number }) => ({
        replicaId: number,
        replicaDirectoryId: '',
        logEndOffset: quorum.lastIndexes.get(id) ?? UNKNOWN,
        lastFetchTimestamp: UNKNOWN,
        lastCaughtUpTimestamp: UNKNOWN,
      }));
  const leaderId = brokers.find(({ id }) => id === quorum.leader)?.number ?? NO_BROKER;
  const partition = {
    partitionIndex: 0,
    errorCode: leaderId === NO_BROKER ? KAFKA_ERROR.LEADER_NOT_AVAILABLE : KAFKA_ERROR.NONE,
    leaderId,
    leaderEpoch: quorum.term,
    highWatermark: quorum.appliedIndex,
    currentVoters: replicas(true),
    observers: replicas(false),
  };
  const nodes = [...endpointsOf(brokers).values()].map(({ nodeId, host, port }) => ({
    nodeId,
    listeners: [{ name: 'KAFKA', host, port }],
  }));
  return { ...SUCCESS, topics: [{ topicName: METADATA_TOPIC, partitions: [partition] }], nodes };
});
