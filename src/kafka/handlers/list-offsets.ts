import { BellwetherError } from '../../errors/bellwether-error.js';
import type { OffsetPosition } from '../../service/records/records.js';
import { LIST_OFFSETS } from '../protocol/apis.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { type RequestContext, serve } from './handler.js';
import { mapPartitions } from './slices.js';

/**
 * Timeout for the linearizable read (ReadIndex), in which a quorum confirms that this broker is still the leader.
 */
const TIMEOUT_MS = 5_000;
const NONE = -1;

const POSITIONS: Readonly<Record<number, OffsetPosition>> = {
  [-1]: 'latest',
  [-2]: 'earliest',
  [-3]: 'youngest',
};

/**
 * Handles ListOffsets. Returns a partition's earliest offset, its latest offset, the offset of the record with the
 * largest timestamp, or the first offset at or after a given timestamp.
 */
export const listOffsets = serve(LIST_OFFSETS, async ({ topics }, context) => ({
  topics: await mapPartitions(context, topics, async ({ name }, { partitionIndex, timestamp }) => ({
    partitionIndex,
    ...(await lookUpOffset(context, name, partitionIndex, timestamp)),
  })),
}));

async function lookUpOffset(
  { service, caller, signal }: RequestContext,
  topic: string,
  partition: number,
  timestampMs: number,
) {
  const none = { timestamp: NONE, offset: NONE, leaderEpoch: NONE };
  const at = POSITIONS[timestampMs] ?? { timestampMs };
  try {
    const found = await service.listOffset(
      caller,
      { topic, partition, at },
      { timeoutMs: TIMEOUT_MS, signal },
    );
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
