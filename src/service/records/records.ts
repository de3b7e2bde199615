/** Partition operations: produce, fetch, list offsets and delete records. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  hasLogAppendTime,
  readBatchHeader,
} from '../../records/batch-header.js';
import { stampAppendTime, stampMaxTimestamp } from '../../records/batch-encode.js';
import { validateRecordBatch } from '../../records/batch-validate.js';
import { asOffset, type Offset } from '../../records/offset.js';
import { WriteTimes } from '../../metrics/write-phases.js';
import {
  deletesOldRecords,
  hasAppendTimes,
  isCompacted,
  timestampRange,
} from '../../cluster/topic-config.js';
import { LIMITS } from '../../broker/base/limits.js';
import type { Acks, Fetched, PartitionHost, Produced } from '../../broker/partition/partition-host.js';
import type { Reservation } from '../admission/produce-queue.js';
import type { ProducerIdentity } from '../admission/producer-ids.js';
import { invalidBatchError } from '../admission/record-checks.js';
import { notEnoughInSync } from '../../broker/base/errors.js';
import { checkInt, checkOffset, checkPartitionRef, internalTopicError, invalid } from '../call/fields.js';
import { applyThrottle } from '../call/throttle.js';
import { assignmentOf, confirmedReplica, type LeaderRef, leaderReplica } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { configOf } from '../topics/topics.js';
import { isInternalTopic } from '../../base/internal-topics.js';
import { BATCH_BYTES_MAX, BATCH_RECORDS_MAX } from '../../base/limits.js';
import type { ClientState } from '../admission/client-state.js';
import { decompressFetched, type DecompressionPolicy } from './decompress-batches.js';
import {
  bytesAvailable,
  bytesToReserve,
  readableReplica,
  recordRead,
  responseBytesMax,
} from './partition-reads.js';
import { type EpochEnd, readEpochEnd } from '../../broker/partition/read-batches.js';
import type { RecordsBroker } from './records-broker.js';

/** Maximum wait time of a long-polling fetch. */
export const FETCH_WAIT_MS_MAX = 30_000;

/**
 * Compression codecs that require feature level 2: snappy and LZ4. The first release cannot load a log that
 * contains batches with these codecs.
 */
const SNAPPY_AND_LZ4: ReadonlySet<number> = new Set([2, 3]);

export interface ProduceRequest extends PartitionRef {
  readonly acks: Acks;
  /** One Kafka v2 record batch. The leader writes the base offset and leader epoch into this buffer. */
  readonly batch: Uint8Array;
}

/**
 * Appends one record batch to a partition that this broker leads. A retried batch from an idempotent producer is
 * appended only once.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER, NOT_ENOUGH_REPLICAS,
 * UNCOMMITTED_BYTES_EXCEEDED, DISK_FULL, BROKER_WRITE_BUFFER_FULL, UNANSWERED_BYTES_EXCEEDED, CORRUPT_RECORD_BATCH,
 * UNSUPPORTED_RECORD_BATCH, RECORD_BATCH_TOO_LARGE, REQUEST_TIMEOUT, COMMIT_TIMEOUT, LEADERSHIP_LOST.
 * @throws BellwetherError OUT_OF_ORDER_SEQUENCE, FENCED_PRODUCER. The broker confirms its leadership (ReadIndex)
 * before throwing either error. That check can fail with any error of `confirmed` in reads.ts.
 */
export async function produce(broker: RecordsBroker, request: ProduceRequest, call: Call): Promise<Produced> {
  const pause = applyThrottle(broker, 'write', call);
  const leftMs = typeof pause === 'number' ? pause : await pause;
  call.access.throttle.record('write', request.batch.length);
  const nowMs = broker.clock.monotonicMs();
  const times = new WriteTimes(nowMs);
  const reservation = reserveBatch(broker, call.clientState, call.caller.address, request, nowMs + leftMs);
  if (reservation instanceof BellwetherError) throw reservation;
  const produced = await appendBatch(broker, call.clientState, request, { reservation, times });
  recordAcknowledgement(broker, request, times, produced);
  return produced;
}

