/**
 * Decodes zstd data with the WebAssembly build of libzstd that the `zstddec` package embeds. Data is decoded in one
 * pass into a buffer of limited size, so the window size of a frame costs no memory. The zstd decoder of node:zlib
 * is not used, because Node 20 lacks it and later versions differ in the frames that they accept.
 */
import { ZSTDDecoder } from 'zstddec';
import { type Decoder, DecoderUnavailableError, isTooLarge, tooLarge } from './decoder.js';
import { readFrame, repairFrame, skipMetadata, truncatedFrame } from './zstd-frames.js';

declare global {
  // The type definitions of zstddec refer to this DOM type, which the Node type definitions lack.
  // oxlint-disable-next-line typescript/no-namespace
  namespace WebAssembly {
    // oxlint-disable-next-line typescript/no-empty-object-type
    interface WebAssemblyInstantiatedSource {}
  }
}

/** Largest window that libzstd's streaming decoder accepts by default. Kafka's Java consumer uses that decoder. */
const WINDOW_BYTES_MAX = 128 * 1024 * 1024;

let loading: Promise<void> | undefined;
let libzstd: ZSTDDecoder | DecoderUnavailableError | undefined;

/** Loads the decoder for this thread. Never rejects: if loading fails, only `decodeZstd` throws. */
export function loadZstd(): Promise<void> {
  loading ??= instantiate().then(
    (decoder) => {
      libzstd = decoder;
    },
    (cause: unknown) => {
      libzstd = new DecoderUnavailableError(`cannot load the zstd decoder: ${String(cause)}`, { cause });
    },
  );
  return loading;
}

async function instantiate(): Promise<ZSTDDecoder> {
  const decoder = new ZSTDDecoder();
  // If `fetch` exists, zstddec uses it to read the embedded module from a data URL. That would load Node's HTTP
  // client and fail in applications that mock `fetch`. The global is restored before any other code can run.
  const descriptor = Object.getOwnPropertyDescriptor(globalThis, 'fetch');
  let initialized: Promise<void>;
  try {
    if (descriptor?.configurable === true) delete (globalThis as { fetch?: unknown }).fetch;
    initialized = decoder.init();
  } finally {
    if (descriptor?.configurable === true) Object.defineProperty(globalThis, 'fetch', descriptor);
  }
  await initialized;
  return decoder;
}

/** `loadZstd` must have resolved. */
export const decodeZstd: Decoder = (input, { rules, bytesMax }) => {
  try {
    return decodeValid(input, bytesMax);
  } catch (error) {
    if (rules === 'produce' || error instanceof DecoderUnavailableError) throw error;
    return decodeRepaired(input, bytesMax);
  }
};

function decodeValid(input: Buffer, bytesMax: number): Uint8Array {
  let declaredBytes = 0;
  let boundBytes = 0;
  let at = skipMetadata(input, 0);
  do {
    const frame = readFrame(input, at);
    if (frame.windowBytes > WINDOW_BYTES_MAX && (frame.contentBytes ?? 0) <= bytesMax) {
      throw new Error(
        'Kafka consumers cannot read zstd frames with a window above 128 MiB; configure the compressor to use a smaller window',
      );
    }
    if (frame.hasOversizedBlock) throw new Error('zstd block exceeds the maximum block size');
    declaredBytes += frame.contentBytes ?? 0;
    if (declaredBytes > bytesMax) throw tooLarge();
    boundBytes += frame.contentBytes ?? frame.boundBytes;
    at = skipMetadata(input, frame.end);
  } while (at < input.length);
  if (at > input.length) throw truncatedFrame();
  return decodeBounded(input, boundBytes, bytesMax);
}

/** Decodes frames up to the first one that cannot be repaired. On Node 22, version 0.2.0 ignored later frames. */
function decodeRepaired(input: Buffer, bytesMax: number): Uint8Array {
  const parts: Uint8Array[] = [];
  let leftBytes = bytesMax;
  let at = skipMetadata(input, 0);
  do {
    try {
      const frame = readFrame(input, at);
      at = skipMetadata(input, frame.end);
      if (frame.boundBytes === 0) continue;
      const part = decodeBounded(repairFrame(input, frame), frame.boundBytes, leftBytes);
      leftBytes -= part.length;
      parts.push(part);
    } catch (error) {
      if (parts.length === 0 || isTooLarge(error)) throw error;
      break;
    }
  } while (at < input.length);
  if (parts[0] === undefined) throw corrupt();
  return parts.length === 1 ? parts[0] : Buffer.concat(parts);
}

/**
 * zstddec reports every error as empty output. If the block headers allow more than `bytesMax` bytes, corrupt data
 * therefore cannot be distinguished from oversized data, and is reported as oversized.
 */
function decodeBounded(frames: Buffer, boundBytes: number, bytesMax: number): Uint8Array {
  if (!(libzstd instanceof ZSTDDecoder)) throw libzstd ?? new DecoderUnavailableError('zstd is not loaded');
  const capacity = Math.min(boundBytes, bytesMax);
  // With a capacity of 0, zstddec would allocate the size that the frame declares.
  const output = capacity === 0 ? undefined : libzstd.decode(frames, capacity);
  if (output !== undefined && output.length > 0) return output;
  throw boundBytes > bytesMax ? tooLarge() : corrupt();
}

function corrupt(): Error {
  return new Error('zstd data is corrupt or empty');
}
