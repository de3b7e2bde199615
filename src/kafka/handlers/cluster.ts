import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { NO_OPERATIONS } from '../protocol/apis.js';
import { DESCRIBE_ACLS, DESCRIBE_CLUSTER, DESCRIBE_LOG_DIRS } from '../protocol/admin-apis.js';
import { endpointsOf, NO_BROKER } from './endpoints.js';
import { KAFKA_ERROR } from '../protocol/error-codes.js';
import { serve } from './handler.js';

const CALL = { timeoutMs: LIMITS.defaultTimeoutMs };
const BROKERS = 1;
const UNKNOWN_BYTES = -1;

export const describeCluster = serve(DESCRIBE_CLUSTER, async (_, { service, caller }) => {
  const { clusterId, brokers, controller } = await service.describeMembers(caller, {}, CALL);
  const endpoints = endpointsOf(brokers);
  const anyBroker = endpoints.get(controller) ?? [...endpoints.values()][0];
  return {
    errorCode: KAFKA_ERROR.NONE,
    endpointType: BROKERS,
    clusterId,
    controllerId: anyBroker?.nodeId ?? NO_BROKER,
    brokers: [...endpoints.values()].map(({ nodeId: brokerId, ...endpoint }) => ({ brokerId, ...endpoint })),
    clusterAuthorizedOperations: NO_OPERATIONS,
  };
});

/** Of the partitions that this broker leads: so the sizes of all brokers add up to that of all records. */
export const describeLogDirs = serve(DESCRIBE_LOG_DIRS, async ({ topics: wanted }, { service, caller }) => {
  const known = await service.lookUpTopics(caller, {}, CALL).catch(() => []);
  const names = known.flatMap((each) => (each instanceof BellwetherError ? [] : [each.topic]));
  const topics = await Promise.all(
    names
      .filter((name) => wanted?.some(({ topic }) => topic === name) ?? true)
      .map(async (name) => ({
        name,
        partitions: (await service.describeLogs(caller, { topic: name }, CALL)).map(
          ({ partition, bytes }) => ({
            partitionIndex: partition,
            partitionSize: bytes,
            offsetLag: 0,
            isFutureKey: false,
          }),
        ),
      })),
  );
  const led = topics.filter(({ partitions }) => partitions.length > 0);
  const result = { errorCode: KAFKA_ERROR.NONE, logDir: '/data', topics: led };
  return {
    errorCode: KAFKA_ERROR.NONE,
    results: [{ ...result, totalBytes: UNKNOWN_BYTES, usableBytes: UNKNOWN_BYTES }],
  };
});

/** Users have grants, which are no lists as Kafka's tools know them; that there are none they understand. */
export const describeAcls = serve(DESCRIBE_ACLS, () => ({
  errorCode: KAFKA_ERROR.SECURITY_DISABLED,
  errorMessage: 'rights are told and changed by `bellwether grants`, `grant` and `revoke`',
  resources: [],
}));