/**
 * Updates the metrics for an acknowledged write, and logs the write if it was slow. Call this function when the
 * response is sent.
 */
export function recordAcknowledgement(
  { metrics, clock, log }: RecordsBroker,
  { topic, partition, acks, batch }: ProduceRequest,
  times: WriteTimes,
  { recordCount, isDuplicate }: Produced,
): void {
  if (isDuplicate) return;
  metrics.topics.recordProduce(topic, recordCount, batch.length);
  const slow = metrics.writes.acknowledged(acks, times, clock.monotonicMs());
  if (slow !== undefined) log('slow write', { topic, partition, ...slow }, 'info');
}

/** Reserves memory for a batch, or returns the error to respond with. Pass the reservation to `appendBatch`. */
export function reserveBatch(
  broker: RecordsBroker,
  { streams }: ClientState,
  address: string,
  request: ProduceRequest,
  deadlineMs: number,
): Reservation | BellwetherError {
  if (isInternalTopic(request.topic)) return internalTopicError(request.topic, 'produce');
  const reservation = streams.produceQueue.reserve(address, request, deadlineMs);
  if (reservation instanceof BellwetherError) recordRejection(broker, request, reservation);
  return reservation;
}

export interface AppendOptions {
  readonly reservation: Reservation;
  readonly times: WriteTimes;
  /**
   * Called once the batch has a position in the log, so batches produced later are ordered after this batch. The
   * callback may run synchronously.
   */
  readonly appended?: () => void;
  /** Called when the batch begins to wait for its partition to commit earlier batches. */
  readonly parked?: () => void;
}

/** Waits for admission and appends a batch like `produce`, but without quota throttling or acknowledgement metrics. */
export function appendBatch(
  broker: RecordsBroker,
  clientState: ClientState,
  request: ProduceRequest,
  options: AppendOptions,
): Promise<Produced> {
  return new Promise((resolve, reject) => {
    clientState.streams.produceQueue.admit(options.reservation, {
      start: (rejection) =>
        void writeWithRetries(broker, clientState, request, options, rejection).then(resolve, reject),
      parked: options.parked,
    });
  });
}

/**
 * Retries a write while the partition is over Raft's limit of uncommitted bytes. Admission normally prevents that,
 * but does not count other entries, such as offset commits.
 *
 * @param rejection The error to fail with if the batch was not admitted.
 */
async function writeWithRetries(
  broker: RecordsBroker,
  clientState: ClientState,
  request: ProduceRequest,
  options: AppendOptions,
  rejection: BellwetherError | undefined,
): Promise<Produced> {
  const { reservation } = options;
  try {
    if (rejection !== undefined) throw rejectUnadmitted(broker, request, rejection);
    for (;;) {
      try {
        return await write(broker, clientState, request, options);
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        recordRejection(broker, request, error);
        const isPartitionFull = error.reason === 'UNCOMMITTED_BYTES_EXCEEDED';
        if (!isPartitionFull || !(await waitForCommit(broker, request, reservation.deadlineMs))) throw error;
      }
    }
  } finally {
    clientState.streams.produceQueue.finish(reservation);
  }
}

/** Returns `rejection`, or throws a more useful error if the request is invalid or belongs to another broker. */
function rejectUnadmitted(
  broker: RecordsBroker,
  request: ProduceRequest,
  rejection: BellwetherError,
): BellwetherError {
  recordRejection(broker, request, rejection);
  checkPartitionRef(request);
  leaderReplica(broker, request);
  return rejection;
}

/** Waits until the partition commits more records. Returns false if the deadline passes first. */
async function waitForCommit(
  broker: RecordsBroker,
  { topic, partition }: ProduceRequest,
  deadlineMs: number,
): Promise<boolean> {
  const assignment = broker.cluster.state.partition(topic, partition);
  const replica = assignment && broker.replica(assignment.group);
  const leftMs = deadlineMs - broker.clock.monotonicMs();
  return replica !== undefined && leftMs > 0 && (await replica.advanced(leftMs));
}

