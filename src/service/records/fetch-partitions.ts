/**
 * Implements the Kafka Fetch request. One request reads from many partitions, and its maximum wait time and size
 * limit apply to the request as a whole.
 */

import { countdown } from '../../broker/base/clock.js';
import type { Fetched, PartitionHost } from '../../broker/partition/partition-host.js';
import { asInternalError } from '../../broker/base/errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { BATCH_BYTES_MAX } from '../../base/limits.js';
import { asOffset } from '../../records/offset.js';
import type { Access } from '../call/access.js';
import { checkPartitionRef } from '../call/fields.js';
import { leaderReplica } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { bytesOf, applyThrottle } from '../call/throttle.js';
import { nameOf } from '../topics/topic-lookup.js';
import type { RecordsBroker } from './records-broker.js';

/**
 * Maximum time that a Kafka fetch waits to reserve memory for its response. After this time, the fetch returns no
 * records.
 */
const FETCH_BUDGET_WAIT_MS = 5_000;

/** Number of partitions that are read per scheduler turn. */
const TURN_PARTITIONS = 128;

/** A partition to fetch. If the topic is identified only by its ID, `topic` is empty. */
export interface FetchedPartition extends PartitionRef {
  readonly offset: number;
  /** Maximum bytes to return for this partition (`max.partition.fetch.bytes`). The first batch may exceed it. */
  readonly bytesMax: number;
  /** The client's current leader epoch, or undefined if the client did not send one. */
  readonly term?: number | undefined;
}

export interface FetchPartitionsRequest {
  readonly partitions: readonly FetchedPartition[];
  /** Minimum bytes to collect before responding (`fetch.min.bytes`). The wait is limited by `waitMs`. */
  readonly bytesMin: number;
  /**
   * Maximum bytes to return for all partitions (`fetch.max.bytes`). The first batch of the first non-empty
   * partition is returned even if it is larger.
   */
  readonly bytesMax: number;
  readonly waitMs: number;
}

/** The records or the error for one partition. Outcomes are returned in request order. */
export type FetchOutcome = Fetched | BellwetherError;

/**
 * Fetches records from the requested partitions. Returns an error for each partition that this broker does not
 * lead. If any partition has an error, the fetch responds without waiting for `bytesMin`.
 */
export async function fetchPartitions(
  broker: RecordsBroker,
  { partitions: wanted, bytesMin, bytesMax, waitMs }: FetchPartitionsRequest,
  call: Call,
): Promise<{
  readonly outcomes: FetchOutcome[];
  /** Quota throttle time: how long the client should wait before its next fetch. */
  readonly throttleMs: number;
}> {
  const { signal, access } = call;
  const timeoutMs = await applyThrottle(broker, 'read', call);
  const timeLeftMs = countdown(broker.clock, timeoutMs);
  const { state } = broker.cluster;
  const partitions = wanted.map((each) =>
    each.topic === '' ? { ...each, topic: state.topicById(each.topicId ?? '') ?? '' } : each,
  );
  const replicaAt = (partition: FetchedPartition): PartitionHost => replicaOf(broker, partition, access);
  const deadlineMs = broker.clock.monotonicMs() + Math.min(waitMs, timeoutMs);
  for (;;) {
    const leftMs = deadlineMs - broker.clock.monotonicMs();
    if (leftMs <= 0 || signal?.aborted === true || canComplete(replicaAt, partitions, bytesMin)) break;
    await waitForChange(broker, partitions, leftMs, signal);
  }
  const { fetchBudget } = call.clientState.streams;
  const responseBytesMax = Math.min(bytesMax, access.throttle.bytesMax, fetchBudget.bytesPerFetchMax);
  const wantedBytes = Math.min(
    await bytesToRead(broker, replicaAt, partitions),
    Math.max(responseBytesMax, BATCH_BYTES_MAX),
  );
  const isThrottled = access.throttle.delayMs('read') > 0;
  const lease = isThrottled
    ? undefined
    : await fetchBudget.acquire(wantedBytes, Math.min(FETCH_BUDGET_WAIT_MS, timeLeftMs()), signal);
  const outcomes: FetchOutcome[] = [];
  let readBytes = 0;
  for (const [nth, partition] of partitions.entries()) {
    if (nth % TURN_PARTITIONS === TURN_PARTITIONS - 1) await broker.tasks.turn('client', partitions);
    // If the client is over its quota or no memory could be reserved, return the partition offsets without records.
    const leftBytes = lease === undefined ? 0 : responseBytesMax - readBytes;
    const isFirst = lease !== undefined && readBytes === 0;
    const outcome = await read(replicaAt, partition, leftBytes, isFirst, timeLeftMs());
    outcomes.push(outcome);
    if (outcome instanceof BellwetherError) continue;
    const bytes = bytesOf(outcome);
    access.throttle.record('read', bytes);
    readBytes += bytes;
    broker.metrics.topics.recordFetch(partition.topic, bytes);
  }
  lease?.retain(readBytes, call.onDelivered);
  return { outcomes, throttleMs: Math.ceil(access.throttle.delayMs('read')) };
}

