/**
 * Looks into compressed batches before they are appended, as one wrong count would end every reader of the partition.
 * Batches of one partition come out in the order in which they went in, however long each takes.
 */
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { GroupId } from '../../raft/types.js';
import { BATCH_HEADER_BYTES } from '../../records/batch-header.js';
import {
  type AcceptedBatch,
  type RecordBatchRefusal,
  validateRecords,
} from '../../records/batch-validate.js';
import type { Decompress } from '../../broker/base/broker-options.js';
import type { Clock } from '../../broker/base/clock.js';

export class RecordChecks {
  readonly #clock: Clock;
  readonly #decompress: Decompress;
  /** Of each partition with batches that are looked into: settles with the last of them, and never rejects. */
  readonly #last = new Map<GroupId, Promise<void>>();

  constructor(clock: Clock, decompress: Decompress) {
    this.#clock = clock;
    this.#decompress = decompress;
  }

  /**
   * Undefined where there is nothing to wait for. Else resolves when the batch may be appended, with the greatest
   * timestamp of its records: what is appended without a further wait overtakes none and is not overtaken.
   *
   * One batch of a partition is looked into at a time, so that large ones of one partition do not hold up all others.
   *
   * @throws BellwetherError CORRUPT_RECORD_BATCH, RECORD_BATCH_TOO_LARGE; REQUEST_TIMEOUT when its turn comes too late.
   */
  check(
    group: GroupId,
    batch: Uint8Array,
    accepted: AcceptedBatch,
    deadlineMs: number,
  ): Promise<number> | undefined {
    const before = this.#last.get(group);
    if (before === undefined && accepted.header.compression === 0) return undefined;
    const look = (): Promise<number> => this.#look(batch, accepted, deadlineMs);
    const looked = before === undefined ? look() : before.then(look);
    const settled = (): void => {
      if (this.#last.get(group) === last) this.#last.delete(group);
    };
    const last = looked.then(settled, settled);
    this.#last.set(group, last);
    return looked;
  }

  async #look(batch: Uint8Array, accepted: AcceptedBatch, deadlineMs: number): Promise<number> {
    const { header, maxTimestampMs } = accepted;
    if (this.#clock.monotonicMs() >= deadlineMs) throw tooLate();
    if (header.compression === 0) return maxTimestampMs;
    const records = await this.#decompress(batch.subarray(BATCH_HEADER_BYTES), header.compression);
    if (records === undefined) return maxTimestampMs;
    const verdict = validateRecords(records, header, 0, accepted.needsKeys);
    if (!verdict.ok) throw refusedBatch(verdict);
    return verdict.maxTimestampMs;
  }
}

function tooLate(): BellwetherError {
  const message = 'the deadline passed while other compressed batches of the partition were looked into';
  return new BellwetherError('REQUEST_TIMEOUT', message);
}

export function refusedBatch({ reason, message, metadata }: RecordBatchRefusal): BellwetherError {
  return new BellwetherError(reason, message, { metadata });
}
