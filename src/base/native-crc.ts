/**
 * Checksums by the processor's own instructions, from a package with binaries for many platforms: about three times as fast
 * as what there is without. It is optional, and does not know every platform.
 */
import { createRequire } from 'node:module';
import type * as Native from '@node-rs/crc32';

let native: typeof Native | false | undefined;

/** The package, or undefined without it. Looks for it once in a process. */
export function nativeCrc(): typeof Native | undefined {
  native ??= loaded() ?? false;
  return native === false ? undefined : native;
}

function loaded(): typeof Native | undefined {
  try {
    return createRequire(import.meta.url)('@node-rs/crc32') as typeof Native;
  } catch {
    return undefined;
  }
}