/**
 * Returns the local replica to fetch from.
 *
 * @throws BellwetherError if this broker cannot serve the partition to the caller.
 */
type ReplicaAt = (partition: FetchedPartition) => PartitionHost;

/** Authorizes the read, validates the client's leader epoch, and returns the local leader replica. */
function replicaOf(broker: RecordsBroker, partition: FetchedPartition, access: Access): PartitionHost {
  nameOf(broker, partition, access);
  checkPartitionRef(partition);
  access.check('read', partition.topic);
  const replica = leaderReplica(broker, partition);
  const { term } = replica.group.raft;
  if (partition.term === undefined || partition.term === term) return replica;
  const message = `the leader epoch ${String(partition.term)} in the fetch request does not match the current leader epoch ${String(term)}`;
  const metadata = { expected_term: String(partition.term), term: String(term) };
  throw new BellwetherError('FENCED_TERM', message, { metadata });
}

/**
 * Returns whether the fetch can respond immediately. It can if `bytesMin` bytes are available or any partition has
 * an error.
 */
function canComplete(
  replicaAt: ReplicaAt,
  partitions: readonly FetchedPartition[],
  bytesMin: number,
): boolean {
  let bytes = 0;
  for (const partition of partitions) {
    try {
      const { log } = replicaAt(partition);
      if (partition.offset < log.logStartOffset || partition.offset > log.logEndOffset) return true;
      bytes += Math.min(log.bytesFrom(asOffset(partition.offset)), partition.bytesMax);
    } catch {
      return true;
    }
  }
  return bytes >= bytesMin;
}

/**
 * Returns an upper bound on the number of bytes that the fetch can read. The bound includes a first batch that is
 * larger than the per-partition limit.
 */
async function bytesToRead(
  { tasks }: RecordsBroker,
  replicaAt: ReplicaAt,
  partitions: readonly FetchedPartition[],
): Promise<number> {
  let bytes = 0;
  for (const [nth, partition] of partitions.entries()) {
    if (nth % TURN_PARTITIONS === TURN_PARTITIONS - 1) await tasks.turn('client', partitions);
    try {
      const availableBytes = replicaAt(partition).log.bytesFrom(asOffset(partition.offset));
      bytes += Math.min(availableBytes, Math.max(partition.bytesMax, BATCH_BYTES_MAX));
    } catch {
      // Ignore the error here, because `read` reports it to the client.
    }
  }
  return bytes;
}

/** Resolves when any partition commits new records, when a leader may have changed, or when `waitMs` elapses. */
function waitForChange(
  broker: RecordsBroker,
  partitions: readonly FetchedPartition[],
  waitMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  return new Promise((resolve) => {
    const ends: (() => void)[] = [];
    const finish = (): void => {
      for (const end of ends.splice(0)) end();
      signal?.removeEventListener('abort', finish);
      resolve();
    };
    ends.push(broker.clock.schedule(waitMs, finish));
    signal?.addEventListener('abort', finish);
    for (const { topic, partition } of partitions) {
      const assignment = broker.cluster.state.partition(topic, partition);
      const replica = assignment && broker.replica(assignment.group);
      if (assignment === undefined || replica === undefined) continue;
      ends.push(broker.table.watch(assignment.group, finish));
      ends.push(replica.onReached(replica.log.highWatermark, finish));
    }
  });
}

async function read(
  replicaAt: ReplicaAt,
  partition: FetchedPartition,
  leftBytes: number,
  isFirst: boolean,
  timeoutMs: number,
): Promise<FetchOutcome> {
  try {
    const replica = replicaAt(partition);
    await checkOffset(replica, partition.offset, timeoutMs);
    const { highWatermark, logStartOffset } = replica.log;
    if (leftBytes <= 0 && !isFirst) return { batches: [], highWatermark, logStartOffset };
    const bytesMax = Math.max(1, Math.min(partition.bytesMax, leftBytes));
    const fetched = await replica.fetch(partition.offset, bytesMax);
    return isFirst ? fetched : { ...fetched, batches: within(fetched.batches, leftBytes) };
  } catch (error) {
    return error instanceof BellwetherError ? error : asInternalError(error);
  }
}

/**
 * Checks that a fetch offset is in range. Before returning OFFSET_OUT_OF_RANGE, confirms leadership with a quorum
 * (ReadIndex). That error makes a consumer reset its position, and the offset could exist on a newer leader.
 */
async function checkOffset(replica: PartitionHost, offset: number, timeoutMs: number): Promise<void> {
  try {
    replica.checkOffset(offset);
  } catch {
    await replica.confirmLeadership(timeoutMs);
    replica.checkOffset(offset);
  }
}

/** Returns the longest prefix of `batches` that fits in `bytesMax`. */
function within(batches: readonly Uint8Array[], bytesMax: number): readonly Uint8Array[] {
  let bytes = 0;
  const count = batches.findIndex((batch) => (bytes += batch.length) > bytesMax);
  return count === -1 ? batches : batches.slice(0, count);
}
