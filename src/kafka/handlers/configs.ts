import { LIMITS } from '../../broker/base/limits.js';
import { kafkaConfigProblem, long } from '../../cluster/kafka-topic-configs.js';
import { REPLICATION_FACTOR_DEFAULT } from '../../cluster/placement.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { invalid } from '../../service/call/fields.js';
import { ALTER_CONFIGS, DESCRIBE_CONFIGS, INCREMENTAL_ALTER_CONFIGS } from '../protocol/admin-apis.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { type RequestContext, serve } from './handler.js';
import { distinct, mapInSlices } from './slices.js';
import {
  checkConfigCount,
  updateListConfig,
  describeTopicConfigs,
  type DescribedConfig,
  type KafkaConfig,
  readOnly,
  settingsOf,
} from './topic-configs.js';

const CALL = { timeoutMs: LIMITS.defaultTimeoutMs };

/** Kafka's ConfigResource.Type. */
const RESOURCE = { TOPIC: 2, BROKER: 4 } as const;
/** Kafka's AlterConfigOp.OpType. */
const OPERATION = { SET: 0, DELETE: 1, APPEND: 2, SUBTRACT: 3 } as const;
const OPERATIONS: readonly number[] = Object.values(OPERATION);

/** Returns the read-only broker configs that Kafka tools commonly request. */
async function brokerConfigs({ service, caller }: RequestContext): Promise<DescribedConfig[]> {
  const { defaultPartitions, autoCreateTopics, minReplicationFactor } = await service.describeMembers(
    caller,
    {},
    CALL,
  );
  return [
    readOnly('auto.create.topics.enable', autoCreateTopics),
    readOnly('default.replication.factor', Math.max(REPLICATION_FACTOR_DEFAULT, minReplicationFactor)),
    readOnly('num.partitions', defaultPartitions),
  ];
}

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

/**
 * Runs `act` for each resource and returns one result per resource, with an error code and message if `act` failed.
 */
async function each<R extends Resource, T extends object>(
  context: RequestContext,
  resources: readonly R[],
  act: (resource: R) => Promise<T>,
  failed: T,
) {
  return mapInSlices(context, resources, async (resource) => {
    const { resourceType, resourceName } = resource;
    try {
      return { resourceType, resourceName, errorCode: KAFKA_ERROR.NONE, ...(await act(resource)) };
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      const errorCode = codeOf(error, 'configs');
      return { resourceType, resourceName, errorCode, errorMessage: error.message, ...failed };
    }
  });
}

function checkTopic({ resourceType }: Resource): void {
  if (resourceType === RESOURCE.TOPIC) return;
  throw new BellwetherError('INVALID_REQUEST', 'only topic and broker configs are supported');
}

/** The broker configs that `kafka-reassign-partitions` sets and deletes. */
const BROKER_THROTTLES = [
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
  'replica.alter.log.dirs.io.max.bytes.per.second',
];
const THROTTLE_RATE = long(0n, 0n);

/** Validates a change to broker configs. Only replication throttles are accepted, and they are not stored. */
function checkBrokerThrottles(configs: readonly KafkaConfig[]): object {
  checkConfigCount(configs);
  for (const { name, value } of configs) {
    const field = `config.${name.slice(0, 100)}`;
    if (!BROKER_THROTTLES.includes(name))
      throw invalid(
        field,
        'broker configs cannot be altered at runtime: restart the broker with new settings',
      );
    const problem = value ? kafkaConfigProblem(THROTTLE_RATE, value.trim()) : undefined;
    if (problem !== undefined) throw invalid(field, problem, value);
  }
  return {};
}

export const describeConfigs = serve(DESCRIBE_CONFIGS, async ({ resources }, context) => ({
  results: await each(
    context,
    // A resource that lists its config names cannot make the response much larger than the request.
    await distinct(context, resources, ({ resourceType, resourceName, configurationKeys }, index) =>
      configurationKeys?.length ? String(index) : `${String(resourceType)}/${resourceName}`,
    ),
    async ({ resourceType, resourceName: topic, configurationKeys: names }) => {
      if (resourceType === RESOURCE.BROKER) {
        const settings = await brokerConfigs(context);
        return { configs: settings.filter(({ name }) => names?.includes(name) ?? true) };
      }
      checkTopic({ resourceType, resourceName: topic });
      const { overrides } = await context.service.describeTopic(context.caller, { topic }, CALL);
      return { configs: describeTopicConfigs(overrides, names) };
    },
    { configs: [] },
  ),
}));

/** Handles AlterConfigs. Configs that the request omits are reset to their defaults. */
export const alterConfigs = serve(ALTER_CONFIGS, async ({ resources, validateOnly }, context) => ({
  responses: await each(
    context,
    resources,
    async ({ configs, ...resource }) => {
      if (resource.resourceType === RESOURCE.BROKER) return checkBrokerThrottles(configs);
      checkTopic(resource);
      const set = settingsOf(configs);
      return alter(context, { topic: resource.resourceName, set, reset: 'others', isDryRun: validateOnly });
    },
    {},
  ),
}));

export const incrementalAlterConfigs = serve(
  INCREMENTAL_ALTER_CONFIGS,
  async ({ resources, validateOnly }, context) => ({
    responses: await each(
      context,
      resources,
      async ({ configs, ...resource }) => {
        if (resource.resourceType === RESOURCE.BROKER) return checkBrokerThrottles(configs);
        checkTopic(resource);
        checkConfigCount(configs);
        const topic = resource.resourceName;
        if (configs.some(({ configOperation }) => !OPERATIONS.includes(configOperation))) {
          throw new BellwetherError(
            'INVALID_REQUEST',
            'unknown config operation: must be SET, DELETE, APPEND or SUBTRACT',
          );
        }
        const of = (operation: number) =>
          configs.filter(({ configOperation }) => configOperation === operation);
        const { overrides } = await context.service.describeTopic(context.caller, { topic }, CALL);
        const added = of(OPERATION.APPEND).map((each) => updateListConfig(overrides, each, 'append'));
        const taken = of(OPERATION.SUBTRACT).map((each) => updateListConfig(overrides, each, 'subtract'));
        const set = settingsOf([...of(OPERATION.SET), ...added, ...taken]);
        const reset = of(OPERATION.DELETE).map(({ name }) => name);
        return alter(context, { topic, set, reset, isDryRun: validateOnly });
      },
      {},
    ),
  }),
);

async function alter(
  { service, caller }: RequestContext,
  request: Parameters<RequestContext['service']['alterTopicConfig']>[1],
): Promise<object> {
  await service.alterTopicConfig(caller, { ...request, isKafka: true }, CALL);
  return {};
}
