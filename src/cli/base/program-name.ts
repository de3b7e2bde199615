/** How this program was called, so that the commands which it prints work where they are pasted. */
import { isAbsolute, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const LAUNCHER = fileURLToPath(new URL('../../../../bin/bellwether', import.meta.url));

/** @param called The file that Node was started with: the launcher, or a link to it that npm has made. */
export function programName(
  called = process.argv[1] ?? LAUNCHER,
  launcher = LAUNCHER,
  folder = process.cwd(),
): string {
  if (/[/\\]node_modules[/\\]/.test(called)) return 'npx bellwether';
  if (called !== launcher) return 'bellwether';
  const path = relative(folder, launcher);
  const shown = path.startsWith('..') || isAbsolute(path) ? launcher : path;
  return `node ${/\s/.test(shown) ? JSON.stringify(shown) : shown}`;
}
