/** Compresses as clients do that use snappy. */
import { createRequire } from 'node:module';

interface Snappy {
  compressSync(bytes: Buffer): Buffer;
}

const snappy = createRequire(import.meta.url)('snappy') as Snappy;

export const compress = (bytes: Buffer): Buffer => snappy.compressSync(bytes);
