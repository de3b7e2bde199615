/**
 * Decompresses record batches on the broker. Small batches are decompressed synchronously, which is faster than
 * using a thread. Larger batches are decompressed on the libuv thread pool. Journal writes share that small pool,
 * so each process decompresses one batch at a time, in small chunks.
 */
import type { Compress, Decompress } from '../broker/base/broker-options.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { CODEC, type Codec, codecOf, DECOMPRESSED_BYTES_MAX, isTooLarge } from '../wire/codecs.js';

/** Maximum compressed size of records that are decompressed synchronously. */
const SYNC_INPUT_BYTES_MAX = 8 * 1024;
/**
 * Maximum output size for synchronous decompression. If the output exceeds this size, decompression restarts on the
 * thread pool.
 */
const SYNC_OUTPUT_BYTES_MAX = 64 * 1024;

/** Number of bytes that a pool thread decompresses before it yields to other tasks. */
const CHUNK_BYTES = 256 * 1024;

let last: Promise<unknown> = Promise.resolve();

export const decompress: Decompress = async (records, compression) => {
  const codec = codecOf(compression);
  if (codec === undefined) return undefined;
  try {
    return decompressInline(codec, records) ?? (await decompressQueued(codec, records));
  } catch (cause) {
    throw decompressionError(cause);
  }
};

/** Compresses records with gzip, because every consumer supports that codec. */
export const compress: Compress = async (records) => {
  const packed = await codecOf(CODEC.gzip)?.compress?.(records);
  return packed === undefined ? { records, compression: 0 } : { records: packed, compression: CODEC.gzip };
};

/** Decompresses records synchronously. Returns undefined if they are too large to decompress on the event loop. */
function decompressInline(codec: Codec, records: Uint8Array): Uint8Array | undefined {
  if (records.length > SYNC_INPUT_BYTES_MAX) return undefined;
  try {
    return codec.decompressSync(records, { maxOutputLength: SYNC_OUTPUT_BYTES_MAX });
  } catch (error) {
    if (isTooLarge(error)) return undefined;
    throw error;
  }
}

function decompressQueued(codec: Codec, records: Uint8Array): Promise<Uint8Array> {
  const bounds = { maxOutputLength: DECOMPRESSED_BYTES_MAX, chunkSize: CHUNK_BYTES };
  const next = last.then(() => codec.decompress(records, bounds));
  last = next.catch(() => undefined);
  return next;
}

function decompressionError(cause: unknown): BellwetherError {
  if (isTooLarge(cause)) {
    const limit = String(DECOMPRESSED_BYTES_MAX);
    const message = `the decompressed record batch exceeds the limit of ${limit} bytes`;
    return new BellwetherError('RECORD_BATCH_TOO_LARGE', message, {
      metadata: { limit_decompressed_bytes: limit },
      cause,
    });
  }
  const problem = cause instanceof Error ? cause.message : String(cause);
  const message = `the record batch cannot be decompressed: ${problem}`;
  return new BellwetherError('CORRUPT_RECORD_BATCH', message, { metadata: { problem }, cause });
}
