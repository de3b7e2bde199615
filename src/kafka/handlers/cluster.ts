import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { DESCRIBE_ACLS, DESCRIBE_CLUSTER, DESCRIBE_LOG_DIRS } from '../protocol/admin-apis.js';
import { authorizedOperations } from './authorized-operations.js';
import { endpointsOf, NO_BROKER } from './endpoints.js';
import { KAFKA_ERROR } from '../protocol/error-codes.js';
import { serve } from './handler.js';
import { mapInSlices, partitionsByTopic } from './slices.js';

const CALL = { timeoutMs: LIMITS.defaultTimeoutMs };
const ENDPOINT_TYPE_BROKER = 1;
const UNKNOWN_BYTES = -1;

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
 * Handles DescribeLogDirs. Reports only the partitions that this broker leads, so the sum over all brokers counts
 * each partition once.
 */
export const describeLogDirs = serve(DESCRIBE_LOG_DIRS, async ({ topics: wanted }, context) => {
  const { service, caller } = context;
  const requested = wanted && (await partitionsByTopic(context, wanted, ({ topic }) => [topic, []]));
  const known = await service.lookUpTopics(caller, {}, CALL).catch(() => []);
  const names = known.flatMap((each) => (each instanceof BellwetherError ? [] : [each.topic]));
  const topics = await mapInSlices(
    context,
    names.filter((name) => requested?.has(name) ?? true),
    async (name) => ({
      name,
      partitions: (await service.describeLogs(caller, { topic: name }, CALL)).map(({ partition, bytes }) => ({
        partitionIndex: partition,
        partitionSize: bytes,
        offsetLag: 0,
        isFutureKey: false,
      })),
    }),
  );
  const led = topics.filter(({ partitions }) => partitions.length > 0);
  const result = { errorCode: KAFKA_ERROR.NONE, logDir: '/data', topics: led };
  return {
    errorCode: KAFKA_ERROR.NONE,
    results: [{ ...result, totalBytes: UNKNOWN_BYTES, usableBytes: UNKNOWN_BYTES }],
  };
});

/**
 * Handles DescribeAcls by returning SECURITY_DISABLED, because Bellwether grants do not map to Kafka ACLs. Kafka
 * tools tolerate this error code.
 */
export const describeAcls = serve(DESCRIBE_ACLS, () => ({
  errorCode: KAFKA_ERROR.SECURITY_DISABLED,
  errorMessage:
    'Kafka ACLs are not supported: manage permissions with `bellwether grants`, `bellwether grant` and `bellwether revoke`',
  resources: [],
}));
