/** Damage in the segments of one group, of which another replica has the entries. */
import { describe, expect, it } from 'vitest';

import { asRaftGroupId, asLogIndex, type Entry } from '../../../src/raft/types.js';
import type { GroupLog } from '../../../src/storage/raft-log/group-log.js';
import type { JournalOptions } from '../../../src/storage/journal/journal-options.js';
import { FaultyDisk, settle } from '../faulty-file-system.js';
import { entry, GroupWriter, logText, openJournal, rejection } from '../journal-harness.js';
import { CorruptSegmentError } from '../../../src/storage/format/corrupt-segment-error.js';

const SMALL: Partial<JournalOptions> = {
  fileBytes: 20_000,
  segmentBytes: 12_000,
  preallocateBytes: 512,
  cacheBytes: 0,
  checkpointFiles: 1,
};
const ONE = asRaftGroupId(1);
const LAST = 40;
const ENTRIES = Array.from({ length: LAST }, (_, i) =>
  entry(i + 1, 1, `${i + 1} ${'x'.repeat(40 * (i % 30))}`),
);

/** A disk whose group 1 has its first entries in segments: copied there, or in files of the journal, between those of group 2. */
async function written(keepsFiles = false): Promise<FaultyDisk> {
  const disk = new FaultyDisk();
  const { journal } = await openJournal(disk, SMALL);
  const mayKeepFiles = (): boolean => keepsFiles;
  journal.listen({ onDurable: () => undefined, onFailed: () => undefined, mayKeepFiles });
  const [writer, other] = [new GroupWriter(journal, 1), new GroupWriter(journal, 2)];
  writer.state(1, 'n1');
  other.state(1, 'n1');
  for (const each of ENTRIES) {
    writer.append(each);
    if (keepsFiles && each.index % 3 === 0) other.append(entry(each.index / 3, 1, 'y'.repeat(700)));
    await settle();
  }
  for (let i = 0; i < 100; i++) await settle();
  return disk;
}

function filesOf(disk: FaultyDisk, kind: '.log' | '.index'): string[] {
  return disk.paths().filter((path) => path.startsWith('data/segments/1/') && path.endsWith(kind));
}

/** Opens the group with somebody to ask; `asked` lists from where on. */
async function opened(
  disk: FaultyDisk,
  asked: number[],
  others: readonly Entry[] = ENTRIES,
): Promise<GroupLog> {
  disk.kill();
  const { journal, groups } = await openJournal(disk, SMALL);
  const { log } = groups.get(ONE)!;
  journal.listen({
    onDurable: () => undefined,
    onFailed: (error) => {
      throw error;
    },
    async repairSegment(group, { segment, place }) {
      expect(group).toBe(ONE);
      const fetch = (from: number): Promise<readonly Entry[]> => {
        asked.push(from);
        return Promise.resolve(others.slice(from - 1, from + 2));
      };
      if (place === undefined) await log.repair?.indexEntries(segment, segment.first);
      else await log.repair?.entries(segment, place, fetch);
    },
  });
  return log;
}

/** A segment that was not copied. */
function isJournalFile(disk: FaultyDisk, path: string): boolean {
  return Buffer.from(disk.bytes(path).subarray(0, 8)).toString('latin1') === 'BWJOURNL';
}

/** A segment may have grown meanwhile. */
function startsWith(bytes: Uint8Array, start: Buffer): boolean {
  return start.equals(bytes.subarray(0, start.length));
}

async function readAll(log: GroupLog): Promise<string[]> {
  const found: string[] = [];
  while (found.length < LAST) {
    const from = asLogIndex(found.length + 1);
    const read = await log.readEntries(from, asLogIndex(LAST + 1), 5_000);
    found.push(...read.map(({ payload }) => Buffer.from(payload).toString()));
  }
  return found;
}

const WHOLE = ENTRIES.map(({ payload }) => Buffer.from(payload).toString());

