/** Handles DescribeTopicPartitions (KIP-966), which returns topics in name order, one page per request. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import { authorizedOperations } from '../handlers/authorized-operations.js';
import { endpointsOf, NO_BROKER } from '../handlers/endpoints.js';
import { serve } from '../handlers/handler.js';
import { toTopicError, toTopicMetadata } from '../handlers/metadata.js';
import { distinct, mapInSlices } from '../handlers/slices.js';
import { DESCRIBE_TOPIC_PARTITIONS } from '../protocol/admin-apis.js';
import { KAFKA_ERROR } from '../protocol/error-codes.js';
import type { ValueOf } from '../protocol/schema.js';
import { CALL } from './outcome.js';

type Response = ValueOf<typeof DESCRIBE_TOPIC_PARTITIONS.response>;

/** Kafka's default for `max.request.partition.size.limit`. */
const PAGE_PARTITIONS_MAX = 2_000;

export const describeTopicPartitions = serve(DESCRIBE_TOPIC_PARTITIONS, async (request, context) => {
  const { service, caller } = context;
  const { topicName: firstTopic, partitionIndex: firstPartition } = request.cursor ?? {
    topicName: '',
    partitionIndex: 0,
  };
  const names = (await distinct(context, request.topics, ({ name }) => name)).map(({ name }) => name).sort();
  const errorOf = (topic: string, error: BellwetherError) => toTopicError(error, { topic, topicId: '' });
  if (
    firstPartition < 0 ||
    (request.cursor !== undefined && names.length > 0 && !names.includes(firstTopic))
  ) {
    const error = new BellwetherError('INVALID_REQUEST', 'the cursor is outside the requested topics');
    return {
      topics: await mapInSlices(context, names, (name) => ({
        ...errorOf(name, error),
        errorCode: KAFKA_ERROR.INVALID_REQUEST,
      })),
    };
  }
  const wanted =
    names.length === 0 ? undefined : names.filter((name) => name >= firstTopic).map((topic) => ({ topic }));
  const found = await service.lookUpTopics(caller, { topics: wanted }, CALL);
  const { brokers } = await service.describeMembers(caller, {}, CALL);
  const operationsOn = await authorizedOperations(context, 'topic', true);
  const endpoints = endpointsOf(brokers);
  const numbers = new Map(brokers.map(({ id, number }) => [id, number]));
  const topics: Response['topics'][number][] = [];
  let nextCursor: Response['nextCursor'];
  let room = Math.min(Math.max(request.responsePartitionLimit, 1), PAGE_PARTITIONS_MAX);
  await mapInSlices(context, found, (each, i) => {
    if (nextCursor !== undefined) return;
    if (each instanceof BellwetherError) {
      if (wanted?.[i] !== undefined) topics.push(errorOf(wanted[i].topic, each));
      return;
    }
    if (each.topic < firstTopic) return;
    const from = each.topic === firstTopic ? firstPartition : 0;
    if (from + room < each.partitions.length)
      nextCursor = { topicName: each.topic, partitionIndex: from + room };
    if (room === 0) return;
    const page = { ...each, partitions: each.partitions.slice(from, from + room) };
    room -= page.partitions.length;
    const topic = toTopicMetadata(
      page,
      endpoints,
      (id) => numbers.get(id) ?? NO_BROKER,
      operationsOn(each.topic),
    );
    // The Java admin client does not accept null for the two lists.
    topics.push({
      ...topic,
      partitions: topic.partitions.map((partition) => ({
        ...partition,
        eligibleLeaderReplicas: [],
        lastKnownElr: [],
      })),
    });
  });
  return { topics, nextCursor };
});
