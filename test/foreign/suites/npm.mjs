/**
 * Installs npm packages that only these suites need. Installations are cached because some take minutes to build.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const FOLDER = join(import.meta.dirname, '../../../node_modules/.cache/foreign');
const NODE = dirname(dirname(process.execPath));

/**
 * Installs packages unless they are already cached.
 *
 * @param {string[]} args Arguments for `npm install`. The last one is the main package, as NAME@VERSION.
 * @returns {string} The directory of the main package.
 */
export function installNpm(args) {
  const [name, version] = args.at(-1).split(/(?<=.)@/);
  const home = join(FOLDER, `${name}-${version}`.replace('/', '-'));
  const installed = join(home, 'node_modules', name);
  if (existsSync(installed)) return installed;
  mkdirSync(home, { recursive: true });
  writeFileSync(join(home, 'package.json'), '{ "private": true }');
  // Use the headers from the Node installation if it has them, so that node-gyp does not download them.
  const headers = existsSync(join(NODE, 'include/node')) ? { npm_config_nodedir: NODE } : {};
  const env = { ...process.env, ...headers };
  execFileSync('npm', ['install', ...args], { cwd: home, env, stdio: 'ignore' });
  return installed;
}
