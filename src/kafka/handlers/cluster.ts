import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { ALTER_REPLICA_LOG_DIRS, DESCRIBE_CLUSTER, DESCRIBE_LOG_DIRS } from '../protocol/admin-apis.js';
import { authorizedOperations } from './authorized-operations.js';
import { endpointsOf, NO_BROKER } from './endpoints.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { serve } from './handler.js';
import { mapInSlices, mapPartitions, partitionsByTopic } from './slices.js';

const CALL = { timeoutMs: LIMITS.defaultTimeoutMs };
const ENDPOINT_TYPE_BROKER = 1;
const UNKNOWN_BYTES = -1;
/** The name of the broker's only log directory in the Kafka protocol. */
const LOG_DIR = '/data';

export const describeCluster = serve(DESCRIBE_CLUSTER, async (request, context) => {
  const { service, caller } = context;
  const operations = await authorizedOperations(
    context,
    'cluster',
    request.includeClusterAuthorizedOperations,
  );
  const { clusterId, brokers, controller } = await service.describeMembers(caller, {}, CALL);
  const endpoints = endpointsOf(brokers);
  const anyBroker = endpoints.get(controller) ?? [...endpoints.values()][0];
  return {
    errorCode: KAFKA_ERROR.NONE,
    endpointType: ENDPOINT_TYPE_BROKER,
    clusterId,
    controllerId: anyBroker?.nodeId ?? NO_BROKER,
    brokers: [...endpoints.values()].map(({ nodeId: brokerId, ...endpoint }) => ({ brokerId, ...endpoint })),
    clusterAuthorizedOperations: operations(),
  };
});

/**
 * Handles DescribeLogDirs. A request for all topics gets only the partitions that this broker leads, so the sum over
 * all brokers counts each partition once. Named partitions are also reported by followers, because
 * `kafka-reassign-partitions --verify` looks for each replica.
 */
export const describeLogDirs = serve(DESCRIBE_LOG_DIRS, async ({ topics: wanted }, context) => {
  const { service, caller } = context;
  const requested =
    wanted && (await partitionsByTopic(context, wanted, ({ topic, partitions }) => [topic, partitions]));
  const known = await service.lookUpTopics(caller, {}, CALL).catch(() => []);
  const names = known.flatMap((each) => (each instanceof BellwetherError ? [] : [each.topic]));
  const topics = await mapInSlices(
    context,
    names.filter((name) => requested?.has(name) ?? true),
    async (name) => ({
      name,
      partitions: (
        await service.describeLogs(caller, { topic: name, includesFollowers: requested !== undefined }, CALL)
      )
        .filter(({ partition }) => requested?.get(name)?.has(partition) ?? true)
        .map(({ partition, bytes }) => ({
          partitionIndex: partition,
          partitionSize: bytes,
          offsetLag: 0,
          isFutureKey: false,
        })),
    }),
  );
  const led = topics.filter(({ partitions }) => partitions.length > 0);
  const result = { errorCode: KAFKA_ERROR.NONE, logDir: LOG_DIR, topics: led };
  return {
    errorCode: KAFKA_ERROR.NONE,
    results: [{ ...result, totalBytes: UNKNOWN_BYTES, usableBytes: UNKNOWN_BYTES }],
  };
});

/** Handles AlterReplicaLogDirs. A broker has one log directory, so a valid request has nothing to move. */
export const alterReplicaLogDirs = serve(ALTER_REPLICA_LOG_DIRS, async ({ dirs }, context) => {
  const errorCodeOf = async (path: string, topic: string, partition: number): Promise<number> => {
    try {
      const isHosted = await context.service.hostsReplica(context.caller, { topic, partition }, CALL);
      if (path !== LOG_DIR) return KAFKA_ERROR.LOG_DIR_NOT_FOUND;
      return isHosted ? KAFKA_ERROR.NONE : KAFKA_ERROR.REPLICA_NOT_AVAILABLE;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      return codeOf(error, 'partitions');
    }
  };
  const moves = dirs.flatMap(({ path, topics }) => topics.map((topic) => ({ path, ...topic })));
  const results = await mapPartitions(context, moves, async ({ path, name }, partitionIndex) => ({
    partitionIndex,
    errorCode: await errorCodeOf(path, name, partitionIndex),
  }));
  return { results: results.map(({ name, partitions }) => ({ topicName: name, partitions })) };
});
