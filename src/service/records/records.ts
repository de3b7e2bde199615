/** Writes records to a partition, reads them back, deletes them, and tells where it begins and ends. */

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
import { hasAppendTimes, isCompacted } from '../../cluster/topic-config.js';
import { LIMITS } from '../../broker/base/limits.js';
import type {
  Acks,
  Fetched,
  PartitionHost,
  Produced,
  ProduceOptions,
} from '../../broker/partition/partition-host.js';
import type { ProducerIdentity } from '../admission/producer-ids.js';
import { refusedBatch } from '../admission/record-checks.js';
import { checkFeatureLevel, notEnoughInSync } from '../../broker/base/errors.js';
import { checkInt, checkOffset, checkPartitionRef } from '../call/fields.js';
import { bytesOf, paced } from '../call/pace.js';
import { assignmentOf, confirmedReplica, leaderReplica } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { configOf } from '../topics/topics.js';
import { BATCH_BYTES_MAX, BATCH_RECORDS_MAX } from '../../base/limits.js';
import type { ClientState } from '../admission/client-state.js';
import type { RecordsBroker } from './records-broker.js';

/** Longest long poll. */
export const FETCH_WAIT_MS_MAX = 30_000;

/** Snappy and LZ4: the first release refuses a log with them. */
const LATER_CODECS: ReadonlySet<number> = new Set([2, 3]);

export interface ProduceRequest extends PartitionRef {
  readonly acks: Acks;
  /** One Kafka v2 record batch; the leader stamps offset and term into these bytes. */
  readonly batch: Uint8Array;
}

/**
 * Appends one record batch to a partition that this broker leads; a batch of an idempotent producer once,
 * however often it comes.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER, NOT_ENOUGH_REPLICAS,
 * UNCOMMITTED_BYTES_EXCEEDED, DISK_FULL, BROKER_WRITE_BUFFER_FULL, UNANSWERED_BYTES_EXCEEDED, OUT_OF_ORDER_SEQUENCE,
 * FENCED_PRODUCER (and as `confirmed` of reads.ts before these two), CORRUPT_RECORD_BATCH,
 * UNSUPPORTED_RECORD_BATCH, RECORD_BATCH_TOO_LARGE, REQUEST_TIMEOUT, COMMIT_TIMEOUT, LEADERSHIP_LOST.
 */
export async function produce(broker: RecordsBroker, request: ProduceRequest, call: Call): Promise<Produced> {
  const pause = paced(broker, 'write', call);
  const leftMs = typeof pause === 'number' ? pause : await pause;
  call.access.pace.moved('write', request.batch.length);
  const times = new WriteTimes(broker.clock.monotonicMs());
  const produced = await appendBatch(broker, call.clientState, request, leftMs, times);
  noteAcknowledged(broker, request, times, produced);
  return produced;
}

/** To be called as the client is answered. */
export function noteAcknowledged(
  { metrics, clock, log }: RecordsBroker,
  { topic, partition, acks, batch }: ProduceRequest,
  times: WriteTimes,
  { recordCount, isDuplicate }: Produced,
): void {
  if (isDuplicate) return;
  metrics.topics.wrote(topic, recordCount, batch.length);
  const slow = metrics.writes.acknowledged(acks, times, clock.monotonicMs());
  if (slow !== undefined) log('a slow write', { topic, partition, ...slow }, 'info');
}

/**
 * As `produce`. `appended` is called, perhaps before this returns, once the batch has its place in the log: what is
 * produced after that comes behind it.
 */
export async function appendBatch(
  broker: RecordsBroker,
  clientState: ClientState,
  request: ProduceRequest,
  timeoutMs: number,
  times: WriteTimes,
  appended?: () => void,
): Promise<Produced> {
  try {
    return await write(broker, clientState, request, { timeoutMs, times, appended });
  } catch (error) {
    if (error instanceof BellwetherError) noteRefusal(broker, request, error);
    throw error;
  }
}

