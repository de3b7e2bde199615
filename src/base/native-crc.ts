/**
 * Loads `@node-rs/crc32`, a hardware-accelerated CRC implementation that is about three times as fast as the
 * JavaScript fallback. The package is an optional dependency, because its prebuilt binaries do not cover every
 * platform.
 */
import { createRequire } from 'node:module';
import type * as Native from '@node-rs/crc32';

let native: typeof Native | false | undefined;

/**
 * Returns the native CRC module, or undefined if the module is unavailable. The result is cached for the life of
 * the process.
 */
export function nativeCrc(): typeof Native | undefined {
  native ??= tryLoad() ?? false;
  return native === false ? undefined : native;
}

function tryLoad(): typeof Native | undefined {
  try {
    return createRequire(import.meta.url)('@node-rs/crc32') as typeof Native;
  } catch {
    return undefined;
  }
}
