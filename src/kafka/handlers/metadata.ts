import { BellwetherError } from '../../errors/bellwether-error.js';
import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import type { PartitionDescription, TopicDescription } from '../../service/topics/topic-description.js';
import { METADATA, NO_OPERATIONS } from '../protocol/apis.js';
import { type Endpoint, endpointsOf, NO_BROKER } from './endpoints.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { type RequestContext, serve } from './handler.js';

/** Longest time for which the creation of a topic is waited for. */
const CREATE_MS_MAX = 5_000;
/** Topics that one request may create; clients ask again for the others. */
const CREATED_MAX = 100;
/**
 * How long an election is waited for. Told that a partition has no leader, librdkafka asks again after a second. Once in a while
 * only, as what a client asks next may wait behind it.
 */
const LEADER_WAIT_MS = 300;
const LEADER_WAIT_PAUSE_MS = 1_000;

interface Wanted {
  readonly topic: string;
  readonly topicId: string;
}

/** Brokers, topics, and who leads what. A topic that is not there is created where the request allows it. */
export const metadata = serve(METADATA, async (request, context) => {
  const { service, caller, version } = context;
  const wanted = request.topics?.map(({ name = '', topicId }) => ({ topic: name, topicId }));
  // In the first version none stands for all.
  const isAll = wanted === undefined || (version === 0 && wanted.length === 0);
  const call = { timeoutMs: CREATE_MS_MAX, signal: context.signal };
  const { connection } = context;
  const mayWait = !isAll && performance.now() >= connection.leaderWaitFromMs;
  const leaderWaitMs = mayWait ? LEADER_WAIT_MS : 0;
  const askedMs = performance.now();
  const found = await service
    .lookUpTopics(caller, { topics: isAll ? undefined : wanted, leaderWaitMs }, call)
    .catch(() => []);
  const waitedMs = performance.now() - askedMs;
  if (waitedMs >= LEADER_WAIT_MS) connection.leaderWaitFromMs = performance.now() + LEADER_WAIT_PAUSE_MS;
  const mayCreate = version < 4 || request.allowAutoTopicCreation;
  const topics: (TopicDescription | BellwetherError)[] = [...found];
  const missing = [...topics.entries()].filter(([, each]) => mayCreate && isMissing(each));
  const creations = missing.slice(0, CREATED_MAX).map(async ([at, each]) => {
    topics[at] = await created(each, wanted?.[at], context);
  });
  await Promise.all(creations);
  const { clusterId, brokers, controller } = await service.describeMembers(caller, {}, call);
  const endpoints = endpointsOf(brokers);
  const numbers = new Map(brokers.map(({ id, number }) => [id, number]));
  // Any broker takes on what is a controller's matter: so one that is alive is named where the controller is not known.
  const anyBroker = endpoints.get(controller) ?? [...endpoints.values()][0];
  return {
    brokers: [...endpoints.values()],
    clusterId,
    controllerId: anyBroker?.nodeId ?? NO_BROKER,
    topics: topics.map((each, i) =>
      each instanceof BellwetherError
        ? unknown(each, wanted?.[i])
        : known(each, endpoints, (id) => numbers.get(id) ?? NO_BROKER),
    ),
    clusterAuthorizedOperations: NO_OPERATIONS,
    errorCode: KAFKA_ERROR.NONE,
  };
});

function isMissing(found: TopicDescription | BellwetherError): boolean {
  return found instanceof BellwetherError && found.reason === 'UNKNOWN_TOPIC_OR_PARTITION';
}

async function created(
  found: TopicDescription | BellwetherError,
  wanted: Wanted | undefined,
  { service, caller }: RequestContext,
): Promise<TopicDescription | BellwetherError> {
  if (wanted === undefined || wanted.topic === '') return found;
  const call = { timeoutMs: CREATE_MS_MAX };
  try {
    return await service.createTopic(caller, { topic: wanted.topic, awaitsLeaders: true }, call);
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
    if (error.reason !== 'TOPIC_ALREADY_EXISTS') return error;
    const [again = found] = await service.lookUpTopics(caller, { topics: [wanted] }, call);
    return again;
  }
}

function unknown(error: BellwetherError, wanted: Wanted | undefined) {
  return {
    errorCode: codeOf(error, 'metadata'),
    name: wanted?.topic === '' ? undefined : wanted?.topic,
    topicId: wanted?.topicId ?? '',
    isInternal: false,
    partitions: [],
    topicAuthorizedOperations: NO_OPERATIONS,
  };
}

function known(
  { topic, topicId, partitions }: TopicDescription,
  endpoints: ReadonlyMap<string, Endpoint>,
  numberOf: (broker: string) => number,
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
        // Zero would have Java's consumers take what they know for newer.
        leaderEpoch: each.term || -1,
        replicaNodes: numbers(each.replicas),
        isrNodes: numbers(each.inSyncReplicas),
        offlineReplicas: numbers(each.offlineReplicas),
      };
    }),
    topicAuthorizedOperations: NO_OPERATIONS,
  };
}
