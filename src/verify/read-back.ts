/**
 * The final read phase of verify, which reads every partition in full from the leader and then from each replica.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { PartitionRef } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { Reader } from './clients.js';
import type { Recorder } from './recorder.js';

/** First process ID of the final readers. Each combination of partition and broker has its own process ID. */
const FINAL_READER_BASE = 30_000;
const PROCESSES_PER_BROKER = 10_000;

const CALL_TIMEOUT_MS = 3_000;
const RETRY_BACKOFF_MS = 100;
const RECORDS_PER_READ = 2_000;

/** Stall timeout. Reading a partition is abandoned after this much time without progress. */
const STALL_MAX_MS = 20_000;

/**
 * Reads a partition from the leader up to the high watermark.
 *
 * @returns The high watermark, or undefined if the read timed out. In that case, unread records are not evidence of
 * data loss.
 */
export async function readToEnd(
  recorder: Recorder,
  reader: Reader,
  ref: PartitionRef,
): Promise<number | undefined> {
  const end = await withRetries(() => reader.end(ref, CALL_TIMEOUT_MS));
  if (end === undefined) return undefined;
  const isRead = await readUpTo(recorder, reader, ref, end, FINAL_READER_BASE + ref.partition, false);
  return isRead ? end : undefined;
}

/**
 * Reads one replica up to `end`, so that the checker can verify that the replicas agree. Returns false on timeout.
 *
 * @param brokerNumber - Zero-based index of the broker, used to derive a unique process ID.
 */
export function readReplica(
  recorder: Recorder,
  reader: Reader,
  ref: PartitionRef,
  end: number,
  brokerNumber: number,
): Promise<boolean> {
  const process = FINAL_READER_BASE + (brokerNumber + 1) * PROCESSES_PER_BROKER + ref.partition;
  return readUpTo(recorder, reader, ref, end, process, true);
}

async function readUpTo(
  recorder: Recorder,
  reader: Reader,
  ref: PartitionRef,
  end: number,
  process: number,
  allowFollower: boolean,
): Promise<boolean> {
  const options = { timeoutMs: CALL_TIMEOUT_MS, maxWaitMs: 0, maxRecords: RECORDS_PER_READ, allowFollower };
  let position = 0;
  let lastMs = performance.now();
  while (position < end) {
    const { next } = await recorder.poll(process, reader, ref, position, options);
    if (next > position) lastMs = performance.now();
    else if (performance.now() - lastMs > STALL_MAX_MS) return false;
    else await pause(RETRY_BACKOFF_MS);
    position = Math.max(position, next);
  }
  return true;
}

/** Retries a call until it succeeds. Returns undefined if the call has not succeeded within `STALL_MAX_MS`. */
async function withRetries<T>(call: () => Promise<T>): Promise<T | undefined> {
  const deadlineMs = performance.now() + STALL_MAX_MS;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      if (performance.now() > deadlineMs) return undefined;
      await pause(RETRY_BACKOFF_MS);
    }
  }
}
