/** Users with a quota are slowed down, and not refused. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Caller } from '../../../src/service/call/operation.js';
import type { Service } from '../../../src/service/service.js';
import { encodeRecordBatch } from '../../../src/records/batch-encode.js';
import { MiniCluster } from '../../broker/mini-cluster.js';
import { serviceOf } from '../tester.js';

const BYTES_PER_SECOND = 200_000;
const ALICE: Caller = { address: 'test', user: 'alice' };
const ROOT: Caller = { address: 'test', user: 'root' };
const CALL = { timeoutMs: 5_000 };
const T = { topic: 't', partition: 0 };

let cluster: MiniCluster;
let service: Service;

beforeEach(async () => {
  cluster = await MiniCluster.start(['n1']);
  const { broker } = cluster.at('n1');
  Object.assign(broker.options, { admins: ['root'] });
  service = serviceOf(broker);
  await cluster.until(() => broker.cluster.state.featureLevel > 1);
  const add = [{ right: 'manage', name: 't' }] as const;
  await cluster.answer(service.createTopic(ROOT, { ...T, awaitsLeaders: true }, CALL));
  await cluster.answer(service.addUser(ROOT, { user: 'alice', bytesPerSecond: BYTES_PER_SECOND }, CALL));
  await cluster.answer(service.changeGrants(ROOT, { user: 'alice', add, remove: [] }, CALL));
});

afterEach(() => {
  cluster.close();
});

/** Of about a second of the quota. */
function write() {
  const value = new Uint8Array(BYTES_PER_SECOND);
  const batch = encodeRecordBatch([{ key: undefined, value, headers: [], timestampMs: 1 }]);
  return { ...T, acks: 'all', batch } as const;
}

async function msOf(work: () => Promise<unknown>): Promise<number> {
  const sinceMs = cluster.clock.monotonicMs();
  await cluster.answer(work());
  return cluster.clock.monotonicMs() - sinceMs;
}

it('single calls wait until what was written and read before is made up for, each for itself', async () => {
  const produce = (caller: Caller) => msOf(() => service.produce(caller, write(), CALL));
  const fetch = (caller: Caller) =>
    msOf(() => service.fetch(caller, { ...T, offset: 0, waitMs: 0, allowFollower: false }, CALL));
  // A second's worth is free for whoever was idle.
  for (const call of [produce, fetch]) {
    expect(await call(ALICE)).toBeLessThan(100);
    expect(await call(ALICE)).toBeLessThan(100);
    const thirdMs = await call(ALICE);
    expect(thirdMs).toBeGreaterThan(900);
    expect(thirdMs).toBeLessThan(1_100);
    expect(await call(ROOT)).toBeLessThan(100);
  }
});

it('a stream of writes is read no faster than the quota, and all of it is answered', async () => {
  const client = {
    isFull: false,
    isPaused: false,
    answers: 0,
    respond: () => {
      client.answers += 1;
    },
    pause: () => {
      client.isPaused = true;
    },
    resume: () => {
      client.isPaused = false;
    },
    close: () => undefined,
  };
  const stream = await service.openProduceStream(ALICE, client, CALL);
  for (let id = 0; id < 3; id++) stream.enqueue({ id, request: write(), timeoutMs: 5_000 });
  await cluster.until(() => client.answers === 3);
  expect(client.isPaused).toBe(true);
  expect(stream.throttleMs).toBeGreaterThan(1_000);
  await cluster.run(1_000);
  expect(client.isPaused).toBe(true);
  await cluster.run(1_100);
  expect(client.isPaused).toBe(false);
});

it('a reader gets no more at once than the quota of a second', async () => {
  for (let n = 0; n < 3; n++) await cluster.answer(service.produce(ROOT, write(), CALL));
  const sent: number[] = [];
  const sink = {
    isClosed: false,
    isFull: false,
    send: ({ batches }: { readonly batches: readonly Uint8Array[] }, offset: number) => {
      if (batches.length > 0) sent.push(cluster.clock.monotonicMs());
      return offset + batches.length;
    },
    onChange: () => undefined,
  };
  const range = { start: 0, endOffset: 3, untilEnd: false, allowFollower: false };
  await cluster.answer(service.consume(ALICE, { ...T, ...range, sink }, CALL));
  const [first = 0, , third = 0] = sent;
  expect(sent).toHaveLength(3);
  expect(third - first).toBeGreaterThan(900);
});
