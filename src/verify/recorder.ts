/** Performs the workload's produce and fetch calls, and records their results in a history for each partition. */
import type { PartitionRef } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { ReadRecord, SendOutcome } from '../history/types.js';
import { invariant } from '../base/invariant.js';
import type { ReadOptions, Reader, Writer } from './clients.js';
import { OutageTracker } from './outage-tracker.js';
import { PartitionHistory } from './partition-history.js';

/** The recorded history and outages of one partition. */
export interface RecordedPartition {
  readonly ref: PartitionRef;
  readonly history: PartitionHistory;
  readonly outages: OutageTracker;
}

/** Result of one poll. */
export interface PollResult {
  /** Offset to read next. Unchanged if the poll failed. */
  readonly next: number;
  readonly ok: boolean;
}

interface Partition extends RecordedPartition {
  nextValue: number;
}

export class Recorder {
  readonly #partitions: readonly Partition[];
  readonly #recordBytes: number;
  /** Number of records sent so far, by outcome. */
  readonly counts: Record<SendOutcome, number> = { ok: 0, failed: 0, unknown: 0 };

  /** Creates a recorder for partitions 0 to `partitionCount - 1` of `topic`. */
  constructor(topic: string, partitionCount: number, recordBytes: number) {
    this.#recordBytes = recordBytes;
    this.#partitions = Array.from({ length: partitionCount }, (_, partition) => ({
      ref: { topic, partition },
      history: new PartitionHistory(`${topic}/${partition}`),
      outages: new OutageTracker(),
      nextValue: 1,
    }));
  }

  get partitions(): readonly RecordedPartition[] {
    return this.#partitions;
  }

  /** Total number of records sent so far, regardless of outcome. */
  get sent(): number {
    return this.counts.ok + this.counts.failed + this.counts.unknown;
  }

  /**
   * Appends `count` new values through `writer` and records the outcome. A value is never reused, even if the write
   * fails.
   *
   * @param previousSend - The previous send of the same workload process. That send is recorded first, so that the
   * history lists each process's calls in order.
   */
  async send(
    process: number,
    writer: Writer,
    ref: PartitionRef,
    count: number,
    previousSend: Promise<void> = Promise.resolve(),
  ): Promise<void> {
    const partition = this.#at(ref);
    const { history, outages, nextValue } = partition;
    partition.nextValue += count;
    const values = Array.from({ length: count }, (_, i) => encodeValue(nextValue + i, this.#recordBytes));
    const invokedAtMs = performance.now();
    outages.writeStarted(invokedAtMs);
    const parts = await writer.append(ref, values);
    const completedAtMs = performance.now();
    outages.writeEnded(
      completedAtMs,
      parts.some(({ error }) => error === undefined),
    );
    await previousSend;
    let firstValue = nextValue;
    for (const { count: partCount, baseOffset, error } of parts) {
      const outcome = error === undefined ? 'ok' : outcomeOf(error);
      const result = { process, outcome, baseOffset, invokedAtMs, completedAtMs };
      history.addSend({ ...result, firstValue, count: partCount });
      this.counts[outcome] += partCount;
      firstValue += partCount;
    }
    invariant(firstValue === nextValue + count, 'the writer must report an outcome for every value', {
      count,
    });
  }

  /** Fetches once, starting at offset `from`, and records the result if the fetch succeeds. */
  async poll(
    process: number,
    reader: Reader,
    ref: PartitionRef,
    from: number,
    options: ReadOptions,
  ): Promise<PollResult> {
    const { history } = this.#at(ref);
    const invokedAtMs = performance.now();
    try {
      const { records, next } = await reader.read(ref, from, options);
      const seen = records.map(({ offset, value }): ReadRecord => [
        offset,
        decodeValue(value, this.#recordBytes),
      ]);
      const completedAtMs = performance.now();
      history.addPoll({ process, kind: 'ok', from, records: seen, invokedAtMs, completedAtMs });
      return { next, ok: true };
    } catch (error) {
      outcomeOf(error);
      return { next: from, ok: false };
    }
  }

  /** Records that a reader process is about to seek to a different offset. */
  assign(process: number, ref: PartitionRef): void {
    const nowMs = performance.now();
    const at = { invokedAtMs: nowMs, completedAtMs: nowMs };
    this.#at(ref).history.addPoll({ process, kind: 'assign', from: 0, records: [], ...at });
  }

  #at(ref: PartitionRef): Partition {
    const partition = this.#partitions[ref.partition];
    invariant(partition !== undefined, 'the partition does not exist in the topic being verified', {
      partition: ref.partition,
    });
    return partition;
  }
}

/** Maps the error of a failed call to a send outcome. Rethrows internal errors, which abort the run. */
function outcomeOf(error: unknown): SendOutcome {
  if (!(error instanceof BellwetherError) || error.reason === 'INTERNAL') throw error;
  return error.outcome === 'NOT_APPLIED' ? 'failed' : 'unknown';
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Sentinel for a record that this run did not produce. The history checker reports it as a phantom. */
export const FOREIGN_VALUE = -1;

/** Encodes `value` in decimal, padded with dots to `sizeBytes`. */
export function encodeValue(value: number, sizeBytes: number): Uint8Array {
  return encoder.encode(String(value).padEnd(sizeBytes, '.'));
}

/** Decodes a record value. Returns `FOREIGN_VALUE` unless the bytes exactly match the output of `encodeValue`. */
export function decodeValue(bytes: Uint8Array | undefined, sizeBytes: number): number {
  const text = decoder.decode(bytes);
  const value = Number.parseInt(text, 10);
  return value > 0 && text === String(value).padEnd(sizeBytes, '.') ? value : FOREIGN_VALUE;
}
