import { describe, expect, it } from 'vitest';

import type { BellwetherError } from '../../../src/errors/bellwether-error.js';
import { asRaftGroupId } from '../../../src/raft/types.js';
import { endMarkPath } from '../../../src/storage/format/end-mark.js';
import type { JournalOptions } from '../../../src/storage/journal/journal-options.js';
import { isJournalTailMissing } from '../../../src/storage/fs/storage-errors.js';
import { FaultyDisk, settle } from '../faulty-file-system.js';
import { contentOf } from '../folder-of-all-forms.js';
import {
  DIRECTORY,
  entry,
  filePath,
  GroupWriter,
  INCARNATION,
  openJournal,
  rejection,
} from '../journal-harness.js';

const GROUP = asRaftGroupId(1);
const MARK = endMarkPath(DIRECTORY);
const SMALL: Partial<JournalOptions> = { fileBytes: 6000, preallocateBytes: 1000 };

/** Entries over several files. What was acknowledged last is marked only where the file has grown for it. */
async function written(entries = 60, options: Partial<JournalOptions> = SMALL): Promise<FaultyDisk> {
  const disk = new FaultyDisk();
  const { journal } = await openJournal(disk, options);
  const writer = new GroupWriter(journal, GROUP);
  writer.state(1);
  for (let index = 1; index <= entries; index++) {
    writer.append(entry(index, 1, new Uint8Array(100).fill(index)));
    await settle();
  }
  disk.crash(() => false);
  return disk;
}

/** The newest file of the journal. */
function newest(disk: FaultyDisk): string {
  return (
    disk
      .paths()
      .filter((path) => path.endsWith('.log'))
      .sort()
      .at(-1) ?? ''
  );
}

async function lastIndex(disk: FaultyDisk): Promise<number | undefined> {
  const { groups } = await openJournal(disk, SMALL);
  disk.crash(() => true);
  return groups.get(GROUP)?.log.lastIndex;
}

async function expectForgotten(disk: FaultyDisk, file: string, text: string): Promise<void> {
  expect(isJournalTailMissing(await expectRefused(disk, file, text))).toBe(true);
}

async function expectRefused(disk: FaultyDisk, file: string, text: string): Promise<BellwetherError> {
  const before = contentOf(disk);
  const error = await rejection(openJournal(disk, SMALL));
  expect(error).toMatchObject({ reason: 'STORAGE_CORRUPT', metadata: { file } });
  expect(error.message).toContain(text);
  expect(contentOf(disk)).toEqual(before);
  return error;
}

describe('the end of the journal (B3)', () => {
  it('is found where it was', async () => {
    const disk = await written();
    expect(newest(disk)).not.toBe(filePath(1));
    expect(await lastIndex(disk)).toBe(60);
    expect(await lastIndex(disk)).toBe(60);
  });

  it('is missed when the newest file is gone, whenever that was begun', async () => {
    for (let entries = 1; entries <= 40; entries += 3) {
      const disk = await written(entries);
      const path = newest(disk);
      disk.delete(path);
      await expectForgotten(disk, path, 'the newest journal file is missing');
    }
  });

  it('is missed when the newest file was cut, wherever', async () => {
    const disk = await written(50);
    const path = newest(disk);
    const whole = disk.bytes(path).slice();
    for (let size = whole.length - 1; size >= 0; size -= size > 4096 ? 37 : 512) {
      disk.overwrite(path, whole.slice(0, size));
      await expectForgotten(disk, path, 'the file is truncated');
    }
    disk.overwrite(path, whole);
    expect(await lastIndex(disk)).toBe(50);
  });

  it('is missed after a restart too, at which nothing made the file grow', async () => {
    const disk = await written(1, {});
    const { journal, groups } = await openJournal(disk);
    new GroupWriter(journal, GROUP, groups.get(GROUP)).append(entry(2, 1), entry(3, 1));
    await settle();
    disk.crash(() => false);
    const bytes = disk.bytes(filePath(1));
    disk.overwrite(filePath(1), bytes.slice(0, 4096 + 200));
    await expectForgotten(disk, filePath(1), 'the file is truncated');
  });

  it('is missed when zeros took the place of what was marked', async () => {
    let mark: () => void = () => undefined;
    const markPause = (): Promise<void> =>
      new Promise((resolve) => {
        mark = resolve;
      });
    const disk = new FaultyDisk();
    const { journal } = await openJournal(disk, { markPause });
    const writer = new GroupWriter(journal, GROUP);
    writer.state(1);
    for (let index = 1; index <= 5; index++) {
      writer.append(entry(index, 1));
      await settle();
    }
    mark();
    await settle();
    disk.crash(() => false);
    const bytes = disk.bytes(filePath(1)).slice();
    disk.overwrite(filePath(1), bytes.fill(0, 4096 + 100));
    await expectForgotten(disk, filePath(1), 'fsynced data is missing');
  });

  it('is exact once the journal was closed', async () => {
    const disk = new FaultyDisk();
    const { journal } = await openJournal(disk);
    const writer = new GroupWriter(journal, GROUP);
    writer.state(1);
    writer.append(entry(1, 1));
    await journal.close();
    const bytes = disk.bytes(filePath(1)).slice();
    const end = bytes.findLastIndex((byte) => byte !== 0);
    disk.overwrite(filePath(1), bytes.fill(0, end));
    await expectForgotten(disk, filePath(1), 'fsynced data is missing');
  });
});

