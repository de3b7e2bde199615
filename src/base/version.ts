/** The release that this is. */
import { readFileSync } from 'node:fs';

/** As package.json has it, which lies in the same place in a clone and in an installed package. */
export function packageVersion(): string {
  const root = import.meta.url.endsWith('.ts') ? '../../' : '../../../';
  const text = readFileSync(new URL(`${root}package.json`, import.meta.url), 'utf8');
  return (JSON.parse(text) as { readonly version: string }).version;
}
