import { BellwetherError } from '../../errors/bellwether-error.js';
import type { LeaderRef } from '../../service/call/leader-replica.js';
import type { OffsetPosition } from '../../service/records/records.js';
import { LIST_OFFSETS, OFFSET_FOR_LEADER_EPOCH } from '../protocol/apis.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { type RequestContext, serve } from './handler.js';
import { mapInSlices, mapPartitions } from './slices.js';

/**
 * Timeout for the linearizable read (ReadIndex), in which a quorum confirms that this broker is still the leader.
 */
const TIMEOUT_MS = 5_000;
const NONE = -1;
const LATEST = -1;

const POSITIONS: Readonly<Record<number, OffsetPosition>> = {
  [LATEST]: 'latest',
  [-2]: 'earliest',
  [-3]: 'youngest',
};

/**
 * Handles ListOffsets. Returns a partition's earliest offset, its latest offset, the offset of the record with the
 * largest timestamp, or the first offset at or after a given timestamp.
 */
export const listOffsets = serve(LIST_OFFSETS, async ({ topics }, context) => ({
  topics: await mapPartitions(context, topics, async ({ name: topic }, wanted) => {
    const { partitionIndex, timestamp, currentLeaderEpoch } = wanted;
    const term = context.version < 4 ? undefined : termOf(currentLeaderEpoch);
    const ref = { topic, partition: partitionIndex, term };
    return { partitionIndex, ...(await lookUpOffset(context, ref, timestamp)) };
  }),
}));

function termOf(currentLeaderEpoch: number): number | undefined {
  return currentLeaderEpoch === NONE ? undefined : currentLeaderEpoch;
}

async function lookUpOffset(
  { service, caller, signal }: RequestContext,
  ref: LeaderRef,
  timestampMs: number,
) {
  const none = { timestamp: NONE, offset: NONE, leaderEpoch: NONE };
  const at = POSITIONS[timestampMs] ?? { timestampMs };
  try {
    const found = await service.listOffset(caller, { ...ref, at }, { timeoutMs: TIMEOUT_MS, signal });
    const isTimed = typeof at === 'object' || at === 'youngest';
    if (isTimed && found.timestampMs === undefined) return { errorCode: KAFKA_ERROR.NONE, ...none };
    // If a batch uses an unsupported compression codec, only the batch's first timestamp is known. Never report a
    // timestamp earlier than the requested timestamp.
    const minTimestampMs = typeof at === 'object' ? at.timestampMs : NONE;
    const timestamp = Math.max(found.timestampMs ?? NONE, minTimestampMs);
    return { errorCode: KAFKA_ERROR.NONE, timestamp, offset: found.offset, leaderEpoch: found.term };
  } catch (error) {
    if (error instanceof BellwetherError) return { errorCode: codeOf(error, 'listOffsets'), ...none };
    throw error;
  }
}

/**
 * Handles OffsetForLeaderEpoch, with which a consumer checks after a leader change that the log was not truncated
 * below its position (KIP-320).
 */
export const offsetForLeaderEpoch = serve(OFFSET_FOR_LEADER_EPOCH, async (request, context) => {
  const named = await mapInSlices(context, request.topics, ({ topic, partitions }) => ({
    name: topic,
    partitions,
  }));
  const found = await mapPartitions(context, named, async ({ name }, { partition, ...epochs }) => ({
    partition,
    ...(await endOfEpoch(context, name, partition, epochs)),
  }));
  return {
    topics: await mapInSlices(context, found, ({ name, partitions }) => ({ topic: name, partitions })),
  };
});

async function endOfEpoch(
  { service, caller, signal }: RequestContext,
  topic: string,
  partition: number,
  { currentLeaderEpoch, leaderEpoch }: { readonly currentLeaderEpoch: number; readonly leaderEpoch: number },
) {
  const request = { topic, partition, term: termOf(currentLeaderEpoch), epoch: leaderEpoch };
  try {
    const found = await service.endOfEpoch(caller, request, { timeoutMs: TIMEOUT_MS, signal });
    return {
      errorCode: KAFKA_ERROR.NONE,
      leaderEpoch: found?.epoch ?? NONE,
      endOffset: found?.endOffset ?? NONE,
    };
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
    return { errorCode: codeOf(error, 'listOffsets'), leaderEpoch: NONE, endOffset: NONE };
  }
}
