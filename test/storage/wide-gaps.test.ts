/** Reads of a file of the journal that three groups with large entries share as a segment. */
import { crc32 } from 'node:zlib';
import { expect, it, vi } from 'vitest';
import { asLogIndex, type Entry } from '../../src/raft/types.js';
import { INDEX_ENTRY_BYTES } from '../../src/storage/format/segment.js';
import { FaultyDisk, settle } from './faulty-file-system.js';
import { entry, GroupWriter, openJournal } from './journal-harness.js';

const ENTRIES = Array.from({ length: 24 }, (_, i) =>
  entry(i + 1, 1, Buffer.alloc(70_000 + 9_001 * (i % 5), i)),
);

const sums = (entries: readonly Entry[]) => entries.map(({ index, payload }) => [index, crc32(payload)]);

async function shared() {
  const disk = new FaultyDisk();
  const fileSystem = disk.mount();
  const { journal } = await openJournal(disk, {
    fileSystem,
    fileBytes: 5_000_000,
    cacheBytes: 0,
    checkpointFiles: 1,
  });
  const writers = [1, 2, 3].map((group) => new GroupWriter(journal, group));
  const { log } = writers[0]!;
  journal.listen({
    onDurable: () => undefined,
    onFailed: () => undefined,
    mayKeepFiles: () => true,
    repairSegment: async (_, { segment }) => {
      await log.repair?.indexEntries(segment, segment.first);
    },
  });
  for (let at = 0; at < ENTRIES.length; at += 2) {
    for (const writer of writers) {
      writer.state(1, 'n1');
      writer.append(...ENTRIES.slice(at, at + 2));
    }
    await settle();
  }
  await expect.poll(() => log.storedLastIndex).toBe(20);
  const read = (from: number, bytesMax: number) =>
    log.readEntries(asLogIndex(from), asLogIndex(21), bytesMax);
  return { disk, fileSystem, read };
}

it('reads hardly more bytes than the group has', async () => {
  const { fileSystem, read } = await shared();
  const readAt = vi.spyOn(fileSystem, 'readAt');
  const entries = await read(1, 10_000_000);
  expect(sums(entries)).toEqual(sums(ENTRIES.slice(0, 20)));
  const readBytes = readAt.mock.calls.reduce((sum, [, into]) => sum + into.length, 0);
  expect(readBytes / entries.reduce((sum, { payload }) => sum + payload.length, 0)).toBeCloseTo(1, 2);
});

it.each([1, 100_000, 250_000, 1_000_000])(
  'finds what fits into %i bytes, from each entry on',
  async (bytesMax) => {
    const { read } = await shared();
    for (let from = 1; from <= 20; from++) {
      let bytes = 0;
      const fitting = ENTRIES.slice(from - 1, 20).filter(
        ({ payload }, nth) => (bytes += payload.length) <= bytesMax || nth === 0,
      );
      expect(sums(await read(from, bytesMax))).toEqual(sums(fitting));
    }
  },
);

it.each([
  ['the gap', 2],
  ['the entry behind the gap', 3],
])('reads all when the sample of %s is damaged', async (_, nth) => {
  const { disk, fileSystem, read } = await shared();
  const path = disk.paths().find((each) => /segments\/1\/.*index$/.test(each));
  const index = await fileSystem.open(path!, { create: false });
  await index.write([Buffer.alloc(4)], nth * INDEX_ENTRY_BYTES + 6);
  expect(sums(await read(1, 10_000_000))).toEqual(sums(ENTRIES.slice(0, 20)));
});
