/** The version of this Bellwether release. */
import { readFileSync } from 'node:fs';

/**
 * Returns the version from package.json. The relative path to that file is the same in a Git checkout and in an
 * installed package.
 */
export function packageVersion(): string {
  const root = import.meta.url.endsWith('.ts') ? '../../' : '../../../';
  const text = readFileSync(new URL(`${root}package.json`, import.meta.url), 'utf8');
  return (JSON.parse(text) as { readonly version: string }).version;
}
