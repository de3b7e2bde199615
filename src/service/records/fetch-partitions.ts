/**
 * Implements the Kafka Fetch request. One request reads from many partitions, and its maximum wait time and size
 * limit apply to the request as a whole.
 */

import { invariant } from '../../base/invariant.js';
import { countdown } from '../../broker/base/clock.js';
import type { Fetched, PartitionHost } from '../../broker/partition/partition-host.js';
import { asInternalError } from '../../broker/base/errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { checkPartitionRef } from '../call/fields.js';
import { leaderReplica } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { applyThrottle } from '../call/throttle.js';
import { nameOf } from '../topics/topic-lookup.js';
import { bytesAvailable, bytesToReserve, recordRead, responseBytesMax } from './partition-reads.js';
import { type Cursor, type FetchedPartition, ReadSet } from './read-set.js';
import type { RecordsBroker } from './records-broker.js';

/**
 * Maximum time that a Kafka fetch waits to reserve memory for its response. After this time, the fetch returns no
 * records.
 */
const FETCH_BUDGET_WAIT_MS = 5_000;

/** Number of partitions that are read per scheduler turn. */
const TURN_PARTITIONS = 128;
/** Number of a request's partitions that are added to or removed from the read set per scheduler turn. */
const TURN_CURSORS = 1_024;

const NO_BATCHES: readonly Uint8Array[] = [];

export interface FetchPartitionsRequest {
  /** The partitions to fetch. In an incremental fetch, only the partitions to add or update. */
  readonly partitions: readonly FetchedPartition[];
  /** The partitions of the client's previous fetch. The fetch updates the set, and closes it if it cannot be kept. */
  readonly set?: ReadSet;
  /** Makes the fetch incremental: it reads all partitions of `set`, and returns only those that have changed. */
  readonly incremental?: { readonly forgotten: readonly PartitionRef[] } | undefined;
  /** Minimum bytes to collect before responding (`fetch.min.bytes`). The wait is limited by `waitMs`. */
  readonly bytesMin: number;
  /**
   * Maximum bytes to return for all partitions (`fetch.max.bytes`). The first batch of the first non-empty
   * partition is returned even if it is larger.
   */
  readonly bytesMax: number;
  readonly waitMs: number;
}

/** The records or the error for one partition. */
export type FetchOutcome = Fetched | BellwetherError;

export interface FetchedPartitions {
  /** The partition of each outcome. A full fetch returns each requested partition once, in request order. */
  readonly partitions: FetchedPartition[];
  readonly outcomes: FetchOutcome[];
  /** Quota throttle time: how long the client should wait before its next fetch. */
  readonly throttleMs: number;
}

/** The state of one fetch. */
interface Fetch {
  readonly broker: RecordsBroker;
  readonly call: Call;
  readonly set: ReadSet;
  readonly timeLeftMs: () => number;
}

/**
 * Fetches records from the requested partitions. Returns an error for each partition that this broker does not
 * lead. If any partition has an error, the fetch responds without waiting for `bytesMin`.
 */
export async function fetchPartitions(
  broker: RecordsBroker,
  request: FetchPartitionsRequest,
  call: Call,
): Promise<FetchedPartitions> {
  const { set = new ReadSet(), incremental } = request;
  let isKept = false;
  try {
    const timeLeftMs = countdown(broker.clock, await applyThrottle(broker, 'read', call));
    const fetch: Fetch = { broker, call, set, timeLeftMs };
    const listed = await updateSet(fetch, request);
    const deadlineMs = broker.clock.monotonicMs() + Math.min(request.waitMs, timeLeftMs());
    for (;;) {
      set.revalidate(call.caller, broker.cluster.appliedIndex);
      const leftMs = deadlineMs - broker.clock.monotonicMs();
      if (leftMs <= 0 || call.signal?.aborted === true || canComplete(fetch, request.bytesMin)) break;
      await set.waitForChange(broker.clock, leftMs, call.signal);
    }
    const changed = [...set.changed];
    if (incremental === undefined) changed.sort((a, b) => a.position - b.position);
    const read = await readAll(fetch, changed, request.bytesMax);
    const cursors = incremental === undefined ? listed : changed.filter((each) => isReported(each, read));
    const outcomes = cursors.map((cursor) => report(cursor, read));
    isKept = request.set !== undefined;
    const throttleMs = Math.ceil(call.access.throttle.delayMs('read'));
    return { partitions: cursors.map((cursor) => cursor.request), outcomes, throttleMs };
  } finally {
    if (isKept) set.retain(call.clientState.streams.readSetBudget);
    else set.close();
  }
}

