import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { isGroupRejection } from '../../groups/membership.js';
import type { PartitionRef } from '../../service/call/operation.js';
import { codeOf, groupErrorCode, KAFKA_ERROR } from '../protocol/error-codes.js';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../protocol/group-apis.js';
import { type RequestContext, serve } from './handler.js';

const CALL = { timeoutMs: LIMITS.defaultTimeoutMs };
const NONE = -1;

export const offsetCommit = serve(OFFSET_COMMIT, async (request, { service, caller }) => {
  const { groupId: group, generationId: generation, memberId, groupInstanceId: instanceId, topics } = request;
  const offsets = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(
      ({ partitionIndex: partition, committedOffset: offset, committedMetadata: note = '' }) => ({
        topic,
        partition,
        offset,
        note,
      }),
    ),
  );
  const member = { memberId, generation, instanceId };
  const codeAt = await (async (): Promise<(nth: number) => number> => {
    try {
      const stored = await service.commitAsMember(caller, { group, member, offsets }, CALL);
      if (isGroupRejection(stored)) return () => groupErrorCode(stored);
      return (nth) => {
        const error = stored[nth];
        return error === undefined ? KAFKA_ERROR.NONE : codeOf(error, 'offsetCommit');
      };
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      return () => codeOf(error, 'offsetCommit');
    }
  })();
  let nth = 0;
  return {
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: codeAt(nth++) })),
    })),
  };
});

export const offsetFetch = serve(OFFSET_FETCH, async ({ groupId, topics, groups }, context) => {
  const requested = context.version >= 8 ? groups : [{ groupId, topics }];
  const found = await Promise.all(
    requested.map(async (each) => ({
      groupId: each.groupId,
      ...(await offsetsOf(each.groupId, each.topics, context)),
    })),
  );
  return {
    topics: found[0]?.topics ?? [],
    errorCode: found[0]?.errorCode ?? KAFKA_ERROR.NONE,
    groups: found,
  };
});

interface RequestedTopic {
  readonly name: string;
  readonly partitionIndexes: readonly number[];
}

/**
 * Returns a group's committed offsets. For a partition that does not exist, returns offset -1 without an error
 * code, because Kafka Streams treats an error here as fatal.
 */
async function offsetsOf(
  group: string,
  topics: readonly RequestedTopic[] | undefined,
  { service, caller }: RequestContext,
) {
  const partitions = topics?.flatMap(({ name: topic, partitionIndexes }) =>
    partitionIndexes.map((partition): PartitionRef => ({ topic, partition })),
  );
  try {
    const committed = await service.committedOffsets(caller, { group, partitions }, CALL);
    const offsets = new Map(
      committed.map((each) => [`${each.topic}/${String(each.partition)}`, each.committed]),
    );
    const byTopic = new Map<string, PartitionRef[]>();
    for (const each of partitions ?? committed) {
      const known = byTopic.get(each.topic);
      if (known === undefined) byTopic.set(each.topic, [each]);
      else known.push(each);
    }
    return {
      errorCode: KAFKA_ERROR.NONE,
      topics: [...byTopic].map(([name, of]) => ({
        name,
        partitions: of.map(({ partition }) => ({
          partitionIndex: partition,
          committedOffset: offsets.get(`${name}/${String(partition)}`)?.offset ?? NONE,
          committedLeaderEpoch: NONE,
          metadata: offsets.get(`${name}/${String(partition)}`)?.note ?? '',
          errorCode: KAFKA_ERROR.NONE,
        })),
      })),
    };
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
    return { errorCode: codeOf(error, 'offsetFetch'), topics: [] };
  }
}
