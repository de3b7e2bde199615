/**
 * Compression codecs for record batches. All codecs support decompression. Compression is supported for gzip, and
 * for zstd on Node 22.15 or later.
 */
import { promisify } from 'node:util';
import { setImmediate } from 'node:timers/promises';
import * as zlib from 'node:zlib';
import { lz4Steps, snappySteps, type Steps, tooLarge, zstdSteps } from './stepped-codecs.js';

/** Kafka's compression type IDs, as stored in the record batch header. */
export const CODEC = { gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const;

/** Maximum decompressed size of a batch's records, in bytes. Protects against decompression bombs. */
export const DECOMPRESSED_BYTES_MAX = 64 * 1024 * 1024;

/** Limits for one decompression. */
export interface DecompressionLimits {
  /**
   * Maximum output size in bytes. Decompression fails if the output is larger. Use `isTooLarge` to detect that
   * error.
   */
  readonly maxOutputLength: number;
  /**
   * Number of output bytes to produce per decompression step. A step runs on the thread pool or on the event loop.
   */
  readonly chunkSize?: number;
}

export interface Codec {
  /**
   * Compresses bytes. Undefined if this Node version cannot compress with the codec. Like `decompress`, this method
   * runs on the thread pool or in short steps, so it does not block the event loop.
   */
  readonly compress?: (bytes: Uint8Array) => Promise<Buffer>;
  decompress(bytes: Uint8Array, bounds: DecompressionLimits): Promise<Buffer>;
  decompressSync(bytes: Uint8Array, bounds: DecompressionLimits): Buffer;
}

type Callback = (error: Error | null, result: Buffer) => void;

/** The zstd functions that node:zlib added in Node 22.15. The Node 20 type definitions do not include them. */
interface Zstd {
  readonly zstdCompress?: (bytes: Uint8Array, callback: Callback) => void;
  readonly zstdDecompress?: (bytes: Uint8Array, bounds: DecompressionLimits, callback: Callback) => void;
  readonly zstdDecompressSync?: (bytes: Uint8Array, bounds: DecompressionLimits) => Buffer;
}

const GZIP: Codec = {
  compress: promisify<Uint8Array, Buffer>(zlib.gzip),
  decompress: promisify<Uint8Array, DecompressionLimits, Buffer>(zlib.gunzip),
  decompressSync: zlib.gunzipSync,
};

const CODECS: Readonly<Record<number, Codec>> = {
  [CODEC.gzip]: GZIP,
  [CODEC.snappy]: stepped(snappySteps),
  [CODEC.lz4]: stepped(lz4Steps),
  [CODEC.zstd]: zstdOf(zlib as typeof zlib & Zstd) ?? stepped(zstdSteps),
};

/** Returns the codec for a compression type ID, or undefined if the ID is 0 (no compression) or unknown. */
export function codecOf(compression: number): Codec | undefined {
  return CODECS[compression];
}

function stepped(steps: Steps): Codec {
  return {
    async decompress(bytes, { maxOutputLength }) {
      const collected = new OutputCollector(maxOutputLength);
      for (const piece of steps(bytes, maxOutputLength)) {
        collected.add(piece);
        await setImmediate();
      }
      return collected.toBuffer();
    },
    decompressSync(bytes, { maxOutputLength }) {
      const collected = new OutputCollector(maxOutputLength);
      for (const piece of steps(bytes, maxOutputLength)) collected.add(piece);
      return collected.toBuffer();
    },
  };
}

class OutputCollector {
  readonly #bytesMax: number;
  readonly #pieces: Uint8Array[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(piece: Uint8Array): void {
    this.#bytes += piece.length;
    if (this.#bytes > this.#bytesMax) throw tooLarge();
    this.#pieces.push(piece);
  }

  toBuffer(): Buffer {
    return Buffer.concat(this.#pieces, this.#bytes);
  }
}

/** Returns whether a decompression failed because its output exceeded the size limit. */
export function isTooLarge(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ERR_BUFFER_TOO_LARGE';
}

function zstdOf({ zstdCompress, zstdDecompress, zstdDecompressSync }: Zstd): Codec | undefined {
  if (!zstdCompress || !zstdDecompress || !zstdDecompressSync) return undefined;
  return {
    compress: promisify(zstdCompress),
    decompress: promisify(zstdDecompress),
    decompressSync: zstdDecompressSync,
  };
}