/**
 * Records in the producer state that a batch from an idempotent producer was rejected. The producer's later
 * in-flight batches are then refused until the rejected batch is retried.
 */
function recordRejection(
  broker: RecordsBroker,
  { topic, partition, batch }: ProduceRequest,
  error: BellwetherError,
): void {
  const assignment = broker.cluster.state.partition(topic, partition);
  const isReadable = error.reason !== 'CORRUPT_RECORD_BATCH' && batch.length >= BATCH_HEADER_BYTES;
  if (assignment === undefined || !isReadable) return;
  const header = readBatchHeader(batch);
  if (header.magic !== BATCH_MAGIC || header.producerId < 0) return;
  broker.replica(assignment.group)?.log.producers.rejected(header);
}

async function write(
  broker: RecordsBroker,
  { streams, heldWrites, recordChecks }: ClientState,
  request: ProduceRequest,
  { reservation, times, appended }: AppendOptions,
): Promise<Produced> {
  const { deadlineMs } = reservation;
  times.admittedMs = broker.clock.monotonicMs();
  checkPartitionRef(request);
  broker.checkServing();
  broker.disk.checkWriteCapacity(broker.id);
  const assignment = assignmentOf(broker, request);
  const config = configOf(broker, request.topic);
  const verdict = validateRecordBatch(request.batch, {
    batchBytesMax: Math.min(BATCH_BYTES_MAX, config.max_message_bytes),
    recordsMax: BATCH_RECORDS_MAX,
    needsKeys: isCompacted(config),
    timestamps: timestampRange(config, broker.clock),
  });
  if (!verdict.ok) throw invalidBatchError(verdict);
  const { header } = verdict;
  if (SNAPPY_AND_LZ4.has(header.compression)) {
    broker.metadataBarrier.checkFeature('snappyAndLz4', 'to produce records compressed with snappy or LZ4');
  }
  const held = heldWrites.hold(assignment.group, deadlineMs - times.admittedMs);
  if (held !== undefined) {
    await held;
    times.admittedMs = broker.clock.monotonicMs();
    broker.checkServing();
  }
  let partition = leaderReplica(broker, request);
  let { maxTimestampMs } = verdict;
  const checked = recordChecks.check(assignment.group, request.batch, verdict, deadlineMs);
  if (checked !== undefined) {
    maxTimestampMs = await checked;
    broker.checkServing();
    partition = leaderReplica(broker, request);
  }
  if (request.acks === 'all') checkInSync(broker, partition, config.min_insync_replicas);
  const appendedMs =
    hasAppendTimes(config) || hasLogAppendTime(header) ? Math.floor(broker.clock.wallMs()) : undefined;
  if (appendedMs !== undefined) stampAppendTime(request.batch, appendedMs);
  // Correct the maximum timestamp in the batch header to match the records. As in Kafka, retention and timestamp
  // lookups rely on that field.
  else if (maxTimestampMs !== header.maxTimestampMs) stampMaxTimestamp(request.batch, maxTimestampMs);
  const { acks } = request;
  const leftMs = deadlineMs - broker.clock.monotonicMs();
  const { group } = partition;
  const onAppended = (): void => {
    streams.produceQueue.appended(reservation, group);
    appended?.();
  };
  const options = { acks, timeoutMs: leftMs, times, appended: onAppended };
  const produced = await partition.produce(request.batch, header, options);
  if (acks !== 'none') broker.leadership.acknowledged(partition.group.id, produced.term);
  const result = { logStartOffset: partition.log.logStartOffset, ...produced };
  return appendedMs === undefined || produced.isDuplicate ? result : { ...result, appendedMs };
}

