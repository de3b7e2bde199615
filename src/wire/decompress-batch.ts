/** Decompresses record batches for clients that may not support their compression codec. */

import { BATCH_ATTRIBUTE, BATCH_FIELD, BATCH_HEADER_BYTES, viewOf } from '../records/batch-header.js';
import { withRecords } from '../records/batch-rewrite.js';
import { CODEC, type Codec, codecOf, DECOMPRESSED_BYTES_MAX } from './codecs.js';

/**
 * Weakly referenced cache of the last decompressed batch. A client that reads a large batch in several fetches
 * requests the same batch again immediately.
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
 * Decompresses snappy and LZ4 batches, which only Kafka clients produce, for clients that support only the codecs
 * of the first release (gzip and zstd). Returns other batches unchanged.
 */
export function readableBatch(batch: Uint8Array): Uint8Array {
  const compression = compressionOf(batch);
  return compression === CODEC.snappy || compression === CODEC.lz4 ? decompressBatch(batch) : batch;
}

function compressionOf(batch: Uint8Array): number {
  return viewOf(batch).getInt16(BATCH_FIELD.ATTRIBUTES) & BATCH_ATTRIBUTE.COMPRESSION_MASK;
}
