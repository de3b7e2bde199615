/**
 * Validates the records in compressed batches before they are appended, because one incorrect record count would
 * break every consumer of the partition. The batches of a partition complete validation in arrival order.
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
  /**
   * For each partition with validations in progress, a promise that resolves when the last one finishes. It never
   * rejects.
   */
  readonly #last = new Map<GroupId, Promise<void>>();

  constructor(clock: Clock, decompress: Decompress) {
    this.#clock = clock;
    this.#decompress = decompress;
  }

  /**
   * Queues a batch for validation. Resolves to the maximum record timestamp when the batch may be appended. To
   * preserve ordering, the caller must then append it without awaiting anything else. Returns undefined if the
   * batch is uncompressed and no earlier batch is queued.
   *
   * Each partition validates one batch at a time, so that large batches in one partition do not delay all other
   * partitions.
   *
   * @throws BellwetherError CORRUPT_RECORD_BATCH, RECORD_BATCH_TOO_LARGE, or REQUEST_TIMEOUT if the deadline passes
   * in the queue.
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
  const message =
    'the request timed out while earlier compressed batches for the partition were being validated';
  return new BellwetherError('REQUEST_TIMEOUT', message);
}

export function refusedBatch({ reason, message, metadata }: RecordBatchRefusal): BellwetherError {
  return new BellwetherError(reason, message, { metadata });
}
