/**
 * Decompresses record batches for brokers. Small ones at once, as a thread would take longer; the others in the threads
 * of Node, one after the other in a process and in small steps: the writes of the journal need the same few threads.
 */
import type { Compress, Decompress } from '../broker/base/broker-options.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { CODEC, type Codec, codecOf, DECOMPRESSED_BYTES_MAX, isTooLarge } from '../wire/codecs.js';

/** Records are decompressed at once while they have, and come to, no more bytes than these. */
const COMPRESSED_AT_ONCE_BYTES_MAX = 8 * 1024;
const AT_ONCE_BYTES_MAX = 64 * 1024;

/** Bytes that a thread makes before the next work has its turn. */
const STEP_BYTES = 256 * 1024;

let last: Promise<unknown> = Promise.resolve();

export const decompress: Decompress = async (records, compression) => {
  const codec = codecOf(compression);
  if (codec === undefined) return undefined;
  try {
    return atOnce(codec, records) ?? (await inTurn(codec, records));
  } catch (cause) {
    throw refusal(cause);
  }
};

/** With gzip, which every reader knows. */
export const compress: Compress = async (records) => {
  const packed = await codecOf(CODEC.gzip)?.compress?.(records);
  return packed === undefined ? { records, compression: 0 } : { records: packed, compression: CODEC.gzip };
};

/** Undefined when that would take too long. */
function atOnce(codec: Codec, records: Uint8Array): Uint8Array | undefined {
  if (records.length > COMPRESSED_AT_ONCE_BYTES_MAX) return undefined;
  try {
    return codec.decompressSync(records, { maxOutputLength: AT_ONCE_BYTES_MAX });
  } catch (error) {
    if (isTooLarge(error)) return undefined;
    throw error;
  }
}

function inTurn(codec: Codec, records: Uint8Array): Promise<Uint8Array> {
  const bounds = { maxOutputLength: DECOMPRESSED_BYTES_MAX, chunkSize: STEP_BYTES };
  const next = last.then(() => codec.decompress(records, bounds));
  last = next.catch(() => undefined);
  return next;
}

function refusal(cause: unknown): BellwetherError {
  if (isTooLarge(cause)) {
    const limit = String(DECOMPRESSED_BYTES_MAX);
    const message = `the records of the batch come to more than ${limit} bytes when they are decompressed`;
    return new BellwetherError('RECORD_BATCH_TOO_LARGE', message, {
      metadata: { limit_decompressed_bytes: limit },
      cause,
    });
  }
  const problem = cause instanceof Error ? cause.message : String(cause);
  const message = `the records of the batch cannot be decompressed: ${problem}`;
  return new BellwetherError('CORRUPT_RECORD_BATCH', message, { metadata: { problem }, cause });
}
