import { BellwetherError } from '../../errors/bellwether-error.js';
import type { OffsetPosition } from '../../service/records/records.js';
import { LIST_OFFSETS } from '../protocol/apis.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { type RequestContext, serve } from './handler.js';

/** Longest wait for a quorum that confirms who leads. */
const TIMEOUT_MS = 5_000;
const NONE = -1;

const POSITIONS: Readonly<Record<number, OffsetPosition>> = {
  [-1]: 'latest',
  [-2]: 'earliest',
  [-3]: 'youngest',
};

/** Where partitions begin and end, and from which record on they are as young as a time. */
export const listOffsets = serve(LIST_OFFSETS, async ({ topics }, context) => ({
  topics: await Promise.all(
    topics.map(async ({ name, partitions }) => ({
      name,
      partitions: await Promise.all(
        partitions.map(async ({ partitionIndex, timestamp }) => ({
          partitionIndex,
          ...(await listed(context, name, partitionIndex, timestamp)),
        })),
      ),
    })),
  ),
}));

async function listed(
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
    // Of a batch that is compressed in a way unknown here only the time of its first record is known.
    const leastMs = typeof at === 'object' ? at.timestampMs : NONE;
    const timestamp = Math.max(found.timestampMs ?? NONE, leastMs);
    return { errorCode: KAFKA_ERROR.NONE, timestamp, offset: found.offset, leaderEpoch: found.term };
  } catch (error) {
    if (error instanceof BellwetherError) return { errorCode: codeOf(error, 'listOffsets'), ...none };
    throw error;
  }
}
