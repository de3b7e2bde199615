/** Measures how many seeds are needed to detect each injected bug, over several non-overlapping seed ranges. */

import { huntFor, type Found } from './hunt.js';
import { INJECTED_BUGS, bugNamed } from './bugs.js';

const SEEDS_MAX = 200;
const STARTS = 10;

function valueOf(flag: string): string | undefined {
  const at = process.argv.indexOf(flag);
  return at < 0 ? undefined : process.argv[at + 1];
}

const name = valueOf('--bug');
const from = Number(valueOf('--from') ?? 1);
const starts = Number(valueOf('--starts') ?? STARTS);

for (const bug of name === undefined ? INJECTED_BUGS : [bugNamed(name)]) {
  const found: (Found | undefined)[] = [];
  for (let start = 0; start < starts; start++) {
    found.push(await huntFor(bug, from + start * SEEDS_MAX, SEEDS_MAX));
  }
  const seeds = found.map((each) => each?.seeds ?? Infinity);
  const ordered = [...seeds].sort((a, b) => a - b);
  const median = ordered[Math.floor((ordered.length - 1) / 2)];
  const by = [...new Set(found.map((each) => each?.invariant ?? 'none'))].sort().join(' ');
  const columns = [bug.name, bug.classes, by, seeds[0], median, ordered.at(-1), bug.seedsMax];
  process.stdout.write(`| ${columns.map(String).join(' | ')} |\n`);
  const others = found.filter((each) => each !== undefined && !bug.foundBy.includes(each.invariant));
  for (const other of others)
    process.stdout.write(`  detected by an unexpected invariant: ${String(other?.message)}\n`);
}