describe('the mark', () => {
  it('is not needed: a folder of the first release has none, and gets one', async () => {
    const disk = await written();
    disk.delete(MARK);
    expect(await lastIndex(disk)).toBe(60);
    disk.delete(newest(disk));
    expect(await rejection(openJournal(disk, SMALL))).toMatchObject({ reason: 'STORAGE_CORRUPT' });
  });

  it('stays true of what a release appends that does not know it', async () => {
    const disk = await written(5);
    const old = disk.bytes(MARK).slice();
    const { journal, groups } = await openJournal(disk, SMALL);
    const writer = new GroupWriter(journal, GROUP, groups.get(GROUP));
    for (let index = 6; index <= 70; index++) {
      writer.append(entry(index, 1, new Uint8Array(100)));
      await settle();
    }
    disk.crash(() => false);
    disk.overwrite(MARK, old);
    expect(await lastIndex(disk)).toBe(70);
  });

  it('has two blocks: damage to one, as by a crash in its middle, is no matter, and to both is refused', async () => {
    for (const bad of [0, 4096]) {
      const disk = await written();
      disk.flipBit(MARK, bad + 20);
      expect(await lastIndex(disk)).toBe(60);
      disk.flipBit(MARK, 20);
      disk.flipBit(MARK, 4096 + 20);
      await expectRefused(disk, MARK, 'both copies of the journal end mark are invalid');
    }
  });

  it('of another folder is refused', async () => {
    const [disk, other] = [await written(), await written()];
    const { journal } = await openJournal(other, {
      ...SMALL,
      directory: 'other/journal',
      incarnation: INCARNATION.replace('3', '4'),
    });
    await journal.close();
    disk.overwrite(MARK, other.bytes(endMarkPath('other/journal')).slice());
    await expectRefused(disk, MARK, 'both copies of the journal end mark are invalid');
  });

  it('waits for room, and the journal does not wait for it', async () => {
    const disk = new FaultyDisk();
    disk.fullPrefix = MARK;
    const { journal } = await openJournal(disk, SMALL);
    const writer = new GroupWriter(journal, GROUP);
    writer.state(1);
    for (let index = 1; index <= 60; index++) {
      writer.append(entry(index, 1, new Uint8Array(100)));
      await settle();
    }
    expect(writer.log.lastIndex).toBe(60);
    expect(journal.failure).toBeUndefined();
    expect(disk.paths()).not.toContain(MARK);
    disk.fullPrefix = undefined;
    await journal.close();
    expect(disk.paths()).toContain(MARK);
  });
});