describe('a damaged segment', () => {
  it('gives readers what stood there, wherever it is damaged, and is whole again afterwards', async () => {
    const disk = await written();
    const paths = [...filesOf(disk, '.log'), ...filesOf(disk, '.index')];
    expect(paths.length).toBeGreaterThanOrEqual(4);
    let looked = 0;
    let left = 0;
    for (const path of paths) {
      const before = Buffer.from(disk.bytes(path));
      for (let at = 0; at < before.length; at += 97) {
        disk.flipBit(path, at);
        const asked: number[] = [];
        expect(await readAll(await opened(disk, asked)), `${path} byte ${at}`).toEqual(WHOLE);
        expect(asked.length).toBeLessThanOrEqual(1);
        // What is between two entries says nothing, and is left alone.
        const isLeft = path.endsWith('.index') || asked.length === 0;
        expect(isLeft || startsWith(disk.bytes(path), before), `${path} byte ${at}`).toBe(true);
        left += isLeft ? 1 : 0;
        looked += 1;
        const again: number[] = [];
        await readAll(await opened(disk, again));
        expect(again).toEqual([]);
        disk.overwrite(path, new Uint8Array(before));
      }
    }
    expect(left / looked).toBeLessThan(0.1);
  });

  it('is mended in a file of the journal too, and nothing of others is touched', async () => {
    const disk = await written(true);
    const others = async (): Promise<string[]> => {
      const { groups } = await openJournal(disk, SMALL);
      return logText(groups.get(asRaftGroupId(2))!.log);
    };
    const before = await others();
    expect(before).toHaveLength(13);
    const paths = filesOf(disk, '.log');
    expect(paths.map((path) => isJournalFile(disk, path))).toContain(true);
    for (const path of [...paths, ...filesOf(disk, '.index')]) {
      const whole = new Uint8Array(disk.bytes(path));
      for (let at = 0; at < whole.length; at += 97) {
        const damaged = whole.slice();
        damaged[at] = (damaged[at] ?? 0) ^ 0x10;
        disk.overwrite(path, damaged);
        const asked: number[] = [];
        expect(await readAll(await opened(disk, asked)), `${path} byte ${at}`).toEqual(WHOLE);
        expect(asked.length).toBeLessThanOrEqual(1);
        disk.overwrite(path, whole);
      }
    }
    expect(await others()).toEqual(before);
  });

  it('is mended in a file of the journal though its index is damaged as well', async () => {
    const disk = await written(true);
    const path = filesOf(disk, '.log').find((each) => isJournalFile(disk, each)) ?? '';
    const index = path.replace(/log$/, 'index');
    for (let at = 30; at < disk.bytes(index).length; at += 26) disk.flipBit(index, at);
    // In the payloads: those of this group have "x", those of the other "y".
    const bytes = Buffer.from(disk.bytes(path));
    disk.flipBit(path, bytes.indexOf('x'.repeat(300), 9_000) + 100);
    const asked: number[] = [];
    expect(await readAll(await opened(disk, asked))).toEqual(WHOLE);
    expect(asked).toHaveLength(1);
  });

  it('may lack its end, or a long stretch', async () => {
    const disk = await written();
    for (const path of filesOf(disk, '.log')) {
      const before = Buffer.from(disk.bytes(path));
      disk.overwrite(path, new Uint8Array(before.subarray(0, 1_000)));
      expect(await readAll(await opened(disk, []))).toEqual(WHOLE);
      expect(startsWith(disk.bytes(path), before)).toBe(true);
      disk.overwrite(path, new Uint8Array(before).fill(0, 500, 4_000));
      expect(await readAll(await opened(disk, []))).toEqual(WHOLE);
      expect(startsWith(disk.bytes(path), before)).toBe(true);
    }
  });

  it('fails its readers, and nobody else, while no other replica has what stood there', async () => {
    const disk = await written();
    const [path = ''] = filesOf(disk, '.log');
    disk.flipBit(path, 50);
    const log = await opened(disk, [], []);
    const error = await rejection(readAll(log));
    expect(error).toBeInstanceOf(CorruptSegmentError);
    expect(error).toMatchObject({ reason: 'STORAGE_CORRUPT', metadata: { file: path } });
    // The journal goes on: what is behind the segment is read as before.
    expect(await log.readEntries(asLogIndex(LAST), asLogIndex(LAST + 1), 5_000)).toHaveLength(1);
  });

  it('is mended as far as others have what stood there', async () => {
    const disk = await written();
    const [path = ''] = filesOf(disk, '.log');
    const bytes = new Uint8Array(disk.bytes(path));
    // Of the first entry, and of one further on in the same stretch.
    for (const at of [41, 3_000]) bytes[at] = (bytes[at] ?? 0) ^ 1;
    disk.overwrite(path, bytes);
    const log = await opened(disk, [], ENTRIES.slice(0, 1));
    expect(await log.readEntries(asLogIndex(1), asLogIndex(2), 5_000)).toHaveLength(1);
    await expect(readAll(log)).rejects.toBeInstanceOf(CorruptSegmentError);
  });

  it('is mended after a read that cannot wait', async () => {
    const disk = await written();
    const [path = ''] = filesOf(disk, '.log');
    disk.flipBit(path, 50);
    const log = await opened(disk, []);
    expect(() => logText(log)).toThrow(path);
    for (let i = 0; i < 20; i++) await settle();
    expect(logText(log)).toHaveLength(LAST);
  });
});
