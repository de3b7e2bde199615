import { computeCrc32cBy } from '../base/crc32c.js';
import { nativeCrc } from '../base/native-crc.js';

/** Has CRC-32C computed by the processor's own instructions, where the package for it is there. @returns Whether it is. */
export function useNativeCrc32c(): boolean {
  const native = nativeCrc();
  if (native !== undefined) computeCrc32cBy((bytes) => native.crc32c(bytes));
  return native !== undefined;
}
