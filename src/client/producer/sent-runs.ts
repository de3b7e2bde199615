/**
 * Collects the results of a `sendAll` call. Results are tracked per run. A run is a sequence of consecutive records
 * in the same batch.
 */
import { invariant } from '../../base/invariant.js';
import { fromServiceError } from '../../wire/status.js';
import type { BatchPosition, PendingBatch } from './pending-batch.js';
import type { BufferedRecord } from './send-buffer.js';
import type { AppendedRange, RecordPlace, SettledRange } from '../types/producer.js';

/** A run of consecutive records in one batch. `index` is the batch position of the run's first record. */
interface Run extends BufferedRecord {
  count: number;
}

/** A run of buffered records, or the result for a record that could not be buffered. */
type Sent = Run | SettledRange;

/** The runs of one `sendAll` call, in input order. */
export class SentRuns {
  readonly #runs: Sent[] = [];

  /** Notes that the next input record was added to a batch. */
  taken(taken: BufferedRecord): void {
    const last = this.#runs.at(-1);
    if (last !== undefined && isRun(last) && isNext(last, taken)) last.count += 1;
    else this.#runs.push(runOf(taken));
  }

  /** Notes that the next input record was rejected. `partition` is set if the caller specified a partition. */
  rejected(partition: number | undefined, error: unknown): void {
    this.#runs.push(notAcknowledged(partition, 1, error));
  }

  /**
   * Resolves when all records are acknowledged.
   *
   * @throws BellwetherError The error of the first batch that fails.
   */
  async acknowledged(): Promise<AppendedRange[]> {
    const positions = new Map<PendingBatch, BatchPosition>();
    const runs = await resolveSplits(this.#runs, async (batch) => positions.set(batch, await batch.settled));
    return runs.filter(isRun).map((run) => rangeOf(run, positions.get(run.batch)));
  }

  /** Resolves when every record has succeeded or failed. */
  async settled(): Promise<SettledRange[]> {
    const positions = new Map<PendingBatch, BatchPosition>();
    const errors = new Map<PendingBatch, unknown>();
    const runs = await resolveSplits(this.#runs, (batch) =>
      batch.settled.then(
        (found) => positions.set(batch, found),
        (error: unknown) => errors.set(batch, error),
      ),
    );
    return runs.map((run) => {
      if (!isRun(run)) return run;
      if (errors.has(run.batch)) return notAcknowledged(run.partition, run.count, errors.get(run.batch));
      return Object.assign(rangeOf(run, positions.get(run.batch)), { error: undefined });
    });
  }
}

function isRun(sent: Sent): sent is Run {
  return 'batch' in sent;
}

/**
 * Creates a run that contains one record. Avoids object spread, because spreading an object and adding a field is
 * slow in Node 20.
 */
function runOf({ partition, batch, index }: BufferedRecord): Run {
  return { partition, batch, index, count: 1 };
}

/** Returns whether a record directly follows the last record of `run` in the same batch. */
function isNext(run: Run, { batch, index }: BufferedRecord): boolean {
  return run.batch === batch && run.index + run.count === index;
}

/**
 * Waits for a record to be acknowledged and returns its partition and offset.
 *
 * @throws BellwetherError if the record's batch fails.
 */
export async function awaitPosition(taken: BufferedRecord): Promise<RecordPlace> {
  const { partition, batch, index } = taken;
  const found = await batch.settled;
  const [part] = partsOf(runOf(taken));
  if (part !== undefined) return awaitPosition(part);
  return { partition, offset: offsetIn(found, index), term: found.term };
}

function rangeOf({ partition, index, count }: Run, found: BatchPosition | undefined): AppendedRange {
  invariant(found !== undefined, 'an acknowledged batch must have a log position');
  return { partition, baseOffset: offsetIn(found, index), recordCount: count, term: found.term };
}

function offsetIn({ baseOffset }: BatchPosition, index: number): number {
  return baseOffset < 0 ? -1 : baseOffset + index;
}

/**
 * Waits for the batches of all runs to settle. If a batch was split, replaces its runs with the corresponding runs
 * in the smaller batches. Awaits once per batch instead of once per run, because keyed records alternate between
 * partitions and can produce one run per record.
 */
async function resolveSplits(
  runs: readonly Sent[],
  wait: (batch: PendingBatch) => Promise<unknown>,
): Promise<readonly Sent[]> {
  const batches = [...new Set(runs.filter(isRun).map(({ batch }) => batch))];
  await Promise.all(batches.map(wait));
  if (batches.every(({ parts }) => parts === undefined)) return runs;
  return resolveSplits(
    runs.flatMap((run) => (isRun(run) && run.batch.parts !== undefined ? partsOf(run) : [run])),
    wait,
  );
}

/**
 * Maps a run in a split batch to the corresponding runs in the smaller batches. Returns an empty array if the batch
 * was not split.
 */
function partsOf({ partition, batch, index, count }: Run): Run[] {
  const runs: Run[] = [];
  let begin = 0;
  for (const part of batch.parts ?? []) {
    const first = Math.max(index, begin);
    const end = Math.min(index + count, begin + part.recordCount);
    if (first < end) runs.push({ partition, batch: part, index: first - begin, count: end - first });
    begin += part.recordCount;
  }
  return runs;
}

function notAcknowledged(partition: number | undefined, recordCount: number, error: unknown): SettledRange {
  return { partition, baseOffset: -1, recordCount, term: 0, error: fromServiceError(error) };
}