/**
 * Allocates a producer ID and epoch for an idempotent producer.
 *
 * @throws BellwetherError NO_LEADER, COMMIT_TIMEOUT.
 */
export function initProducer(
  _broker: RecordsBroker,
  _request: unknown,
  { clientState, timeoutMs }: Call,
): Promise<ProducerIdentity> {
  return clientState.producerIds.allocate(timeoutMs);
}

/**
 * Rejects a write with acks=all if the ISR is smaller than `min_insync_replicas`. As in Kafka, the check runs
 * before the append. If the partition has fewer voters than `min_insync_replicas`, every voter must be in sync.
 */
function checkInSync(broker: RecordsBroker, { assignment, group }: PartitionHost, minInSync: number): void {
  if (minInSync <= 1) return;
  const inSync = broker.table.leaderOf(group.id)?.inSyncReplicas.length ?? 0;
  const needed = Math.min(minInSync, group.raft.voters.length);
  if (inSync < needed) throw notEnoughInSync(assignment, inSync, needed);
}

export interface FetchRequest extends PartitionRef {
  readonly offset: number;
  /** Maximum bytes to return. Defaults to 1 MiB. The first batch is returned even if it is larger. */
  readonly bytesMax?: number | undefined;
  /** Maximum time to wait if no record is available at `offset`. */
  readonly waitMs: number;
  readonly allowFollower: boolean;
  /** Selects batches to decompress. By default, batches are returned as stored. */
  readonly decompression?: DecompressionPolicy;
}

/** A fetch result and the ID of the topic that it was read from. */
export interface FetchedFromTopic extends Fetched {
  readonly topicId: string;
}

/**
 * Reads committed record batches. A follower can serve the fetch if the caller allows follower reads or no leader
 * is known. A follower returns only records that it knows are committed, which is safe because committed records
 * never change.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER, OFFSET_OUT_OF_RANGE, REQUEST_TIMEOUT.
 */
export async function fetch(
  broker: RecordsBroker,
  request: FetchRequest,
  call: Call,
): Promise<FetchedFromTopic> {
  const { offset, bytesMax = LIMITS.fetchBytesDefault, waitMs } = request;
  checkPartitionRef(request);
  checkOffset('offset', offset);
  checkInt('max_bytes', bytesMax, 1, LIMITS.fetchBytesMax);
  checkInt('max_wait_ms', waitMs, 0, FETCH_WAIT_MS_MAX);
  const deadlineMs = broker.clock.monotonicMs() + call.timeoutMs;
  const leftMs = await applyThrottle(broker, 'read', call);
  const partition = readableReplica(broker, assignmentOf(broker, request), request.allowFollower);
  const topicId = broker.cluster.state.topicId(request.topic) ?? '';
  await partition.poll(offset, Math.min(waitMs, leftMs), call.signal);
  const { fetchBudget } = call.clientState.streams;
  const limitBytes = responseBytesMax(call, bytesMax);
  const wantedBytes = bytesToReserve(bytesAvailable(partition, offset), limitBytes);
  const lease = await fetchBudget.acquire(wantedBytes, deadlineMs - broker.clock.monotonicMs(), call.signal);
  if (lease === undefined) throw fetchBudgetTimeout(broker);
  const fetched = await partition.fetch(offset, limitBytes).catch((error: unknown) => {
    lease.retain(0);
    throw error;
  });
  const bytes = recordRead(broker, call.access, request.topic, fetched);
  // If any batch is compressed, reserve memory for the maximum response size, because the listener may decompress
  // the batch.
  const mayGrow = fetched.batches.some((batch) => readBatchHeader(batch).compression !== 0);
  lease.retain(mayGrow ? LIMITS.fetchBytesMax : bytes, call.onDelivered);
  return { ...(await decompressFetched(broker, fetched, request)), topicId };
}

function fetchBudgetTimeout({ id }: RecordsBroker): BellwetherError {
  const text = `the fetch timed out waiting for memory: other fetch responses are using the entire fetch memory budget of broker ${id}; retry the fetch`;
  return new BellwetherError('REQUEST_TIMEOUT', text, { metadata: { broker: id } });
}

