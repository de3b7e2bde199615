/** What became of records that were sent together: told by runs, which are in one batch and have its fate. */
import { invariant } from '../../base/invariant.js';
import { fromServiceError } from '../../wire/status.js';
import type { BatchPlace, PendingBatch } from './pending-batch.js';
import type { Taken } from './send-buffer.js';
import type { AppendedRange, RecordPlace, SettledRange } from '../types/types-producer.js';

/** Records of one batch, one behind the other; `index` is that of the first. */
interface Run extends Taken {
  count: number;
}

/** A run, or a record that could not be sent. */
type Sent = Run | SettledRange;

/** Runs in the order in which their records were given. */
export class SentRuns {
  readonly #runs: Sent[] = [];

  /** The next record was put into a batch. */
  taken(taken: Taken): void {
    const last = this.#runs.at(-1);
    if (last !== undefined && isRun(last) && isNext(last, taken)) last.count += 1;
    else this.#runs.push(runOf(taken));
  }

  /** The next record could not be sent; `partition` where it was named. */
  refused(partition: number | undefined, error: unknown): void {
    this.#runs.push(notAcknowledged(partition, 1, error));
  }

  /** Resolves once all are acknowledged. @throws BellwetherError of the first that failed */
  async acknowledged(): Promise<AppendedRange[]> {
    const places = new Map<PendingBatch, BatchPlace>();
    const runs = await undivided(this.#runs, async (batch) => places.set(batch, await batch.settled));
    return runs.filter(isRun).map((run) => rangeOf(run, places.get(run.batch)));
  }

  /** Resolves once all have their outcome. */
  async settled(): Promise<SettledRange[]> {
    const places = new Map<PendingBatch, BatchPlace>();
    const errors = new Map<PendingBatch, unknown>();
    const runs = await undivided(this.#runs, (batch) =>
      batch.settled.then(
        (found) => places.set(batch, found),
        (error: unknown) => errors.set(batch, error),
      ),
    );
    return runs.map((run) => {
      if (!isRun(run)) return run;
      if (errors.has(run.batch)) return notAcknowledged(run.partition, run.count, errors.get(run.batch));
      return Object.assign(rangeOf(run, places.get(run.batch)), { error: undefined });
    });
  }
}

function isRun(sent: Sent): sent is Run {
  return 'batch' in sent;
}

/** No spread: one that adds a field is slow in Node 20. */
function runOf({ partition, batch, index }: Taken): Run {
  return { partition, batch, index, count: 1 };
}

/** True when `taken` stands behind the last record of `run`. */
function isNext(run: Run, { batch, index }: Taken): boolean {
  return run.batch === batch && run.index + run.count === index;
}

/** @throws BellwetherError of the batch. */
export async function place(taken: Taken): Promise<RecordPlace> {
  const { partition, batch, index } = taken;
  const found = await batch.settled;
  const [part] = partsOf(runOf(taken));
  if (part !== undefined) return place(part);
  return { partition, offset: offsetIn(found, index), term: found.term };
}

function rangeOf({ partition, index, count }: Run, found: BatchPlace | undefined): AppendedRange {
  invariant(found !== undefined, 'an acknowledged batch has a place');
  return { partition, baseOffset: offsetIn(found, index), recordCount: count, term: found.term };
}

function offsetIn({ baseOffset }: BatchPlace, index: number): number {
  return baseOffset < 0 ? -1 : baseOffset + index;
}

/**
 * The same records in the batches that decide their fate. Waits for each batch, not for each run: records with keys go to
 * many partitions in turn, and each is a run then.
 */
async function undivided(
  runs: readonly Sent[],
  wait: (batch: PendingBatch) => Promise<unknown>,
): Promise<readonly Sent[]> {
  const batches = [...new Set(runs.filter(isRun).map(({ batch }) => batch))];
  await Promise.all(batches.map(wait));
  if (batches.every(({ parts }) => parts === undefined)) return runs;
  return undivided(
    runs.flatMap((run) => (isRun(run) && run.batch.parts !== undefined ? partsOf(run) : [run])),
    wait,
  );
}

/** The same records in the batches that theirs was divided into; none when it was not. */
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