/** Tells the partition of a batch that an idempotent producer will send again, and before those under way behind it. */
function noteRefusal(
  broker: RecordsBroker,
  { topic, partition, batch }: ProduceRequest,
  error: BellwetherError,
): void {
  const assignment = broker.cluster.state.partition(topic, partition);
  const isReadable = error.reason !== 'CORRUPT_RECORD_BATCH' && batch.length >= BATCH_HEADER_BYTES;
  if (assignment === undefined || !isReadable) return;
  const header = readBatchHeader(batch);
  if (header.magic !== BATCH_MAGIC || header.producerId < 0) return;
  broker.replica(assignment.group)?.log.producers.refused(header);
}

async function write(
  broker: RecordsBroker,
  { streams, heldWrites, recordChecks }: ClientState,
  request: ProduceRequest,
  { timeoutMs, times, appended }: Omit<ProduceOptions, 'acks'>,
): Promise<Produced> {
  const deadlineMs = broker.clock.monotonicMs() + timeoutMs;
  times.admittedMs = deadlineMs - timeoutMs;
  checkPartitionRef(request);
  broker.checkServing();
  broker.disk.checkRoom(broker.id);
  const assignment = assignmentOf(broker, request);
  const config = configOf(broker, request.topic);
  const verdict = validateRecordBatch(request.batch, {
    batchBytesMax: Math.min(BATCH_BYTES_MAX, config.max_message_bytes),
    recordsMax: BATCH_RECORDS_MAX,
    needsKeys: isCompacted(config),
  });
  if (!verdict.ok) throw refusedBatch(verdict);
  const { header } = verdict;
  if (LATER_CODECS.has(header.compression)) {
    checkFeatureLevel(broker.cluster.state.featureLevel, 2, 'to take records compressed with snappy or LZ4');
  }
  return streams.whileHeld(request.batch.length, async () => {
    const held = heldWrites.hold(assignment.group, request.batch.length, timeoutMs);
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
    // As in Kafka, retention and the search by time go by the header: so what it says of the youngest record is made true.
    else if (maxTimestampMs !== header.maxTimestampMs) stampMaxTimestamp(request.batch, maxTimestampMs);
    const { acks } = request;
    const leftMs = deadlineMs - broker.clock.monotonicMs();
    const options = { acks, timeoutMs: leftMs, times, appended };
    const produced = await partition.produce(request.batch, header, options);
    if (acks !== 'none') broker.leadership.acknowledged(partition.group.id, produced.term);
    return appendedMs === undefined || produced.isDuplicate ? produced : { ...produced, appendedMs };
  });
}

/** Names a producer that may send its batches again. @throws BellwetherError NO_LEADER, COMMIT_TIMEOUT. */
export function initProducer(
  _broker: RecordsBroker,
  _request: unknown,
  { clientState, timeoutMs }: Call,
): Promise<ProducerIdentity> {
  return clientState.producerIds.take(timeoutMs);
}

/**
 * A produce with acks all is refused before it is appended while fewer replicas are in sync than the topic
 * asks for, as in Kafka. Of a partition with fewer replicas it asks for all of them.
 */
function checkInSync(broker: RecordsBroker, { assignment, group }: PartitionHost, asked: number): void {
  if (asked <= 1) return;
  const inSync = broker.table.leaderOf(group.id)?.inSyncReplicas.length ?? 0;
  const needed = Math.min(asked, group.raft.voters.length);
  if (inSync < needed) throw notEnoughInSync(assignment, inSync, needed);
}

export interface FetchRequest extends PartitionRef {
  readonly offset: number;
  /** 1 MiB where it is left out; the first batch comes however large it is. */
  readonly bytesMax?: number | undefined;
  /** How long to wait for a record where there is none yet. */
  readonly waitMs: number;
  readonly allowFollower: boolean;
}

/** What was read, and of which topic. */
export interface FetchedFromTopic extends Fetched {
  readonly topicId: string;
}

