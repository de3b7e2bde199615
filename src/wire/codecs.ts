/**
 * Compression codecs for record batches. All codecs support decompression. Compression is supported for gzip, and
 * for zstd on Node 22.15 or later.
 */
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import type { DecodeOptions, Decoder } from './decoders/decoder.js';
import { decodeLz4 } from './decoders/lz4.js';
import { decodeSnappy } from './decoders/snappy.js';
import { decodeZstd } from './decoders/zstd.js';

/** Kafka's compression type IDs, as stored in the record batch header. */
export const CODEC = { gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const;

/** Maximum decompressed size of a batch's records, in bytes. Protects against decompression bombs. */
export const DECOMPRESSED_BYTES_MAX = 64 * 1024 * 1024;

export interface Codec {
  /** Compresses bytes on the thread pool. Undefined if this Node version cannot compress with the codec. */
  readonly compress: ((bytes: Uint8Array) => Promise<Buffer>) | undefined;
  /** Decompresses bytes on the calling thread. For zstd, `loadZstd` must have resolved. */
  decompress(bytes: Uint8Array, options: DecodeOptions): Uint8Array;
}

/** The function that node:zlib added in Node 22.15. The Node 20 type definitions do not include it. */
interface Zstd {
  readonly zstdCompress?: (
    bytes: Uint8Array,
    callback: (error: Error | null, result: Buffer) => void,
  ) => void;
}

const { zstdCompress } = zlib as typeof zlib & Zstd;

const decodeGzip: Decoder = (input, { bytesMax }) => zlib.gunzipSync(input, { maxOutputLength: bytesMax });

const CODECS: Readonly<Record<number, Codec>> = {
  [CODEC.gzip]: codec(decodeGzip, promisify<Uint8Array, Buffer>(zlib.gzip)),
  [CODEC.snappy]: codec(decodeSnappy),
  [CODEC.lz4]: codec(decodeLz4),
  [CODEC.zstd]: codec(decodeZstd, zstdCompress && promisify(zstdCompress)),
};

/** Returns the codec for a compression type ID, or undefined if the ID is 0 (no compression) or unknown. */
export function codecOf(compression: number): Codec | undefined {
  return CODECS[compression];
}

function codec(decode: Decoder, compress?: Codec['compress']): Codec {
  return {
    compress,
    decompress: (bytes, options) =>
      decode(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), options),
  };
}
