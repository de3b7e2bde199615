/**
 * Reads several partitions concurrently and delivers their records one batch at a time. Record order is preserved
 * within each partition.
 */
import type { BellwetherClient, ConsumedRecord, PartitionRef } from '../../client/index.js';
import { FETCH_RECORDS_MAX } from '../../base/limits.js';

/**
 * Maximum number of concurrent fetches. Each fetch buffers one response of up to 1 MiB before decompression, or a
 * single batch if that batch is larger.
 */
const READERS_MAX = 16;

/**
 * Long-poll timeout of a fetch in milliseconds. If there are more partitions than readers, `WAIT_SHARED_MS` is used
 * instead.
 */
const WAIT_MS = 1_000;
const WAIT_SHARED_MS = 50;

/** The read position in one partition. */
export interface PartitionCursor {
  readonly ref: PartitionRef;
  /** Next offset to read. */
  position: number;
  /** End offset (exclusive). If undefined, the partition is read indefinitely. */
  readonly end: number | undefined;
}

export interface ReadersOptions {
  readonly client: BellwetherClient;
  readonly cursors: readonly PartitionCursor[];
  /** Returns the number of records still to be read across all partitions. */
  readonly wanted: () => number;
  /**
   * Receives the next records of a partition, in order. The partition is not fetched again until the promise
   * resolves.
   */
  readonly onRecords: (partition: number, records: readonly ConsumedRecord[]) => Promise<void>;
  readonly signal: AbortSignal;
}

/**
 * Reads the partitions until every partition has reached its end offset or the record limit is reached. If `signal`
 * is aborted, resolves after the in-flight fetches return. Rejects with the first error.
 */
export async function readPartitions(options: ReadersOptions): Promise<void> {
  const { cursors, signal, wanted } = options;
  const waiting = cursors.filter((cursor) => !isDone(cursor));
  const hasSharedReaders = waiting.length > READERS_MAX;
  const enqueue = serialQueue();
  const failed = new AbortController();
  const reader = async (): Promise<void> => {
    for (;;) {
      const cursor = waiting.shift();
      if (cursor === undefined || signal.aborted || failed.signal.aborted || wanted() === 0) return;
      await readOnce(options, cursor, hasSharedReaders ? WAIT_SHARED_MS : WAIT_MS, enqueue);
      if (!isDone(cursor)) waiting.push(cursor);
    }
  };
  const readers = Array.from({ length: Math.min(READERS_MAX, waiting.length) }, reader);
  for (const each of readers) each.catch(() => failed.abort());
  await Promise.all(readers);
}

function isDone({ position, end }: PartitionCursor): boolean {
  return end !== undefined && position >= end;
}

async function readOnce(
  { client, wanted, onRecords, signal }: ReadersOptions,
  cursor: PartitionCursor,
  maxWaitMs: number,
  enqueue: SerialQueue,
): Promise<void> {
  const { ref, end = Number.POSITIVE_INFINITY } = cursor;
  const maxRecords = Math.min(FETCH_RECORDS_MAX, wanted(), end - cursor.position);
  if (maxRecords === 0) return;
  const options = { maxRecords, maxWaitMs, wholeBatches: true };
  const { records, nextOffset } = await client.fetch(ref, cursor.position, options);
  if (records.length === 0) {
    cursor.position = nextOffset;
    return;
  }
  await enqueue(async () => {
    // Check again: while this batch was queued, the read may have been aborted or the record limit may have been
    // reached.
    if (signal.aborted) return;
    const taken = records.filter(({ offset }) => offset < end).slice(0, wanted());
    await onRecords(ref.partition, taken);
    cursor.position = nextOffset;
  });
}

type SerialQueue = (work: () => Promise<void>) => Promise<void>;

/** Returns a function that runs tasks one at a time. After a task fails, no later task runs. */
function serialQueue(): SerialQueue {
  let last: Promise<void> = Promise.resolve();
  return (work) => (last = last.then(work));
}
