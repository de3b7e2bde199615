/** Record batches for readers that may not know how they are compressed. */

import { BATCH_ATTRIBUTE, BATCH_FIELD, BATCH_HEADER_BYTES, viewOf } from '../records/batch-header.js';
import { withRecords } from '../records/remaining-records.js';
import { CODEC, type Codec, codecOf, DECOMPRESSED_BYTES_MAX } from './codecs.js';

/** The last batch, for as long as nobody needs its memory: a reader that reads a large one in parts comes back for it at once. */
let last: WeakRef<{ readonly packed: Uint8Array; readonly unpacked: Uint8Array }> | undefined;

/** The same records in a batch that is not compressed. Not to be written to. */
export function unpackedBatch(batch: Uint8Array): Uint8Array {
  const codec = codecOf(compressionOf(batch));
  if (codec === undefined) return batch;
  const known = last?.deref();
  if (known !== undefined && Buffer.compare(known.packed, batch) === 0) return known.unpacked;
  const unpacked = unpack(batch, codec);
  last = new WeakRef({ packed: new Uint8Array(batch), unpacked });
  return unpacked;
}

function unpack(batch: Uint8Array, codec: Codec): Uint8Array {
  const bounds = { maxOutputLength: DECOMPRESSED_BYTES_MAX };
  const records = codec.decompressSync(batch.subarray(BATCH_HEADER_BYTES), bounds);
  return withRecords(batch, records, { compression: 0 });
}

/** For readers that know what the first release writes, gzip and zstd; snappy and LZ4 come from Kafka's clients. */
export function readableBatch(batch: Uint8Array): Uint8Array {
  const compression = compressionOf(batch);
  return compression === CODEC.snappy || compression === CODEC.lz4 ? unpackedBatch(batch) : batch;
}

function compressionOf(batch: Uint8Array): number {
  return viewOf(batch).getInt16(BATCH_FIELD.ATTRIBUTES) & BATCH_ATTRIBUTE.COMPRESSION_MASK;
}
