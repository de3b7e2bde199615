import { LIMITS } from '../../broker/base/limits.js';
import { hostsOf } from '../../cluster/desired.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import {
  ALTER_PARTITION_REASSIGNMENTS,
  CREATE_PARTITIONS,
  DELETE_RECORDS,
  ELECT_LEADERS,
  LIST_PARTITION_REASSIGNMENTS,
} from '../protocol/admin-apis.js';
import { brokerNames } from './endpoints.js';
import { codeOf, KAFKA_ERROR, type KafkaOperation } from '../protocol/error-codes.js';
import { type RequestContext, serve } from './handler.js';
import { mapInSlices, mapPartitions, partitionsByTopic } from './slices.js';

function callOptions(timeoutMs: number) {
  return { timeoutMs: Math.min(Math.max(timeoutMs, 1), LIMITS.timeoutMsMax) };
}

interface Outcome {
  readonly errorCode: number;
  readonly errorMessage?: string;
}

/** Runs an operation and returns the outcome as a Kafka error code and message. */
async function outcomeOf(operation: KafkaOperation, act: () => Promise<unknown>): Promise<Outcome> {
  try {
    await act();
    return { errorCode: KAFKA_ERROR.NONE };
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
    return { errorCode: codeOf(error, operation), errorMessage: error.message };
  }
}

/** Handles CreatePartitions, which increases the partition count of a topic. */
export const createPartitions = serve(CREATE_PARTITIONS, async (request, context) => {
  const { service, caller } = context;
  const nameOf = await brokerNames(context);
  const call = callOptions(request.timeoutMs);
  return {
    results: await mapInSlices(
      context,
      request.topics,
      async ({ name: topic, count: partitions, assignments: chosen }) => {
        const assignments = chosen?.map(({ brokerIds }) => brokerIds.map(nameOf));
        const wanted = { topic, partitions, assignments, isDryRun: request.validateOnly };
        const outcome = await outcomeOf('createPartitions', () =>
          service.addPartitions(caller, wanted, call),
        );
        return { name: topic, ...outcome };
      },
      { isExpensive: true },
    ),
  };
});

const ALL_RECORDS = -1;

export const deleteRecords = serve(DELETE_RECORDS, async ({ topics, timeoutMs }, context) => ({
  topics: await mapPartitions(
    context,
    topics,
    async ({ name: topic }, { partitionIndex: partition, offset }) => {
      const { service, caller } = context;
      let lowWatermark = -1;
      const { errorCode } = await outcomeOf('partitions', async () => {
        const before = offset === ALL_RECORDS ? undefined : offset;
        lowWatermark = await service.deleteRecords(
          caller,
          { topic, partition, before, needsDeletePolicy: true },
          callOptions(timeoutMs),
        );
      });
      return { partitionIndex: partition, lowWatermark, errorCode };
    },
  ),
}));

async function brokerNumbers({ service, caller }: RequestContext): Promise<ReadonlyMap<string, number>> {
  const { brokers } = await service.describeMembers(caller, {}, callOptions(1));
  return new Map(brokers.map(({ id, number }) => [id, number]));
}

/** Handles AlterPartitionReassignments. A null replica list cancels the partition's reassignment. */
export const alterPartitionReassignments = serve(
  ALTER_PARTITION_REASSIGNMENTS,
  async ({ topics, timeoutMs, allowReplicationFactorChange }, context) => {
    const { service, caller } = context;
    const nameOf = await brokerNames(context);
    const call = callOptions(timeoutMs);
    return {
      errorCode: KAFKA_ERROR.NONE,
      allowReplicationFactorChange,
      responses: await mapPartitions(
        context,
        topics,
        async ({ name: topic }, { partitionIndex: partition, replicas }) => ({
          partitionIndex: partition,
          ...(await outcomeOf('partitions', () => {
            if (replicas === undefined) return service.cancelReassignment(caller, { topic, partition }, call);
            const brokers = replicas.map(nameOf);
            const keepsReplicationFactor = context.version >= 1 && !allowReplicationFactorChange;
            return service.reassignPartition(
              caller,
              { topic, partition, replicas: brokers, keepsReplicationFactor },
              call,
            );
          })),
        }),
      ),
    };
  },
);

