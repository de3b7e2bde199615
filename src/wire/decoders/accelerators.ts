/**
 * Loads the native snappy and LZ4 decoders. The packages are optional dependencies, because their prebuilt binaries
 * do not cover every platform. The SDK does not import this file, so it can be bundled.
 */
import { createRequire } from 'node:module';
import type { Accelerators } from './decoder.js';

interface Addon {
  uncompressSync(block: Buffer): Buffer;
}

/** Returns the decoders of the packages that are installed. */
export function loadAccelerators(): Accelerators {
  const snappy = tryLoad('snappy');
  const lz4 = tryLoad('lz4-napi');
  return {
    snappy: snappy && ((block) => snappy.uncompressSync(block)),
    lz4: lz4 && ((block, sizeBytes) => lz4.uncompressSync(withSizePrefix(block, sizeBytes))),
  };
}

function withSizePrefix(block: Buffer, sizeBytes: number): Buffer {
  const prefixed = Buffer.allocUnsafe(4 + block.length);
  block.copy(prefixed, prefixed.writeUInt32LE(sizeBytes));
  return prefixed;
}

function tryLoad(name: string): Addon | undefined {
  try {
    return createRequire(import.meta.url)(name) as Addon;
  } catch {
    return undefined;
  }
}
