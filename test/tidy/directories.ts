/** Rules for subdirectories: their import order, their size, and the absence of cycles between them. */
import { posix } from 'node:path';
import { importsOf } from './layers.js';
import { at, type Breach, type TextFile } from './source.js';

/** Maximum number of files directly in one directory. */
export const DIRECTORY_FILES_MAX = 30;

/**
 * The subdirectories of each layer, lowest first. A subdirectory may import only those listed before it.
 * `.` stands for the files directly in the layer's directory.
 */
export const SUBDIRECTORY_ORDER: Readonly<Record<string, readonly string[]>> = {
  'src/broker': [
    'base',
    'multiraft',
    'metadata',
    'health',
    'partition',
    'maintenance',
    'leadership',
    'coordinator',
    'groups',
    'peers',
    '.',
  ],
  'src/groups': ['shard', '.'],
  'src/wire': ['bundling', 'decoders', 'encoders', '.'],
  'src/storage': ['fs', 'format', 'segments', 'space', 'raft-log', 'journal', '.'],
  'src/service': ['admission', 'call', 'topics', 'records', 'groups', 'cluster', 'auth', '.'],
  'src/client': [
    'types',
    'base',
    'network',
    'routing',
    'records',
    'tracing',
    'calls',
    'admin',
    'producer',
    'consumer',
    '.',
  ],
  'src/cli': ['base', 'reports', 'records', 'launch', 'harness', 'commands', '.'],
  'src/kafka': ['protocol', 'net', 'handlers', 'admin', '.'],
  'src/rpc': ['direct', '.', 'handlers', 'peers'],
  sim: ['runtime', 'checkers', '.', 'groups', 'conditions', 'runner', 'injected-bugs'],
  console: ['api', 'base', 'parts', 'brokers', 'cluster', 'groups', 'topics', 'users', '.'],
};

/** Imports within a layer that violate `SUBDIRECTORY_ORDER`, and files in a subdirectory that it does not list. */
export function subdirectoryBreaches(file: TextFile): Breach[] {
  const layer = file.path.split('/', file.path.startsWith('src/') ? 2 : 1).join('/');
  const order = SUBDIRECTORY_ORDER[layer] ?? ['.'];
  const subdirectoryOf = (path: string): string => posix.relative(layer, posix.dirname(path)) || '.';
  const own = subdirectoryOf(file.path);
  if (!order.includes(own)) return [at(file, 1, `add ${layer}/${own} to SUBDIRECTORY_ORDER`)];
  return importsOf(file)
    .filter((imported) => imported.startsWith(`${layer}/`))
    .filter((imported) => order.indexOf(subdirectoryOf(imported)) > order.indexOf(own))
    .map((imported) =>
      at(file, 1, `must not import ${imported}; move the shared code to a lower subdirectory`),
    );
}

/** Pairs of directories that import each other, each reported once. */
export function mutualImports(files: readonly TextFile[]): Breach[] {
  const edges = new Set(
    files.flatMap((file) =>
      importsOf(file).map((imported) => `${posix.dirname(file.path)} ${posix.dirname(imported)}`),
    ),
  );
  return [...edges].flatMap((edge) => {
    const [from = '', to = ''] = edge.split(' ');
    return from < to && edges.has(`${to} ${from}`) ? [`${from} and ${to} import each other`] : [];
  });
}

/** Directories with more than `DIRECTORY_FILES_MAX` files directly in them. */
export function oversizedDirectories(files: readonly TextFile[]): Breach[] {
  const counts = new Map<string, number>();
  for (const { path } of files) counts.set(posix.dirname(path), (counts.get(posix.dirname(path)) ?? 0) + 1);
  return [...counts]
    .filter(([, count]) => count > DIRECTORY_FILES_MAX)
    .map(([directory, count]) => `${directory} has ${String(count)} files; split it into subdirectories`);
}
