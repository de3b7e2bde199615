/**
 * Validates the records in compressed batches before the batches are appended. A single incorrect record count
 * would break every consumer of the partition. Within a partition, batches are validated in arrival order.
 */
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { RaftGroupId } from '../../raft/types.js';
import { BATCH_HEADER_BYTES } from '../../records/batch-header.js';
import {
  type AcceptedBatch,
  type RecordBatchRejection,
  validateRecords,
} from '../../records/batch-validate.js';
import type { Decompress } from '../../broker/base/broker-options.js';
import type { Clock } from '../../broker/base/clock.js';

export class RecordChecks {
  readonly #clock: Clock;
  readonly #decompress: Decompress;
  /**
   * Maps each partition with pending validations to a promise that resolves when the last validation finishes. The
   * promise never rejects.
   */
  readonly #last = new Map<RaftGroupId, Promise<void>>();

  constructor(clock: Clock, decompress: Decompress) {
    this.#clock = clock;
    this.#decompress = decompress;
  }

  /**
   * Queues a batch for validation. The returned promise resolves to the maximum record timestamp when the batch may
   * be appended. To preserve ordering, the caller must then append the batch without awaiting anything else.
   * Returns undefined if the batch is uncompressed and no earlier batch is queued.
   *
   * Each partition validates one batch at a time, so that large batches in one partition do not delay all other
   * partitions.
   *
   * @throws BellwetherError CORRUPT_RECORD_BATCH, RECORD_BATCH_TOO_LARGE, or REQUEST_TIMEOUT if the deadline
   * expires while the batch is queued.
   */
  check(
    group: RaftGroupId,
    batch: Uint8Array,
    accepted: AcceptedBatch,
    deadlineMs: number,
  ): Promise<number> | undefined {
    const before = this.#last.get(group);
    if (before === undefined && accepted.header.compression === 0) return undefined;
    const validate = (): Promise<number> => this.#validate(group, batch, accepted, deadlineMs);
    const validated = before === undefined ? validate() : before.then(validate);
    const settled = (): void => {
      if (this.#last.get(group) === last) this.#last.delete(group);
    };
    const last = validated.then(settled, settled);
    this.#last.set(group, last);
    return validated;
  }

  async #validate(
    group: RaftGroupId,
    batch: Uint8Array,
    accepted: AcceptedBatch,
    deadlineMs: number,
  ): Promise<number> {
    const { header, maxTimestampMs } = accepted;
    const checkCancelled = (): void => {
      if (this.#clock.monotonicMs() >= deadlineMs) throw validationTimeout();
    };
    checkCancelled();
    if (header.compression === 0) return maxTimestampMs;
    const options = { rules: 'produce', flow: group, checkCancelled } as const;
    const records = await this.#decompress(batch.subarray(BATCH_HEADER_BYTES), header.compression, options);
    if (records === undefined) return maxTimestampMs;
    const verdict = validateRecords(records, header, 0, accepted.needsKeys, accepted.timestamps);
    if (!verdict.ok) throw invalidBatchError(verdict);
    return verdict.maxTimestampMs;
  }
}

function validationTimeout(): BellwetherError {
  const message =
    'the request timed out while waiting for the broker to validate earlier compressed batches; the batch was not written, so it can be retried';
  return new BellwetherError('REQUEST_TIMEOUT', message);
}

export function invalidBatchError({ reason, message, metadata }: RecordBatchRejection): BellwetherError {
  return new BellwetherError(reason, message, { metadata });
}
