// Archives the files that `npm pack` would publish.
import { execFileSync } from 'node:child_process';
import { pack } from './archive.mjs';

export function packBuild(checkout, file) {
  const listed = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
    cwd: checkout,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const [{ files }] = JSON.parse(listed);
  pack(
    checkout,
    files.map(({ path }) => path),
    file,
  );
}