/** Applies the request to the read set, and returns the cursors of the listed partitions. */
async function updateSet(
  { broker: { tasks }, set }: Fetch,
  { partitions, incremental }: FetchPartitionsRequest,
): Promise<Cursor[]> {
  const since = set.nextPosition;
  const listed: Cursor[] = [];
  let count = 0;
  for (const partition of partitions) {
    if (++count % TURN_CURSORS === 0) await tasks.turn('client', set);
    const cursor = set.list(partition, since);
    if (cursor !== undefined) listed.push(cursor);
  }
  for (const partition of incremental?.forgotten ?? []) {
    if (++count % TURN_CURSORS === 0) await tasks.turn('client', set);
    set.forget(partition);
  }
  if (incremental === undefined && set.size > listed.length) set.forgetUnlisted(since);
  return listed;
}

/**
 * Authorizes the read, validates the client's leader epoch, and returns the local leader replica.
 *
 * @throws BellwetherError if this broker cannot serve the partition to the caller.
 */
function replicaOf({ broker, call: { access }, set }: Fetch, cursor: Cursor): PartitionHost {
  const { partition, topicId, term } = cursor.request;
  const ref = { topic: nameOf(broker, cursor.request, access), topicId, partition, term };
  checkPartitionRef(ref);
  access.check('read', ref.topic);
  const replica = leaderReplica(broker, ref);
  if (replica.group.isDropped) throw replica.notLeaderError();
  set.watch(cursor, replica, broker.table);
  return replica;
}

/**
 * Returns whether the fetch can respond immediately. It can if `bytesMin` bytes are available or any partition has
 * an error.
 */
function canComplete(fetch: Fetch, bytesMin: number): boolean {
  if (fetch.set.size === 0 || fetch.set.isClosed) return true;
  let bytes = 0;
  for (const cursor of fetch.set.changed) {
    const { offset, bytesMax } = cursor.request;
    try {
      const replica = replicaOf(fetch, cursor);
      if (offset < replica.log.logStartOffset || offset > replica.log.logEndOffset) return true;
      bytes += Math.min(bytesAvailable(replica, offset), bytesMax);
    } catch {
      return true;
    }
    if (bytes >= bytesMin) break;
  }
  return bytes >= bytesMin;
}

/** Returns an upper bound on the number of bytes that the cursors can read. */
async function bytesToRead(fetch: Fetch, cursors: readonly Cursor[]): Promise<number> {
  let bytes = 0;
  let count = 0;
  for (const cursor of cursors) {
    if (++count % TURN_PARTITIONS === 0) await fetch.broker.tasks.turn('client', fetch.set);
    const { offset, bytesMax } = cursor.request;
    try {
      bytes += bytesToReserve(bytesAvailable(replicaOf(fetch, cursor), offset), bytesMax);
    } catch {
      // Ignore the error here, because `read` reports it to the client.
    }
  }
  return bytes;
}

