/** Reads many partitions at once, as Kafka's Fetch does: one wait, and one bound, for all of them together. */

import type { Fetched, PartitionHost } from '../../broker/partition/partition-host.js';
import { asDefect } from '../../broker/base/errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { BATCH_BYTES_MAX } from '../../base/limits.js';
import { asOffset } from '../../records/offset.js';
import type { Access } from '../call/access.js';
import { checkPartitionRef } from '../call/fields.js';
import { leaderReplica } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { bytesOf, paced } from '../call/pace.js';
import { nameOf } from '../topics/topic-lookup.js';
import type { RecordsBroker } from './records-broker.js';

/** How long a fetch of Kafka's protocol waits for room before it is answered without records. */
const FETCH_ROOM_WAIT_MS = 5_000;

/** The topic may be named by its identity alone; its name is empty then. */
export interface FetchedPartition extends PartitionRef {
  readonly offset: number;
  /** Of this partition; a first batch may be larger. */
  readonly bytesMax: number;
  /** Term in which the reader takes this broker for the leader; undefined where it does not say. */
  readonly term?: number | undefined;
}

export interface FetchPartitionsRequest {
  readonly partitions: readonly FetchedPartition[];
  /** What must be there before the answer, unless `waitMs` are over. */
  readonly bytesMin: number;
  /** Of all together; the first batch of the first partition with records comes whatever its size. */
  readonly bytesMax: number;
  readonly waitMs: number;
}

/** In the order of the request. */
export type FetchOutcome = Fetched | BellwetherError;

/** The leaders among them answer; each other partition has its error, which ends the wait. */
export async function fetchPartitions(
  broker: RecordsBroker,
  { partitions: wanted, bytesMin, bytesMax, waitMs }: FetchPartitionsRequest,
  call: Call,
): Promise<{
  readonly outcomes: FetchOutcome[];
  /** How long the reader should pause, by its quota. */
  readonly throttleMs: number;
}> {
  const { signal, access } = call;
  const timeoutMs = await paced(broker, 'read', call);
  const { state } = broker.cluster;
  const partitions = wanted.map((each) =>
    each.topic === '' ? { ...each, topic: state.topicById(each.topicId ?? '') ?? '' } : each,
  );
  const replicaAt = (partition: FetchedPartition): PartitionHost => replicaOf(broker, partition, access);
  const deadlineMs = broker.clock.monotonicMs() + Math.min(waitMs, timeoutMs);
  for (;;) {
    const leftMs = deadlineMs - broker.clock.monotonicMs();
    if (leftMs <= 0 || signal?.aborted === true || isEnough(replicaAt, partitions, bytesMin)) break;
    await somethingNew(broker, partitions, leftMs, signal);
  }
  const { fetchRoom } = call.clientState.streams;
  const atOnce = Math.min(bytesMax, access.pace.bytesMax, fetchRoom.shareBytes);
  const wantedBytes = Math.min(bytesToRead(replicaAt, partitions), Math.max(atOnce, BATCH_BYTES_MAX));
  const isOwing = access.pace.delayMs('read') > 0;
  const lease = isOwing ? undefined : await fetchRoom.enter(wantedBytes, FETCH_ROOM_WAIT_MS, signal);
  const outcomes: FetchOutcome[] = [];
  let readBytes = 0;
  for (const partition of partitions) {
    // A reader that is beyond its quota, or found no room, is told where the partitions stand, and gets no records.
    const leftBytes = lease === undefined ? 0 : atOnce - readBytes;
    const isFirst = lease !== undefined && readBytes === 0;
    const outcome = await read(replicaAt, partition, leftBytes, isFirst, timeoutMs);
    outcomes.push(outcome);
    if (outcome instanceof BellwetherError) continue;
    const bytes = bytesOf(outcome);
    access.pace.moved('read', bytes);
    readBytes += bytes;
    broker.metrics.topics.read(partition.topic, bytes);
  }
  lease?.holds(readBytes, call.onDelivered);
  return { outcomes, throttleMs: Math.ceil(access.pace.delayMs('read')) };
}

/** @throws BellwetherError where this broker has none to read */
type ReplicaAt = (partition: FetchedPartition) => PartitionHost;

/** The replica to read, where this broker leads it in the term that the reader knows. */
function replicaOf(broker: RecordsBroker, partition: FetchedPartition, access: Access): PartitionHost {
  nameOf(broker, partition, access);
  checkPartitionRef(partition);
  access.check('read', partition.topic);
  const replica = leaderReplica(broker, partition);
  const { term } = replica.group.raft;
  if (partition.term === undefined || partition.term === term) return replica;
  const message = `the reader takes this broker for the leader of term ${String(partition.term)}, and it is term ${String(term)}`;
  const metadata = { expected_term: String(partition.term), term: String(term) };
  throw new BellwetherError('FENCED_TERM', message, { metadata });
}

/** True when nothing is gained by a wait: there are bytes enough, or an error that the reader should hear of. */
function isEnough(replicaAt: ReplicaAt, partitions: readonly FetchedPartition[], bytesMin: number): boolean {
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

/** What the partitions have for the reader at most; a first batch may be larger than it allows. */
function bytesToRead(replicaAt: ReplicaAt, partitions: readonly FetchedPartition[]): number {
  let bytes = 0;
  for (const partition of partitions) {
    try {
      const there = replicaAt(partition).log.bytesFrom(asOffset(partition.offset));
      bytes += Math.min(there, Math.max(partition.bytesMax, BATCH_BYTES_MAX));
    } catch {
      // `read` tells the reader why there is nothing.
    }
  }
  return bytes;
}

/** Resolves when any of the partitions has more committed records, or may have another leader; at the latest after `waitMs`. */
function somethingNew(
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
    return error instanceof BellwetherError ? error : asDefect(error);
  }
}

/**
 * An offset out of range has a reader begin anew elsewhere. So a leader that was deposed, and does not know it, must not say so of
 * what its successor has.
 */
async function checkOffset(replica: PartitionHost, offset: number, timeoutMs: number): Promise<void> {
  try {
    replica.checkOffset(offset);
  } catch {
    await replica.confirmLeadership(timeoutMs);
    replica.checkOffset(offset);
  }
}

/** The first batches, as far as they fit. */
function within(batches: readonly Uint8Array[], bytesMax: number): readonly Uint8Array[] {
  let bytes = 0;
  const count = batches.findIndex((batch) => (bytes += batch.length) > bytesMax);
  return count === -1 ? batches : batches.slice(0, count);
}
