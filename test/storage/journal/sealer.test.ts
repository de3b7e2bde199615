/** The sealer's use of the event loop and of the disk. */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { TaskScheduler } from '../../../src/base/task-scheduler.js';
import type { FileSystem } from '../../../src/storage/fs/file-system.js';
import type { Journal } from '../../../src/storage/journal/journal.js';
import { ManualTicks } from '../../base/manual-ticks.js';
import { FaultyDisk } from '../faulty-file-system.js';
import { entry, GroupWriter, logText, openJournal, recordReports } from '../journal-harness.js';

const GROUPS = 40;

/** Fills one journal file with an entry of each Raft group. */
async function fillFile(journal: Journal): Promise<GroupWriter[]> {
  const writers = Array.from({ length: GROUPS }, (_, i) => new GroupWriter(journal, i + 1));
  for (const writer of writers) {
    writer.state(1);
    writer.append(entry(1, 1, `group ${writer.group}`));
  }
  await setImmediate();
  journal.reclaimSpace();
  return writers;
}

const countSealed = (writers: readonly GroupWriter[]): number =>
  writers.filter(({ log }) => log.storedLastIndex === 1).length;

/** Returns a file system that calls `beforeOpen` before it opens a segment file. */
function intercepting(disk: FaultyDisk, beforeOpen: (path: string) => Promise<void>): FileSystem {
  const fileSystem = disk.mount();
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = async (path, options) => {
    if (path.includes('/segments/')) await beforeOpen(path);
    return open(path, options);
  };
  return fileSystem;
}

it('seals a file and checks a segment in steps of the task scheduler', async () => {
  let nowMs = 0;
  // Each reading of the clock takes 0.25 ms, so a tick has time for only a few items.
  const clock = { monotonicMs: () => (nowMs += 0.25) };
  const ticks = new ManualTicks(clock);
  const tasks = new TaskScheduler(ticks);
  const { journal } = await openJournal(new FaultyDisk(), { scheduling: { tasks, clock } });
  const writers = await fillFile(journal);
  const progress = new Set<number>();
  while (countSealed(writers) < GROUPS) {
    await ticks.tick();
    progress.add(countSealed(writers));
  }
  expect(progress.size).toBeGreaterThan(3);

  await ticks.drain();
  const { log } = writers[0]!;
  tasks.enqueue('client', () => undefined);
  const checked = log.repair!.indexEntries(log.stored!.segments[0]!, log.firstIndex);
  await setImmediate();
  expect(tasks.queued('maintenance')).toBe(1);
  await ticks.drain();
  expect(await checked).toEqual({ index: 1, position: 0 });
});

it('writes the segments of a bounded number of Raft groups concurrently', async () => {
  const disk = new FaultyDisk();
  let [opening, openingMax] = [0, 0];
  const fileSystem = intercepting(disk, async () => {
    opening += 1;
    openingMax = Math.max(openingMax, opening);
    await setImmediate();
    opening -= 1;
  });
  const { journal } = await openJournal(disk, { fileSystem });
  const writers = await fillFile(journal);
  while (countSealed(writers) < GROUPS) await setImmediate();
  expect(openingMax).toBe(8);
});

it('retries only the failed write if the disk is full during concurrent writes', async () => {
  const disk = new FaultyDisk();
  const opened: string[] = [];
  const fileSystem = intercepting(disk, (path) =>
    opened.push(path) === 3
      ? Promise.reject(Object.assign(new Error('no space left'), { code: 'ENOSPC' }))
      : Promise.resolve(),
  );
  const { journal } = await openJournal(disk, { fileSystem });
  const { failed } = recordReports(journal);
  const writers = await fillFile(journal);
  while (countSealed(writers) < GROUPS && failed.length === 0) {
    await setImmediate();
    journal.reportFreeSpace(undefined);
  }
  expect([failed, opened.length]).toEqual([[], 2 * GROUPS + 1]);
  for (const { log, group } of writers)
    expect(logText(log)).toEqual([expect.stringMatching(`:group ${group}$`)]);
});
