/** Decompresses fetched batches for readers that cannot receive them in their stored form. */
import type { Decompress } from '../../broker/base/broker-options.js';
import { isUnreadableBatch } from '../../broker/base/errors.js';
import type { Fetched } from '../../broker/partition/partition-host.js';
import { BATCH_HEADER_BYTES, type BatchHeader, readBatchHeader } from '../../records/batch-header.js';
import { withRecords } from '../../records/batch-rewrite.js';

export interface DecompressionPolicy {
  /** Returns whether a compressed batch must be decompressed. */
  appliesTo(header: BatchHeader, sizeBytes: number): boolean;
  /** No further batch is decompressed after this number of decompressed bytes. */
  readonly bytesMax: number;
  /** No further batch is decompressed after this number of records, excluding those of the first batch. */
  readonly recordsMax: number;
}

/**
 * Caches the most recently decompressed batch in a WeakRef. A client may need several consecutive fetches to read
 * one large batch, and the cache avoids decompressing the batch each time.
 */
let last: WeakRef<{ readonly compressed: Uint8Array; readonly decompressed: Uint8Array }> | undefined;

/**
 * Returns the batches, with those that the policy selects in uncompressed form. The result ends early at a limit of
 * the policy, or before a batch that cannot be decompressed. The returned batches must not be modified.
 *
 * @throws BellwetherError CORRUPT_RECORD_BATCH or RECORD_BATCH_TOO_LARGE if the first batch cannot be decompressed.
 */
export async function decompressFetched(
  { decompress }: { readonly decompress: Decompress },
  fetched: Fetched,
  { decompression }: { readonly decompression?: DecompressionPolicy },
): Promise<Fetched> {
  if (decompression === undefined) return fetched;
  return { ...fetched, batches: await decompressBatches(fetched.batches, decompression, decompress) };
}

async function decompressBatches(
  batches: readonly Uint8Array[],
  policy: DecompressionPolicy,
  decompress: Decompress,
): Promise<Uint8Array[]> {
  const result: Uint8Array[] = [];
  let bytes = 0;
  let records = 0;
  for (const stored of batches) {
    const header = readBatchHeader(stored);
    let batch = stored;
    if (header.compression !== 0 && policy.appliesTo(header, stored.length)) {
      if (bytes > policy.bytesMax || records >= policy.recordsMax) break;
      try {
        batch = await decompressBatch(stored, header, decompress);
      } catch (error) {
        if (result.length > 0 && isUnreadableBatch(error)) break;
        throw error;
      }
      bytes += batch.length;
    }
    if (result.length > 0) records += header.recordCount;
    result.push(batch);
  }
  return result;
}

async function decompressBatch(
  batch: Uint8Array,
  header: BatchHeader,
  decompress: Decompress,
): Promise<Uint8Array> {
  const cached = last?.deref();
  if (cached !== undefined && Buffer.compare(cached.compressed, batch) === 0) return cached.decompressed;
  const records = await decompress(batch.subarray(BATCH_HEADER_BYTES), header.compression);
  if (records === undefined) return batch;
  const decompressed = withRecords(batch, records, { compression: 0 });
  last = new WeakRef({ compressed: new Uint8Array(batch), decompressed });
  return decompressed;
}
