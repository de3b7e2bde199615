/** Damage that leaves nothing to go by: a segment is written anew with what other replicas have. */
import { expect, it } from 'vitest';

import { Repairs, type Replica } from '../../../src/broker/maintenance/repairs.js';
import { asRaftGroupId, asLogIndex } from '../../../src/raft/types.js';
import { FaultyDisk, settle } from '../../storage/faulty-file-system.js';
import { entry, GroupWriter, openJournal } from '../../storage/journal-harness.js';

const OPTIONS = { fileBytes: 20_000, preallocateBytes: 512, cacheBytes: 0, checkpointFiles: 1 };
const LAST = 12;
const ENTRIES = Array.from({ length: LAST }, (_, i) => entry(i + 1, 1, `${i + 1}${'x'.repeat(2_000)}`));
const FRAME_HEADER_BYTES = 40;

it('finds its way in a file of the journal though the index and the header of a frame are damaged', async () => {
  const disk = new FaultyDisk();
  const { journal } = await openJournal(disk, OPTIONS);
  journal.listen({ onDurable: () => undefined, onFailed: () => undefined, mayKeepFiles: () => true });
  const [writer, other] = [new GroupWriter(journal, 1), new GroupWriter(journal, 2)];
  for (const each of [writer, other]) each.state(1, 'n1');
  for (const each of ENTRIES) {
    writer.append(each);
    other.append(entry(each.index, 1, 'y'.repeat(500)));
    await settle();
  }
  for (let i = 0; i < 100; i++) await settle();
  const path = disk.paths().find((each) => /segments\/1\/.*log$/.test(each)) ?? '';
  expect(Buffer.from(disk.bytes(path).subarray(0, 8)).toString()).toBe('BWJOURNL');
  const index = path.replace(/log$/, 'index');
  for (let at = 0; at < disk.bytes(index).length; at += 26) disk.flipBit(index, at);
  const third = Buffer.from(disk.bytes(path)).indexOf(`3${'x'.repeat(100)}`);
  disk.flipBit(path, third - FRAME_HEADER_BYTES + 5);
  disk.kill();

  const { journal: again, groups } = await openJournal(disk, OPTIONS);
  const { log } = groups.get(asRaftGroupId(1))!;
  const replica: Replica = { log, voters: ['n1', 'n2'] };
  const repairs = new Repairs({
    self: 'n1',
    transport: { readEntries: (_to, _group, from) => Promise.resolve(ENTRIES.slice(from - 1)) },
    replica: () => replica,
    canRepairFrom: () => true,
    log: () => undefined,
  });
  again.listen({
    onDurable: () => undefined,
    onFailed: (error) => {
      throw error;
    },
    repairSegment: (group, damage) => repairs.repairSegment(group, damage),
  });
  const read = await log.readEntries(asLogIndex(1), asLogIndex(LAST + 1), 1_000_000);
  expect(read.map(({ payload }) => Buffer.from(payload).toString())).toEqual(
    ENTRIES.map(({ payload }) => Buffer.from(payload).toString()),
  );
});
