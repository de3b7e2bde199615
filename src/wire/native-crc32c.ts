import { setCrc32cImplementation } from '../base/crc32c.js';
import { nativeCrc } from '../base/native-crc.js';

/**
 * Enables hardware-accelerated CRC-32C if the optional native package is installed. Returns whether it was enabled.
 */
export function useNativeCrc32c(): boolean {
  const native = nativeCrc();
  if (native !== undefined) setCrc32cImplementation((bytes) => native.crc32c(bytes));
  return native !== undefined;
}
