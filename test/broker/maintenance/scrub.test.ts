/** The scrub finds damage that no reader has met, and leaves alone what the log no longer has. */
import { expect, it } from 'vitest';

import { TaskScheduler } from '../../../src/base/task-scheduler.js';
import { Repairs, type Replica } from '../../../src/broker/maintenance/repairs.js';
import { Scrub, SCRUB_INITIAL_DELAY_MS } from '../../../src/broker/maintenance/scrub.js';
import { asRaftGroupId } from '../../../src/raft/types.js';
import { FaultyDisk, settle } from '../../storage/faulty-file-system.js';
import { entry, GroupWriter, openJournal, snapshotOf } from '../../storage/journal-harness.js';
import { ManualClock } from '../manual-clock.js';

/** Each has a sample of its own. */
const PAYLOAD_BYTES = 5_000;
const ENTRIES = Array.from({ length: 12 }, (_, i) => entry(i + 1, 1, new Uint8Array(PAYLOAD_BYTES).fill(i)));
const FRAME_BYTES = PAYLOAD_BYTES + 40;
const OPTIONS = { fileBytes: 20_000, segmentBytes: 200_000, preallocateBytes: 512, checkpointFiles: 1 };

it('mends what the log has, and does not miss what was deleted before it', async () => {
  const disk = new FaultyDisk();
  const { journal } = await openJournal(disk, OPTIONS);
  journal.listen({ onDurable: () => undefined, onFailed: () => undefined });
  const writer = new GroupWriter(journal, 1);
  writer.state(1, 'n1');
  for (const each of ENTRIES) {
    writer.append(each);
    await settle();
  }
  for (let i = 0; i < 100; i++) await settle();
  const path = disk.paths().find((each) => /segments.*log$/.test(each)) ?? '';
  const whole = Buffer.from(disk.bytes(path));
  // Entries 2 and 6, of which the log has the second only.
  for (const index of [2, 6]) disk.flipBit(path, (index - 1) * FRAME_BYTES + 100);
  disk.kill();
  const { groups } = await openJournal(disk, OPTIONS);
  const { log } = groups.get(asRaftGroupId(1))!;
  log.install(snapshotOf(4, 1, 'state', 'n1'));

  const clock = new ManualClock();
  const said: string[] = [];
  const replica: Replica = { log, voters: ['n1', 'n2'] };
  const repairs = new Repairs({
    self: 'n1',
    // It has deleted nothing yet.
    transport: { readEntries: (_to, _group, from) => Promise.resolve(ENTRIES.slice(from - 1)) },
    replica: () => replica,
    canRepairFrom: () => true,
    log: (message) => said.push(message),
  });
  const scrub = new Scrub({
    clock,
    tasks: new TaskScheduler(clock),
    repairs,
    replicas: () => [replica],
    log: (message) => said.push(message),
    failed: (error) => {
      throw error;
    },
  });
  scrub.start();
  clock.advance(SCRUB_INITIAL_DELAY_MS);
  for (let i = 0; i < 100; i++) {
    await settle();
    clock.advance(1_000);
  }
  scrub.stop();
  const now = Buffer.from(disk.bytes(path));
  const sixth = 5 * FRAME_BYTES;
  expect(now.subarray(sixth, sixth + FRAME_BYTES).equals(whole.subarray(sixth, sixth + FRAME_BYTES))).toBe(
    true,
  );
  expect(now.equals(whole)).toBe(false);
  expect(said).toEqual([]);
  // Asked for all the same, as by a reader, it is no defect that nobody has it.
  const [segment] = log.stored?.segments ?? [];
  const second = { index: ENTRIES[1]!.index, position: FRAME_BYTES };
  await expect(repairs.entries(replica, segment!, second)).rejects.toMatchObject({
    reason: 'STORAGE_CORRUPT',
  });
});