export const listPartitionReassignments = serve(
  LIST_PARTITION_REASSIGNMENTS,
  async ({ topics: wanted, timeoutMs }, context) => {
    const numbers = await brokerNumbers(context);
    const numbersOf = (ids: readonly string[]) => ids.map((id) => numbers.get(id) ?? -1);
    let moving: Awaited<ReturnType<RequestContext['service']['listReassignments']>> = [];
    const outcome = await outcomeOf('partitions', async () => {
      moving = await context.service.listReassignments(
        context.caller,
        { topics: wanted?.map(({ name }) => name) },
        callOptions(timeoutMs),
      );
    });
    const requested =
      wanted && (await partitionsByTopic(context, wanted, (each) => [each.name, each.partitionIndexes]));
    const found = moving.filter(
      ({ topic, partition }) => requested === undefined || requested.get(topic)?.has(partition) === true,
    );
    return {
      ...outcome,
      topics: [...new Set(found.map(({ topic }) => topic))].map((name) => ({
        name,
        partitions: found
          .filter(({ topic }) => topic === name)
          .map((assignment) => {
            const { partition, replicas, target = replicas } = assignment;
            return {
              partitionIndex: partition,
              replicas: numbersOf(hostsOf(assignment)),
              addingReplicas: numbersOf(target.filter((id) => !replicas.includes(id))),
              removingReplicas: numbersOf(replicas.filter((id) => !target.includes(id))),
            };
          }),
      })),
    };
  },
);

/**
 * Handles ElectLeaders by transferring the leadership of each partition to its preferred leader (the first
 * replica). Automatic leader balancing performs the same transfers.
 */
export const electLeaders = serve(ELECT_LEADERS, async ({ topicPartitions, timeoutMs }, context) => {
  const { service, caller } = context;
  const call = callOptions(timeoutMs);
  const requested =
    topicPartitions &&
    (await partitionsByTopic(context, topicPartitions, (each) => [each.topic, each.partitions]));
  const topics = requested && [...requested.keys()].map((topic) => ({ topic }));
  const known = await service.lookUpTopics(caller, { topics }, call);
  return {
    errorCode: KAFKA_ERROR.NONE,
    replicaElectionResults: await mapInSlices(context, known, async (found, i) => {
      if (found instanceof BellwetherError) {
        const topic = topics?.[i]?.topic ?? '';
        const errorCode = codeOf(found, 'partitions');
        const partitions = [...(requested?.get(topic) ?? [])];
        const partitionResult = partitions.map((partitionId) => ({
          partitionId,
          errorCode,
          errorMessage: found.message,
        }));
        return { topic, partitionResult };
      }
      const { topic, partitions } = found;
      const asked = partitions.filter(({ partition }) => requested?.get(topic)?.has(partition) ?? true);
      const existing = new Set(asked.map(({ partition }) => partition));
      const unknown = [...(requested?.get(topic) ?? [])]
        .filter((partitionId) => !existing.has(partitionId))
        .map((partitionId) => ({ partitionId, errorCode: KAFKA_ERROR.UNKNOWN_TOPIC_OR_PARTITION }));
      const elected = await mapInSlices(context, asked, async ({ partition, leader, replicas: [target] }) => {
        if (leader === target) return { partitionId: partition, errorCode: KAFKA_ERROR.ELECTION_NOT_NEEDED };
        const move = { topic, partition, target };
        const outcome = await outcomeOf('partitions', () => service.transferLeadership(caller, move, call));
        return { partitionId: partition, ...outcome };
      });
      return { topic, partitionResult: [...elected, ...unknown] };
    }),
  };
});
