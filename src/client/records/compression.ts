/** Compresses and decompresses record batches for the SDK, and converts codec failures to `BellwetherError`. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { CODEC, codecOf, DECOMPRESSED_BYTES_MAX } from '../../wire/codecs.js';
import { DecoderUnavailableError } from '../../wire/decoders/decoder.js';
import { checkedChoice } from '../base/checked-option.js';
import type { Compression } from '../types/producer.js';

/** Compresses the records of one batch without blocking the event loop. */
export type Compressor = (
  body: Uint8Array,
) => Promise<{ readonly compression: number; readonly body: Uint8Array }>;

/**
 * Returns the compressor for a codec name, or undefined for `none`.
 *
 * @throws BellwetherError INVALID_REQUEST if the codec is unknown, or if the codec is zstd and this Node version
 * does not support zstd.
 */
export function compressorFor(name: Compression): Compressor | undefined {
  checkedChoice<Compression>('compression', name, ['none', 'gzip', 'zstd']);
  if (name === 'none') return undefined;
  const compression = CODEC[name];
  const compress = codecOf(compression)?.compress;
  if (compress === undefined) throw noZstd();
  return async (body) => ({ compression, body: await compress(body) });
}

/**
 * Decompresses the records of a batch.
 *
 * @throws BellwetherError UNSUPPORTED_RECORD_BATCH if the codec is unknown or its decoder cannot be loaded.
 * @throws BellwetherError CORRUPT_RECORD_BATCH if the data is corrupt or decompresses to more than 64 MiB.
 */
export function decompressed(body: Uint8Array, compression: number): Uint8Array {
  const codec = codecOf(compression);
  if (codec === undefined) throw unknownCodec(compression);
  try {
    return codec.decompress(body, { rules: 'stored', bytesMax: DECOMPRESSED_BYTES_MAX });
  } catch (cause) {
    const problem = cause instanceof Error ? cause.message : String(cause);
    const reason =
      cause instanceof DecoderUnavailableError ? 'UNSUPPORTED_RECORD_BATCH' : 'CORRUPT_RECORD_BATCH';
    throw new BellwetherError(reason, `the record batch cannot be decompressed: ${problem}`, {
      metadata: { problem },
      cause,
    });
  }
}

function noZstd(): BellwetherError {
  const message = `zstd compression requires Node 22.15 or later; this is Node ${process.versions.node}`;
  const metadata = { field: 'compression', compression: 'zstd', node: process.versions.node };
  return new BellwetherError('INVALID_REQUEST', message, { metadata });
}

function unknownCodec(compression: number): BellwetherError {
  const message = `the record batch uses unknown compression codec ${compression}`;
  return new BellwetherError('UNSUPPORTED_RECORD_BATCH', message, {
    metadata: { compression: String(compression) },
  });
}
