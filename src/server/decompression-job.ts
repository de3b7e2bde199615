/** One decompression. Jobs and results are plain data, so that they can be sent between threads. */
import { CODEC, codecOf } from '../wire/codecs.js';
import {
  type Accelerators,
  DecoderUnavailableError,
  type FrameRules,
  isTooLarge,
} from '../wire/decoders/decoder.js';
import { loadZstd } from '../wire/decoders/zstd.js';

export interface DecompressionJob {
  readonly records: Uint8Array;
  readonly compression: number;
  readonly rules: FrameRules;
  readonly bytesMax: number;
}

export type JobResult =
  | { readonly status: 'ok'; readonly records: Uint8Array }
  | { readonly status: 'tooLarge' }
  /** `failed` means that the decoder could not run. The records may be valid. */
  | { readonly status: 'corrupt' | 'failed'; readonly problem: string };

/** Loads the decoder that a codec needs. Returns undefined if there is nothing to load. */
export function loadDecoder(compression: number): Promise<void> | undefined {
  return compression === CODEC.zstd ? loadZstd() : undefined;
}

/** Runs a job on the calling thread. `loadDecoder` must have resolved. */
export function runJob(job: DecompressionJob, accelerators: Accelerators = {}): JobResult {
  const { compression, rules, bytesMax } = job;
  try {
    const codec = codecOf(compression);
    if (codec === undefined) return { status: 'corrupt', problem: `unknown codec ${compression}` };
    return { status: 'ok', records: codec.decompress(job.records, { rules, bytesMax, accelerators }) };
  } catch (error) {
    if (isTooLarge(error)) return { status: 'tooLarge' };
    // The decoders check their own bounds, so a RangeError means that an allocation failed.
    const hasFailed = error instanceof DecoderUnavailableError || error instanceof RangeError;
    return {
      status: hasFailed ? 'failed' : 'corrupt',
      problem: error instanceof Error ? error.message : String(error),
    };
  }
}
