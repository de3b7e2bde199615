import { BellwetherError } from '../../errors/bellwether-error.js';
import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import type { PartitionDescription, TopicDescription } from '../../service/topics/topic-description.js';
import { METADATA, AUTHORIZED_OPERATIONS_OMITTED } from '../protocol/apis.js';
import { authorizedOperations } from './authorized-operations.js';
import { type Endpoint, endpointsOf, NO_BROKER } from './endpoints.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { type RequestContext, serve } from './handler.js';
import { distinct, mapInSlices } from './slices.js';

/** Maximum time to wait for a topic to be auto-created. */
const AUTO_CREATE_TIMEOUT_MS = 5_000;
/** Maximum number of topics that one request can auto-create. Clients retry for the remaining topics. */
const AUTO_CREATE_TOPICS_MAX = 100;
/**
 * Maximum time that a Metadata request waits for a leader election. Waiting is faster than reporting no leader,
 * because librdkafka then backs off for one second.
 *
 * A waiting request can block the client's next requests. After a wait times out, Metadata requests on that
 * connection do not wait for the next `LEADER_WAIT_BACKOFF_MS`.
 */
const LEADER_WAIT_MS = 300;
const LEADER_WAIT_BACKOFF_MS = 1_000;

interface RequestedTopic {
  readonly topic: string;
  readonly topicId: string;
}

/**
 * Handles Metadata, which returns brokers, topics and partition leaders. Missing topics are created if the request
 * and the broker allow auto-creation.
 */
export const metadata = serve(METADATA, async (request, context) => {
  const { service, caller, version } = context;
  const unique =
    request.topics &&
    (await distinct(context, request.topics, ({ name = '', topicId }) => name || `/${topicId}`));
  const requested = unique?.map(({ name = '', topicId }) => ({ topic: name, topicId }));
  // In version 0, an empty topic list means all topics.
  const isAll = requested === undefined || (version === 0 && requested.length === 0);
  const call = { timeoutMs: AUTO_CREATE_TIMEOUT_MS, signal: context.signal };
  const { connection } = context;
  const mayWait = !isAll && performance.now() >= connection.leaderWaitFromMs;
  const leaderWaitMs = mayWait ? LEADER_WAIT_MS : 0;
  const startMs = performance.now();
  const found = await service
    .lookUpTopics(caller, { topics: isAll ? undefined : requested, leaderWaitMs }, call)
    .catch(() => []);
  const waitedMs = performance.now() - startMs;
  if (waitedMs >= LEADER_WAIT_MS) connection.leaderWaitFromMs = performance.now() + LEADER_WAIT_BACKOFF_MS;
  const mayCreate =
    (version < 4 || request.allowAutoTopicCreation) &&
    found.some(isMissing) &&
    (await service.describeMembers(caller, {}, call)).autoCreateTopics;
  const topics: (TopicDescription | BellwetherError)[] = [...found];
  const missing = new Map<number, TopicDescription | BellwetherError>();
  topics.forEach((each, at) => {
    if (mayCreate && missing.size < AUTO_CREATE_TOPICS_MAX && isMissing(each)) missing.set(at, each);
  });
  await mapInSlices(context, [...missing], async ([at, each]) => {
    topics[at] = await autoCreateTopic(each, requested?.[at], context);
  });
  const { clusterId, brokers, controller } = await service.describeMembers(caller, {}, call);
  const endpoints = endpointsOf(brokers);
  const numbers = new Map(brokers.map(({ id, number }) => [id, number]));
  // Every broker accepts controller requests, so report any live broker if the controller is unknown.
  const anyBroker = endpoints.get(controller) ?? [...endpoints.values()][0];
  const onTopic = await authorizedOperations(context, 'topic', request.includeTopicAuthorizedOperations);
  const onCluster = await authorizedOperations(
    context,
    'cluster',
    request.includeClusterAuthorizedOperations,
  );
  return {
    brokers: [...endpoints.values()],
    clusterId,
    controllerId: anyBroker?.nodeId ?? NO_BROKER,
    topics: await mapInSlices(context, topics, (each, i) =>
      each instanceof BellwetherError
        ? toTopicError(each, requested?.[i])
        : toTopicMetadata(each, endpoints, (id) => numbers.get(id) ?? NO_BROKER, onTopic(each.topic)),
    ),
    clusterAuthorizedOperations: onCluster(),
    errorCode: KAFKA_ERROR.NONE,
  };
});

function isMissing(found: TopicDescription | BellwetherError): boolean {
  return found instanceof BellwetherError && found.reason === 'UNKNOWN_TOPIC_OR_PARTITION';
}

async function autoCreateTopic(
  found: TopicDescription | BellwetherError,
  requested: RequestedTopic | undefined,
  { service, caller }: RequestContext,
): Promise<TopicDescription | BellwetherError> {
  if (requested === undefined || requested.topic === '') return found;
  const call = { timeoutMs: AUTO_CREATE_TIMEOUT_MS };
  try {
    return await service.createTopic(caller, { topic: requested.topic, awaitsLeaders: true }, call);
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
    if (error.reason !== 'TOPIC_ALREADY_EXISTS') return error;
    const [again = found] = await service.lookUpTopics(caller, { topics: [requested] }, call);
    return again;
  }
}

export function toTopicError(error: BellwetherError, requested: RequestedTopic | undefined) {
  return {
    errorCode: codeOf(error, 'metadata'),
    name: requested?.topic === '' ? undefined : requested?.topic,
    topicId: requested?.topicId ?? '',
    isInternal: false,
    partitions: [],
    topicAuthorizedOperations: AUTHORIZED_OPERATIONS_OMITTED,
  };
}

export function toTopicMetadata(
  { topic, topicId, partitions }: TopicDescription,
  endpoints: ReadonlyMap<string, Endpoint>,
  numberOf: (broker: string) => number,
  topicAuthorizedOperations: number,
) {
  const numbers = (brokers: readonly string[]): number[] => brokers.map(numberOf);
  return {
    errorCode: KAFKA_ERROR.NONE,
    name: topic,
    topicId,
    isInternal: topic === GROUPS_TOPIC,
    partitions: partitions.map((each: PartitionDescription) => {
      const leader = endpoints.get(each.leader);
      return {
        errorCode: leader === undefined ? KAFKA_ERROR.LEADER_NOT_AVAILABLE : KAFKA_ERROR.NONE,
        partitionIndex: each.partition,
        leaderId: leader?.nodeId ?? NO_BROKER,
        // Report an unknown leader epoch as -1. If the epoch were 0, Java consumers would discard this metadata as
        // stale.
        leaderEpoch: each.term || -1,
        replicaNodes: numbers(each.replicas),
        isrNodes: numbers(each.inSyncReplicas),
        offlineReplicas: numbers(each.offlineReplicas),
      };
    }),
    topicAuthorizedOperations,
  };
}