/** Reads the changed cursors. Those with an error or with records remain marked as changed. */
async function readAll(
  fetch: Fetch,
  cursors: readonly Cursor[],
  requestedBytes: number,
): Promise<ReadonlyMap<Cursor, FetchOutcome>> {
  const { broker, call, set, timeLeftMs } = fetch;
  set.changed.clear();
  const bytesMax = responseBytesMax(call, requestedBytes);
  const wantedBytes = bytesToReserve(await bytesToRead(fetch, cursors), bytesMax);
  const waitMs = Math.min(FETCH_BUDGET_WAIT_MS, timeLeftMs());
  const lease =
    call.access.throttle.delayMs('read') > 0
      ? undefined
      : await call.clientState.streams.fetchBudget.acquire(wantedBytes, waitMs, call.signal);
  const outcomes = new Map<Cursor, FetchOutcome>();
  const served: Cursor[] = [];
  let readBytes = 0;
  for (const cursor of cursors) {
    if ((outcomes.size + 1) % TURN_PARTITIONS === 0) await broker.tasks.turn('client', set);
    // If the client is over its quota or no memory could be reserved, return the partition offsets without records.
    const leftBytes = lease === undefined ? 0 : bytesMax - readBytes;
    const outcome = await read(fetch, cursor, leftBytes, lease !== undefined && readBytes === 0);
    outcomes.set(cursor, outcome);
    const isError = outcome instanceof BellwetherError;
    if (isError) set.unwatch(cursor);
    else readBytes += recordRead(broker, call.access, cursor.replica?.assignment.topic ?? '', outcome);
    if (!isError && outcome.batches.length > 0) served.push(cursor);
    else if (isError || cursor.request.offset < outcome.highWatermark) set.changed.add(cursor);
  }
  lease?.retain(readBytes, call.onDelivered);
  // Partitions that returned records move to the end, so that a full response does not starve the others.
  for (const cursor of served) {
    set.changed.delete(cursor);
    set.changed.add(cursor);
  }
  return outcomes;
}

async function read(
  fetch: Fetch,
  cursor: Cursor,
  leftBytes: number,
  isFirst: boolean,
): Promise<FetchOutcome> {
  try {
    const replica = replicaOf(fetch, cursor);
    const { offset, bytesMax } = cursor.request;
    if (offset === replica.log.highWatermark) return withoutRecords(replica);
    await checkOffset(replica, offset, fetch.timeLeftMs());
    if (leftBytes <= 0 && !isFirst) return withoutRecords(replica);
    const fetched = await replica.fetch(offset, Math.max(1, Math.min(bytesMax, leftBytes)));
    return isFirst ? fetched : { ...fetched, batches: within(fetched.batches, leftBytes) };
  } catch (error) {
    return error instanceof BellwetherError ? error : asInternalError(error);
  }
}

function withoutRecords({ log: { highWatermark, logStartOffset } }: PartitionHost): Fetched {
  return { batches: NO_BATCHES, highWatermark, logStartOffset };
}

/** Returns whether an incremental response must include a partition. */
function isReported(cursor: Cursor, read: ReadonlyMap<Cursor, FetchOutcome>): boolean {
  const outcome = read.get(cursor);
  if (outcome === undefined || outcome instanceof BellwetherError || outcome.batches.length > 0) return true;
  const { highWatermark, logStartOffset } = cursor.reported ?? {};
  return outcome.highWatermark !== highWatermark || outcome.logStartOffset !== logStartOffset;
}

/** Returns the outcome of a partition for the response, and remembers its offsets. */
function report(cursor: Cursor, read: ReadonlyMap<Cursor, FetchOutcome>): FetchOutcome {
  const outcome = read.get(cursor);
  if (outcome === undefined) {
    invariant(cursor.replica !== undefined, 'an unchanged fetch cursor must have a replica');
    const unchanged = withoutRecords(cursor.replica);
    cursor.reported = unchanged;
    return unchanged;
  }
  cursor.reported =
    outcome instanceof BellwetherError
      ? undefined
      : { highWatermark: outcome.highWatermark, logStartOffset: outcome.logStartOffset };
  return outcome;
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
