import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { AppendEntriesRequest } from '../../../gen/bellwether/raft/v1/raft_service.js';
import { MessagePacer } from '../../../src/rpc/direct/message-pacer.js';
import { decodeRequestParts } from '../../../src/rpc/peers/append-parts.js';
import { PART_FIELDS_MAX } from '../../../src/wire/proto-fields.js';

function encode(request: Parameters<typeof AppendEntriesRequest.create>[0]): Buffer {
  return Buffer.from(AppendEntriesRequest.encode(AppendEntriesRequest.create(request)).finish());
}

function partsOf(bytes: Buffer): AppendEntriesRequest[] {
  return [...decodeRequestParts(bytes)].map(({ message }) => message);
}

it('decodes many appends and announcements in parts, in order', () => {
  const groups = Array.from({ length: 10_000 }, (_, groupId) => ({ groupId, term: 1 }));
  const parts = partsOf(encode({ sender: { brokerId: 'n2' }, appends: groups, announcements: groups }));
  expect(parts.length).toBeGreaterThan(5);
  expect(parts[0]?.sender?.brokerId).toBe('n2');
  expect(parts.flatMap(({ appends }) => appends)).toMatchObject(groups);
  expect(parts.flatMap(({ announcements }) => announcements)).toMatchObject(groups);
});

it('decodes an append with many entries as consecutive appends', () => {
  const entries = Array.from({ length: 30_000 }, (_, i) => ({ term: 2 + i, payload: Buffer.of(1) }));
  const header = { groupId: 3, term: 40_000, leaderCommit: 9, readRound: 5 };
  const bytes = encode({ appends: [{ ...header, prevLogIndex: 100, prevLogTerm: 1, entries }] });
  let count = 0;
  for (const append of partsOf(bytes).flatMap(({ appends }) => appends)) {
    expect(append).toMatchObject({ ...header, prevLogIndex: 100 + count, prevLogTerm: 1 + count });
    expect(append.entries[0]?.term).toBe(2 + count);
    expect(append.entries.length).toBeLessThan(PART_FIELDS_MAX);
    count += append.entries.length;
  }
  expect(count).toBe(entries.length);
});

it('rejects an announcement with too many fields', () => {
  const inSyncReplicas = Array.from({ length: 70_000 }, () => '');
  expect(() => partsOf(encode({ announcements: [{ inSyncReplicas }] }))).toThrow('too many fields');
});

it.each([
  ['one huge message', [Buffer.alloc(100_000, Buffer.of(0x12, 0))]],
  ['many small messages', Array.from({ length: 50_000 }, () => Buffer.of(0x12, 0))],
])('delivers %s over several ticks, and pauses the source meanwhile', async (_, messages) => {
  let delivered = 0;
  let isPaused = false;
  const pacer = new MessagePacer({
    decode: decodeRequestParts,
    deliver: ({ appends }) => (delivered += appends.length),
    onMalformed: () => expect.unreachable(),
    source: { pause: () => (isPaused = true), resume: () => (isPaused = false) },
  });
  for (const message of messages) pacer.push(message);
  expect(isPaused).toBe(true);
  for (let before = 0; pacer.queuedBytes > 0; await setImmediate()) {
    expect(delivered - before).toBeLessThanOrEqual(2 * PART_FIELDS_MAX);
    before = delivered;
  }
  expect({ delivered, isPaused }).toEqual({ delivered: 50_000, isPaused: false });
});
