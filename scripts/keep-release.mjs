// Archives a release's build, data directories and command output in test/releases/NAME, so that later releases can
// be tested for compatibility with it.
//
//     npm run release:keep -- [NAME] [CHECKOUT]
//
// NAME defaults to the abbreviated commit hash. CHECKOUT is a clone that `npm ci` has built, and defaults to the
// current directory.
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { format } from 'oxfmt';
import { packBuild } from './release/build.mjs';
import { runCommands } from './release/commands.mjs';
import { packData, writeData } from './release/data.mjs';
import { askBridge } from './release/json-lines.mjs';

const [given, checkout = '.'] = process.argv.slice(2);
const root = resolve(checkout);
const git = (...args) => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();

if (git('status', '--porcelain') !== '')
  throw new Error(`${root} has uncommitted changes; commit them before archiving a release`);
const release = join('test/releases', given ?? git('rev-parse', '--short=7', 'HEAD'));
if (existsSync(release)) throw new Error(`${release} already exists`);

const writeJson = async (name, value) => {
  const { code } = await format(name, JSON.stringify(value), { printWidth: 160 });
  writeFileSync(join(release, name), code);
};

const temporary = mkdtempSync(join(tmpdir(), 'bellwether-release-'));
try {
  mkdirSync(release);
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  await writeJson('release.json', { version, commit: git('rev-parse', 'HEAD') });
  copyFileSync(join(root, 'gen/descriptors.binpb'), join(release, 'descriptors.binpb'));
  copyFileSync('scripts/release/program.ts', join(release, 'program.ts'));
  packBuild(root, join(release, 'build.br'));
  await writeJson('data.json', await writeData(root, join(temporary, 'data')));
  packData(join(temporary, 'data'), join(release, 'data.br'));
  await writeJson('commands.json', await runCommands(root, join(temporary, 'commands')));
  await writeJson('json-lines.json', await askBridge(root));
} catch (error) {
  rmSync(release, { recursive: true, force: true });
  throw error;
} finally {
  rmSync(temporary, { recursive: true, force: true });
}
console.log(`archived the release in ${release}`);