/**
 * Reads committed record batches. A replica that does not lead serves what it knows to be committed when
 * the caller allows it, or when no leader is known: committed records never change.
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
  const leftMs = await paced(broker, 'read', call);
  const { pace } = call.access;
  const assignment = assignmentOf(broker, request);
  const partition = broker.replica(assignment.group);
  const leader = broker.table.leaderOf(assignment.group);
  const elsewhereLed = leader !== undefined && leader.leader !== broker.id;
  if (partition === undefined || (elsewhereLed && !request.allowFollower)) {
    throw broker.elsewhere(assignment.group, assignment);
  }
  const topicId = broker.cluster.state.topicId(request.topic) ?? '';
  await partition.poll(offset, Math.min(waitMs, leftMs), call.signal);
  const { fetchRoom } = call.clientState.streams;
  const atOnce = Math.min(bytesMax, pace.bytesMax, fetchRoom.shareBytes);
  const wantedBytes = Math.min(partition.log.bytesFrom(asOffset(offset)), Math.max(atOnce, BATCH_BYTES_MAX));
  const lease = await fetchRoom.enter(wantedBytes, deadlineMs - broker.clock.monotonicMs(), call.signal);
  if (lease === undefined) throw noRoomToFetch(broker);
  const fetched = await partition.fetch(offset, atOnce).catch((error: unknown) => {
    lease.holds(0);
    throw error;
  });
  const bytes = bytesOf(fetched);
  // The listener may unpack what is compressed.
  const mayGrow = fetched.batches.some((batch) => readBatchHeader(batch).compression !== 0);
  lease.holds(mayGrow ? LIMITS.fetchBytesMax : bytes, call.onDelivered);
  broker.metrics.topics.read(request.topic, bytes);
  pace.moved('read', bytes);
  return { ...fetched, topicId };
}

function noRoomToFetch({ id }: RecordsBroker): BellwetherError {
  const text = `the deadline passed while the answers to other fetches took all room at broker ${id}: fetch again`;
  return new BellwetherError('REQUEST_TIMEOUT', text, { metadata: { broker: id } });
}

/** Which offset of a partition is wanted: the log start offset, the high watermark, that of the youngest record or of a time. */
export type OffsetPosition = 'earliest' | 'latest' | 'youngest' | { readonly timestampMs: number };

export interface ListOffsetRequest extends PartitionRef {
  readonly at: OffsetPosition;
}

export interface ListedOffset {
  readonly offset: Offset;
  /** Term of the leader that answers. */
  readonly term: number;
  /** Of the record found by its time; undefined when there is none as young, or none was asked for. */
  readonly timestampMs?: number | undefined;
}

/**
 * Tells where a partition that this broker leads can be read from. All but the earliest offset is linearizable.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER, NOT_ENOUGH_REPLICAS,
 * TOO_MANY_READS, REQUEST_TIMEOUT.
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
  const timestampMs = typeof at === 'object' ? at.timestampMs : replica.log.youngestMs;
  const isTimed = at !== 'latest' && timestampMs >= 0;
  const found = isTimed ? await replica.firstAtTime(timestampMs, broker.decompress) : undefined;
  return { offset: found?.offset ?? replica.log.highWatermark, term, timestampMs: found?.timestampMs };
}

export interface DeleteRecordsRequest extends PartitionRef {
  /** Records below are deleted; all that are committed where it is left out. */
  readonly before?: number | undefined;
}

/**
 * Deletes the oldest records of a partition that this broker leads, on all replicas; returns the log start offset.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER, OFFSET_OUT_OF_RANGE, or as a produce with
 * acks all.
 */
export async function deleteRecords(
  broker: RecordsBroker,
  request: DeleteRecordsRequest,
  { timeoutMs }: Call,
): Promise<Offset> {
  const { before } = request;
  checkPartitionRef(request);
  checkOffset('before_offset', before);
  return leaderReplica(broker, request).deleteRecords(
    before === undefined ? 'all' : asOffset(before),
    timeoutMs,
  );
}
