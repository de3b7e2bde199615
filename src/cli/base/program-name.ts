/** Determines how the CLI was invoked, so that users can paste suggested commands into the same shell. */
import { isAbsolute, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const LAUNCHER = fileURLToPath(new URL('../../../../bin/bellwether', import.meta.url));

/**
 * Returns the command that runs this CLI, such as `npx bellwether` or `node bin/bellwether`.
 *
 * @param called - Path of the script passed to Node. This is the launcher script or npm's symlink to it.
 */
export function programName(
  called = process.argv[1] ?? LAUNCHER,
  launcher = LAUNCHER,
  cwd = process.cwd(),
): string {
  if (/[/\\]node_modules[/\\]/.test(called)) return 'npx bellwether';
  if (called !== launcher) return 'bellwether';
  const path = relative(cwd, launcher);
  const shown = path.startsWith('..') || isAbsolute(path) ? launcher : path;
  return `node ${/\s/.test(shown) ? JSON.stringify(shown) : shown}`;
}
