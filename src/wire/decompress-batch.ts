/** Decompresses record batches for clients that may not support the batch's compression codec. */

import { BATCH_ATTRIBUTE, BATCH_FIELD, BATCH_HEADER_BYTES, viewOf } from '../records/batch-header.js';
import { withRecords } from '../records/batch-rewrite.js';
import { CODEC, type Codec, codecOf, DECOMPRESSED_BYTES_MAX } from './codecs.js';

/**
 * Caches the most recently decompressed batch in a WeakRef. A client may need several consecutive fetches to read
 * one large batch, and the cache avoids decompressing the batch each time.
 */
let last: WeakRef<{ readonly compressed: Uint8Array; readonly decompressed: Uint8Array }> | undefined;

/** Returns an uncompressed batch with the same records. The result may be cached and must not be modified. */
export function decompressBatch(batch: Uint8Array): Uint8Array {
  const codec = codecOf(compressionOf(batch));
  if (codec === undefined) return batch;
  const known = last?.deref();
  if (known !== undefined && Buffer.compare(known.compressed, batch) === 0) return known.decompressed;
  const decompressed = decompress(batch, codec);
  last = new WeakRef({ compressed: new Uint8Array(batch), decompressed });
  return decompressed;
}

function decompress(batch: Uint8Array, codec: Codec): Uint8Array {
  const bounds = { maxOutputLength: DECOMPRESSED_BYTES_MAX };
  const records = codec.decompressSync(batch.subarray(BATCH_HEADER_BYTES), bounds);
  return withRecords(batch, records, { compression: 0 });
}

/**
 * Decompresses snappy and LZ4 batches, and returns other batches unchanged. Only Kafka clients produce snappy and
 * LZ4 batches. Use this function for clients that support only gzip and zstd, the codecs of the first release.
 */
export function readableBatch(batch: Uint8Array): Uint8Array {
  const compression = compressionOf(batch);
  return compression === CODEC.snappy || compression === CODEC.lz4 ? decompressBatch(batch) : batch;
}

function compressionOf(batch: Uint8Array): number {
  return viewOf(batch).getInt16(BATCH_FIELD.ATTRIBUTES) & BATCH_ATTRIBUTE.COMPRESSION_MASK;
}
