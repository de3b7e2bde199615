import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { ProduceOutcome } from '../../service/records/produce-lanes.js';
import type { ProduceRequest } from '../../service/records/records.js';
import { PRODUCE } from '../protocol/apis.js';
import { leaderHints, type LeaderHints } from './endpoints.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';
import { serve } from './handler.js';
import type { ValueOf } from '../protocol/schema.js';

/**
 * First Produce version that uses v2 record batches. The broker rejects earlier Produce versions but still
 * advertises them, because older librdkafka releases otherwise disable compression. librdkafka never sends the
 * earlier versions.
 */
const RECORD_BATCH_V2_SINCE = 3;
const NO_OFFSET = -1;
/** Value of `logAppendTimeMs` when the records keep their producer timestamps (CreateTime). */
const NO_TIMESTAMP = -1;
const NO_POSITION = { baseOffset: NO_OFFSET, logAppendTimeMs: NO_TIMESTAMP, logStartOffset: NO_OFFSET };

const ACKS: Readonly<Record<number, ProduceRequest['acks']>> = { [-1]: 'all', 0: 'none', 1: 'leader' };

type Partition = ValueOf<typeof PRODUCE.request>['topics'][number]['partitions'][number];

/**
 * Handles Produce, which appends one batch to each partition. As in Kafka, a request with acks=0 gets no response,
 * and an error closes the connection.
 */
export const produce = serve(PRODUCE, async ({ acks: code, timeoutMs, topics }, context) => {
  const acks = ACKS[code];
  const write = async (topic: string, partition: Partition): Promise<ProduceOutcome | number> => {
    if (context.version < RECORD_BATCH_V2_SINCE) return KAFKA_ERROR.UNSUPPORTED_VERSION;
    if (acks === undefined) return KAFKA_ERROR.INVALID_REQUIRED_ACKS;
    const batch = copyIfSmallSlice(partition.records ?? new Uint8Array());
    const boundedMs = Math.min(Math.max(timeoutMs, 1), LIMITS.timeoutMsMax);
    return context.connection.writes.write({ topic, partition: partition.index, acks, batch }, boundedMs);
  };
  const outcomes = await Promise.all(
    topics.map(({ name, partitions }) => Promise.all(partitions.map((partition) => write(name, partition)))),
  );
  const errors = outcomes.flat().filter((outcome) => outcome instanceof BellwetherError);
  if (acks === 'none') {
    if (errors.length > 0) context.connection.end();
    return undefined;
  }
  const hints = await leaderHints(context, errors);
  return {
    responses: topics.map(({ name, partitions }, nth) => ({
      name,
      partitions: partitions.map(({ index }, i) => ({
        index,
        ...toPartitionResponse(outcomes[nth]?.[i] ?? KAFKA_ERROR.UNKNOWN_SERVER_ERROR, hints),
        recordErrors: recordErrorsOf(outcomes[nth]?.[i]),
      })),
    })),
    throttleTimeMs: await context.connection.writes.throttleMs(),
    nodeEndpoints: hints.endpoints,
  };
});

function toPartitionResponse(outcome: ProduceOutcome | number, hints: LeaderHints) {
  if (typeof outcome === 'number') return { errorCode: outcome, ...NO_POSITION };
  if (!(outcome instanceof BellwetherError)) {
    const {
      baseOffset = NO_OFFSET,
      appendedMs: logAppendTimeMs = NO_TIMESTAMP,
      logStartOffset = NO_OFFSET,
    } = outcome;
    return { errorCode: KAFKA_ERROR.NONE, baseOffset, logAppendTimeMs, logStartOffset };
  }
  return {
    errorCode: codeOf(outcome, 'produce'),
    ...NO_POSITION,
    errorMessage: outcome.message,
    currentLeader: hints.of(outcome),
  };
}

/** Returns the indexes of the records that caused a batch to be rejected, if the error lists them. */
function recordErrorsOf(outcome: ProduceOutcome | number | undefined) {
  const named = outcome instanceof BellwetherError ? outcome.metadata['keyless_records'] : undefined;
  return named === undefined
    ? []
    : named.split(',').map((batchIndex) => ({ batchIndex: Number(batchIndex) }));
}

/**
 * Copies a batch that occupies less than half of its underlying buffer. The log caches recent batches, and without
 * the copy a small cached batch would prevent garbage collection of the whole buffer.
 */
function copyIfSmallSlice(batch: Uint8Array): Uint8Array {
  return batch.length * 2 < batch.buffer.byteLength ? Buffer.from(batch) : batch;
}
