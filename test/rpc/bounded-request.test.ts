import type { MethodDefinition } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { RaftServiceService } from '../../gen/bellwether/raft/v1/raft_service.js';
import { AdminServiceService, AlterTopicConfigRequest } from '../../gen/bellwether/v1/admin_service.js';
import { LogServiceService, ProduceRequest } from '../../gen/bellwether/v1/log_service.js';
import { MetadataServiceService } from '../../gen/bellwether/v1/metadata_service.js';
import { MemoryBudget } from '../../src/base/memory-pool.js';
import { type DeferredRequest, RequestDecoder } from '../../src/rpc/bounded-request.js';

const { signal } = new AbortController();

function decoderOf<Req, Res>(method: MethodDefinition<Req, Res>, budget = new MemoryBudget(2 ** 24)) {
  const state = { turns: 0 };
  const decoder = new RequestDecoder(() => Promise.resolve(void (state.turns += 1)), budget);
  const { requestDeserialize } = decoder.bounded({ method })['method']!;
  return { state, deserialize: requestDeserialize as (bytes: Buffer) => DeferredRequest<Req> };
}

const PRODUCE = LogServiceService.produce.requestSerialize(
  ProduceRequest.create({
    topic: 't',
    partition: 3,
    recordBatch: Buffer.alloc(0),
    records: Array.from({ length: 10_000 }, (_, i) => ({ timestampMs: i, headers: [{ key: 'k' }] })),
  }),
);

it('decodes a request with many records over several turns, with the same result', async () => {
  const { state, deserialize } = decoderOf(LogServiceService.produce);
  expect(await deserialize(PRODUCE).decode(signal)).toEqual(ProduceRequest.decode(PRODUCE));
  expect(state.turns).toBeGreaterThan(3);
});

it('merges the entries of a map', async () => {
  const method = AdminServiceService.alterTopicConfig;
  const set = Object.fromEntries(Array.from({ length: 5_000 }, (_, i) => [`key${String(i)}`, 'value']));
  const request = AlterTopicConfigRequest.create({ set, reset: ['a'] });
  const { deserialize } = decoderOf(method);
  expect(await deserialize(method.requestSerialize(request)).decode(signal)).toEqual(request);
});

it('limits the requests that wait to be decoded, and releases their memory', async () => {
  const budget = new MemoryBudget(3 * PRODUCE.length);
  const { deserialize } = decoderOf(LogServiceService.produce, budget);
  const first = deserialize(PRODUCE).decode(signal);
  await expect(deserialize(PRODUCE).decode(signal)).rejects.toMatchObject({ outcome: 'NOT_APPLIED' });
  await first;
  expect(budget.usedBytes).toBe(0);
});

const NAMES = Buffer.alloc(1_000_000, Buffer.of(0x0a, 0));
const RECORDS = Buffer.alloc(1_000_000, Buffer.of(0x22, 0));
/** The varint 1,000,000. */
const SIZE = [0xc0, 0x84, 0x3d];

it.each([
  ['names behind a group', MetadataServiceService.metadata, [0x7b, 0x7c], NAMES],
  ['records behind a zero tag', LogServiceService.produce, [0x22, 0xc1, 0x84, 0x3d, 0], RECORDS],
  ['packed group IDs', RaftServiceService.readOffsets, [0x1a, ...SIZE], Buffer.alloc(1_000_000, 1)],
  ['fields of a sender', RaftServiceService.requestVote, [0x0a, ...SIZE], NAMES],
  ['senders in a heartbeat', RaftServiceService.heartbeat, [], NAMES],
])('rejects too many %s without decoding', (_, method, head, body) => {
  const { deserialize } = decoderOf(method as MethodDefinition<unknown, unknown>);
  expect(deserialize(Buffer.concat([Buffer.from(head), body]))).toMatchObject({ reason: 'INVALID_REQUEST' });
});