/**
 * The offset to look up: the log start offset ('earliest'), the high watermark ('latest'), the record with the
 * highest timestamp ('youngest'), or the first record at or after a timestamp.
 */
export type OffsetPosition = 'earliest' | 'latest' | 'youngest' | { readonly timestampMs: number };

export interface ListOffsetRequest extends LeaderRef {
  readonly at: OffsetPosition;
}

export interface ListedOffset {
  readonly offset: Offset;
  /** Current Raft term (leader epoch) of the responding leader. */
  readonly term: number;
  /** Timestamp of the matching record. Undefined if no record matched or the lookup was not by timestamp. */
  readonly timestampMs?: number | undefined;
}

/**
 * Looks up an offset in a partition that this broker leads. Every lookup except 'earliest' is linearizable.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER, NOT_ENOUGH_REPLICAS, TOO_MANY_READS,
 * REQUEST_TIMEOUT.
 */
export async function listOffset(
  broker: RecordsBroker,
  request: ListOffsetRequest,
  { timeoutMs }: Call,
): Promise<ListedOffset> {
  const { at } = request;
  checkPartitionRef(request);
  if (typeof at === 'object') checkOffset('timestamp_ms', at.timestampMs);
  if (at === 'earliest') {
    const replica = leaderReplica(broker, request);
    return { offset: replica.log.logStartOffset, term: replica.group.raft.term };
  }
  const replica = await confirmedReplica(broker, request, timeoutMs);
  const { term } = replica.group.raft;
  const timestampMs = typeof at === 'object' ? at.timestampMs : replica.log.largestTimestampMs;
  const isTimed = at !== 'latest' && timestampMs >= 0;
  const found = isTimed ? await replica.firstAtTime(timestampMs, broker.decompress) : undefined;
  return { offset: found?.offset ?? replica.log.highWatermark, term, timestampMs: found?.timestampMs };
}

export interface EpochEndRequest extends LeaderRef {
  readonly epoch: number;
}

/**
 * Looks up the end of a leader epoch with a linearizable read. Returns undefined for an epoch that has not begun.
 *
 * @throws BellwetherError Any error of `listOffset`.
 */
export async function endOfEpoch(
  broker: RecordsBroker,
  request: EpochEndRequest,
  { timeoutMs }: Call,
): Promise<EpochEnd | undefined> {
  checkPartitionRef(request);
  const replica = await confirmedReplica(broker, request, timeoutMs);
  const isKnown = request.epoch >= 0 && request.epoch <= replica.group.raft.term;
  return isKnown ? readEpochEnd(replica.group, replica.log, request.epoch) : undefined;
}

export interface DeleteRecordsRequest extends PartitionRef {
  /** Records below this offset are deleted. Defaults to the high watermark, which deletes all committed records. */
  readonly before?: number | undefined;
  /** Whether to reject the request unless the topic's cleanup policy includes `delete`, as Kafka does. */
  readonly needsDeletePolicy?: boolean | undefined;
}

/**
 * Deletes the oldest records of a partition from all replicas, and returns the new log start offset. This broker
 * must be the partition leader.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER, OFFSET_OUT_OF_RANGE, or any error of a
 * produce request with acks=all.
 */
export async function deleteRecords(
  broker: RecordsBroker,
  request: DeleteRecordsRequest,
  { timeoutMs }: Call,
): Promise<Offset> {
  const { before } = request;
  checkPartitionRef(request);
  checkOffset('before_offset', before);
  if (request.needsDeletePolicy === true && !deletesOldRecords(configOf(broker, request.topic)))
    throw invalid('cleanup_policy', 'must include delete to delete records');
  return leaderReplica(broker, request).deleteRecords(
    before === undefined ? 'all' : asOffset(before),
    timeoutMs,
  );
}
