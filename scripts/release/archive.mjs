// Packs files into a single archive: a Brotli-compressed JSON object that maps each path to its contents, with one
// character per byte.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, constants } from 'node:zlib';

/** @param paths File paths, relative to `folder`. */
export function pack(folder, paths, file) {
  const contents = Object.fromEntries(
    paths.map((path) => [path, readFileSync(join(folder, path), 'latin1')]),
  );
  // Use the largest Brotli window, because the files of a build are similar and compress well together.
  const params = { [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS };
  writeFileSync(file, brotliCompressSync(JSON.stringify(contents), { params }));
}
