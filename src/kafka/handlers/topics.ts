import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { PARTITIONS_MAX } from '../../base/limits.js';
import { checkCount } from '../../service/call/fields.js';
import { brokerNames } from './endpoints.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { type RequestContext, serve } from './handler.js';
import { distinct, mapInSlices } from './slices.js';
import type { ValueOf } from '../protocol/schema.js';
import { describeTopicConfigs, settingsOf } from './topic-configs.js';
import { CREATE_TOPICS, DELETE_TOPICS } from '../protocol/topic-apis.js';

/** Sentinel value for the partition count or replication factor. It means that the broker's default applies. */
const DEFAULT = -1;

type CreatableTopic = ValueOf<typeof CREATE_TOPICS.request>['topics'][number];

function boundedMs(timeoutMs: number): number {
  return Math.min(Math.max(timeoutMs, 1), LIMITS.timeoutMsMax);
}

export const createTopics = serve(CREATE_TOPICS, async ({ topics, timeoutMs, validateOnly }, context) => ({
  topics: await mapInSlices(
    context,
    topics,
    async (requested) => {
      const { name } = requested;
      try {
        return { name, ...(await createOneTopic(requested, boundedMs(timeoutMs), validateOnly, context)) };
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        const counts = { numPartitions: DEFAULT, replicationFactor: DEFAULT };
        return {
          name,
          topicId: '',
          errorCode: codeOf(error, 'createTopics'),
          errorMessage: error.message,
          ...counts,
        };
      }
    },
    { isExpensive: true },
  ),
}));

async function createOneTopic(
  { name: topic, numPartitions, replicationFactor, assignments, configs }: CreatableTopic,
  timeoutMs: number,
  isDryRun: boolean,
  context: RequestContext,
) {
  const { service, caller } = context;
  const request = {
    topic,
    partitions: numPartitions === DEFAULT ? undefined : numPartitions,
    replicationFactor: replicationFactor === DEFAULT ? undefined : replicationFactor,
    assignments: assignments.length === 0 ? undefined : await replicasOf(assignments, context),
    config: settingsOf(configs),
    isKafka: true,
    awaitsLeaders: true,
    isDryRun,
  };
  const { topicId, partitions, overrides } = await service.createTopic(caller, request, { timeoutMs });
  return {
    topicId,
    errorCode: KAFKA_ERROR.NONE,
    numPartitions: partitions.length,
    replicationFactor: partitions[0]?.replicas.length ?? DEFAULT,
    configs: describeTopicConfigs(overrides),
  };
}

/**
 * Converts manual replica assignments to lists of broker IDs, ordered by partition. Partitions must be numbered
 * consecutively from 0.
 */
async function replicasOf(assignments: CreatableTopic['assignments'], context: RequestContext) {
  checkCount('partitions', assignments, 1, PARTITIONS_MAX);
  const names = await brokerNames(context);
  const sorted = [...assignments].sort((a, b) => a.partitionIndex - b.partitionIndex);
  if (sorted.some(({ partitionIndex }, nth) => partitionIndex !== nth)) {
    const problem =
      'replicas: must contain exactly one assignment for each partition, numbered consecutively from 0';
    throw new BellwetherError('INVALID_REQUEST', problem, { metadata: { field: 'replicas' } });
  }
  return sorted.map(({ brokerIds }) => brokerIds.map(names));
}

export const deleteTopics = serve(DELETE_TOPICS, async ({ topics, topicNames, timeoutMs }, context) => {
  const named = [
    ...topicNames.map((topic) => ({ topic, topicId: '' })),
    ...topics.map(({ name: topic = '', topicId }) => ({ topic, topicId })),
  ];
  const requested = await distinct(context, named, ({ topic, topicId }) => topic || `/${topicId}`);
  const found = await context.service.lookUpTopics(context.caller, { topics: requested }, { timeoutMs });
  return {
    responses: await mapInSlices(context, found, async (each, i) => {
      const { topic = '', topicId = '' } = each instanceof BellwetherError ? { ...requested[i] } : each;
      const name = topic === '' ? undefined : topic;
      const error =
        each instanceof BellwetherError ? each : await deleteOneTopic(topic, boundedMs(timeoutMs), context);
      const errorCode = error === undefined ? KAFKA_ERROR.NONE : codeOf(error, 'deleteTopics');
      return { name, topicId, errorCode, errorMessage: error?.message };
    }),
  };
});

async function deleteOneTopic(
  topic: string,
  timeoutMs: number,
  { service, caller }: RequestContext,
): Promise<BellwetherError | undefined> {
  try {
    await service.deleteTopic(caller, { topic }, { timeoutMs });
    return undefined;
  } catch (error) {
    if (error instanceof BellwetherError) return error;
    throw error;
  }
}
