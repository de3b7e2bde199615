import { afterEach, describe, expect, it } from 'vitest';
import { ProduceLanes, type ProduceOutcome } from '../../../src/service/records/produce-lanes.js';
import type { Acks } from '../../../src/broker/partition/partition-host.js';
import { shuttingDown } from '../../../src/broker/base/errors.js';
import { BellwetherError } from '../../../src/errors/bellwether-error.js';
import { encodeRecordBatch } from '../../../src/records/batch-encode.js';
import { MiniCluster } from '../../broker/mini-cluster.js';
import { PRODUCE_LIMITS } from '../../../src/service/admission/produce-limits.js';
import { ask, clientStateOf, serviceOf } from '../tester.js';

let cluster: MiniCluster;

afterEach(() => {
  cluster.close();
});

function batchOf(bytes: number): Uint8Array {
  return encodeRecordBatch([{ key: undefined, value: new Uint8Array(bytes), headers: [], timestampMs: 1 }]);
}

class Client {
  readonly answers: { readonly id: number; readonly outcome: ProduceOutcome }[] = [];
  readonly lanes: ProduceLanes;
  #next = 0;

  constructor(id: string, address = 'client') {
    const { broker } = cluster.at(id);
    this.lanes = new ProduceLanes(broker, clientStateOf(broker), {
      address,
      respond: (answered, outcome) => this.answers.push({ id: answered, outcome }),
      onBacklogChanged: () => undefined,
    });
  }

  send(
    options: { acks?: Acks; timeoutMs?: number; topic?: string; partition?: number; bytes?: number } = {},
  ): void {
    const { acks = 'all', timeoutMs = 2_000, topic = 'orders', partition = 0, bytes = 1 } = options;
    this.lanes.enqueue({
      id: this.#next,
      request: { topic, partition, acks, batch: batchOf(bytes) },
      timeoutMs,
    });
    this.#next += 1;
  }

  async answered(): Promise<readonly (number | string)[]> {
    await cluster.until(() => this.answers.length === this.#next);
    return this.answers.map(({ outcome }) =>
      outcome instanceof BellwetherError ? outcome.reason : (outcome.baseOffset ?? -1),
    );
  }

  get ids(): number[] {
    return this.answers.map(({ id }) => id);
  }
}

async function led(partitions = 1, tuning = {}): Promise<{ leader: string; client: Client }> {
  cluster = await MiniCluster.start(['n1', 'n2', 'n3'], tuning);
  await cluster.createTopic('n1', { topic: 'orders', partitions });
  const leader = await cluster.elected('orders');
  return { leader, client: new Client(leader) };
}

function holdFollowers(leader: string, isHeld: boolean): void {
  for (const id of cluster.ids) {
    const disk = cluster.disk(id);
    disk.holdSyncs = isHeld && id !== leader;
    if (!isHeld) disk.releaseSyncs();
  }
}

describe('ProduceLanes', () => {
  it('answers in the order of the requests, though a later one times out first', async () => {
    const { leader, client } = await led();
    holdFollowers(leader, true);
    client.send({ timeoutMs: 200 });
    client.send({ timeoutMs: 20 });
    client.send({ acks: 'none' });
    await cluster.run(100);
    expect(client.answers).toEqual([]);
    expect(await client.answered()).toEqual(['COMMIT_TIMEOUT', 'COMMIT_TIMEOUT', -1]);
    expect(client.ids).toEqual([0, 1, 2]);
    holdFollowers(leader, false);
  });

  it('does not have one partition wait for another', async () => {
    const { leader, client } = await led(2);
    expect(await cluster.elected('orders', 1)).not.toBe(leader);
    holdFollowers(leader, true);
    client.send({ timeoutMs: 200 });
    client.send({ partition: 1 });
    await cluster.run(20);
    expect(client.ids).toEqual([1]);
    expect(await client.answered()).toEqual(['NOT_LEADER', 'COMMIT_TIMEOUT']);
    holdFollowers(leader, false);
  });

  it('keeps the order of writes that wait for a hand-over to end', async () => {
    const { leader, client } = await led();
    const { broker } = cluster.at(leader);
    const group = broker.raftGroup(cluster.group('orders'));
    holdFollowers(leader, true);
    client.send();
    await cluster.run(5);
    // Nobody catches up, so the hand-over ends here, and what waited is taken after all.
    group?.raft.transferLeadership(cluster.clock.monotonicMs(), undefined, 100, 'REQUESTED');
    for (let i = 0; i < 5; i++) client.send();
    await cluster.run(250);
    holdFollowers(leader, false);
    expect(await client.answered()).toEqual([0, 1, 2, 3, 4, 5]);
  });

  it('holds writes back while the partition has too many uncommitted bytes, and refuses none', async () => {
    const { leader, client } = await led(1, { uncommittedBytesMax: 5_000 });
    holdFollowers(leader, true);
    for (let i = 0; i < 20; i++) client.send({ bytes: 1_000 });
    await cluster.run(50);
    expect(client.answers).toEqual([]);
    holdFollowers(leader, false);
    expect(await client.answered()).toEqual(Array.from({ length: 20 }, (_, i) => i));
  });

  it('says so when there was no room in time', async () => {
    const { leader, client } = await led(1, { uncommittedBytesMax: 1_500 });
    holdFollowers(leader, true);
    client.send({ bytes: 1_000, timeoutMs: 100 });
    client.send({ bytes: 1_000, timeoutMs: 50 });
    expect(await client.answered()).toEqual(['COMMIT_TIMEOUT', 'UNCOMMITTED_BYTES_EXCEEDED']);
    holdFollowers(leader, false);
  });

  it('is full at the request limit, and not after the responses', async () => {
    const { leader, client } = await led();
    holdFollowers(leader, true);
    for (let i = 0; i < PRODUCE_LIMITS.streamRequestsMax; i++) client.send();
    expect(client.lanes.isFull).toBe(true);
    holdFollowers(leader, false);
    await client.answered();
    expect([client.lanes.isFull, client.lanes.inFlight]).toEqual([false, 0]);
  });

  it('rejects a batch when the memory budget is exhausted, and frees the memory of finished batches', async () => {
    const { leader, client } = await led();
    const budget = cluster.at(leader).broker.memory.budgets.produce;
    budget.add(budget.limitBytes);
    client.send();
    expect(await client.answered()).toEqual(['UNANSWERED_BYTES_EXCEEDED']);
    budget.add(-budget.limitBytes);
    client.send();
    expect(await client.answered()).toEqual(['UNANSWERED_BYTES_EXCEEDED', 0]);
    expect(budget.usedBytes).toBe(0);
  });
});

/** More small batches than the minimum window holds. */
const FLOOD = 800;

function logEnd(leader: string, topic = 'orders'): number {
  return cluster.at(leader).broker.replica(cluster.group(topic))?.log.logEndOffset ?? -1;
}

/** Creates a topic with one replica on `leader`, which commits without the followers. */
async function createLocalTopic(leader: string): Promise<void> {
  await cluster.createTopic(leader, { topic: 'light', assignments: [[leader]] });
  await cluster.elected('light');
}

describe('overload control', () => {
  it('appends synchronously on an unloaded broker', async () => {
    const { leader, client } = await led();
    await cluster.run(1);
    client.send();
    expect(logEnd(leader)).toBe(1);
  });

  it.each<Acks>(['none', 'leader', 'all'])('limits uncommitted batches with acks=%s', async (acks) => {
    const { leader, client } = await led();
    holdFollowers(leader, true);
    for (let i = 0; i < FLOOD; i++) client.send({ acks });
    await cluster.run(20);
    expect(logEnd(leader)).toBeLessThanOrEqual(PRODUCE_LIMITS.windowBytesMin / PRODUCE_LIMITS.batchCostBytes);
    expect(client.lanes.isFull).toBe(true);
    holdFollowers(leader, false);
    expect(await client.answered()).toEqual(
      Array.from({ length: FLOOD }, (_, i) => (acks === 'none' ? -1 : i)),
    );
    await cluster.run(20);
    expect([logEnd(leader), cluster.at(leader).broker.memory.budgets.produce.usedBytes]).toEqual([FLOOD, 0]);
  });

  it('fails a unary batch that timed out in the queue as NOT_APPLIED, and never appends it', async () => {
    const { leader } = await led();
    const service = ask(cluster.at(leader).broker, 30);
    holdFollowers(leader, true);
    const writes = Array.from({ length: FLOOD }, () =>
      service
        .produce({ topic: 'orders', partition: 0, acks: 'all', batch: batchOf(1) })
        .catch((error: unknown) => error),
    );
    const errors = await cluster.answer(Promise.all(writes));
    const unapplied = errors.filter(
      (error) => error instanceof BellwetherError && error.outcome === 'NOT_APPLIED',
    );
    holdFollowers(leader, false);
    await cluster.run(100);
    expect(unapplied.length).toBeGreaterThan(0);
    expect(logEnd(leader)).toBe(FLOOD - unapplied.length);
  });

  it.each(['client', 'other'])('admits another topic from %s while the window is full', async (address) => {
    const { leader, client } = await led();
    await createLocalTopic(leader);
    holdFollowers(leader, true);
    for (let i = 0; i < FLOOD; i++) client.send();
    await cluster.run(5);
    const light = new Client(leader, address);
    light.send({ topic: 'light', timeoutMs: 20 });
    expect(await light.answered()).toEqual([0]);
    expect(client.answers).toEqual([]);
  });

  it('does not let a stalled partition block the other partitions of its client and topic', async () => {
    cluster = await MiniCluster.start(['n1', 'n2', 'n3']);
    const assignments = [
      ['n1', 'n2'],
      ['n1', 'n3'],
    ];
    await cluster.createTopic('n1', { topic: 'orders', assignments });
    expect([await cluster.elected('orders'), await cluster.elected('orders', 1)]).toEqual(['n1', 'n1']);
    const client = new Client('n1');
    cluster.disk('n2').holdSyncs = true;
    for (let i = 0; i < FLOOD; i++) client.send();
    await cluster.run(5);
    client.send({ partition: 1 });
    await cluster.until(() => client.answers.length > 0);
    expect(client.answers).toMatchObject([{ id: FLOOD, outcome: { baseOffset: 0 } }]);
    expect(client.lanes.isFull).toBe(false);
  });

  it('rejects waiting batches and frees all memory after losing the leadership', async () => {
    const { leader, client } = await led();
    holdFollowers(leader, true);
    for (let i = 0; i < FLOOD; i++) client.send({ acks: 'none', timeoutMs: 30_000 });
    await cluster.run(5);
    for (const id of cluster.ids) if (id !== leader) cluster.crash(id);
    expect((await client.answered()).at(-1)).toBe('NO_LEADER');
    await cluster.run(2 * PRODUCE_LIMITS.checkIntervalMs);
    expect(cluster.at(leader).broker.memory.budgets.produce.usedBytes).toBe(0);
  });

  it('fails waiting batches immediately at shutdown, and acknowledges the appended batches', async () => {
    const { leader, client } = await led();
    holdFollowers(leader, true);
    for (let i = 0; i < FLOOD; i++) client.send();
    await cluster.run(5);
    const appended = logEnd(leader);
    clientStateOf(cluster.at(leader).broker).streams.stop(shuttingDown(leader));
    holdFollowers(leader, false);
    const expected = Array.from({ length: FLOOD }, (_, i) => (i < appended ? i : 'SHUTTING_DOWN'));
    expect(await client.answered()).toEqual(expected);
    expect(logEnd(leader)).toBe(appended);
  });

  it('reserves memory for light clients', async () => {
    const { leader, client } = await led();
    const budget = cluster.at(leader).broker.memory.budgets.produce;
    budget.add(budget.limitBytes * (1 - PRODUCE_LIMITS.reservedFraction));
    for (let i = 0; i < 3; i++) client.send({ bytes: 600_000 });
    const light = new Client(leader, 'other');
    light.send();
    expect((await client.answered())[2]).toBe('UNANSWERED_BYTES_EXCEEDED');
    expect(await light.answered()).toEqual([expect.any(Number)]);
  });

  it('accepts a new producer beside 5,000 idle produce streams', async () => {
    const { leader } = await led();
    const service = serviceOf(cluster.at(leader).broker);
    const outcomes: ProduceOutcome[] = [];
    const ignore = (): void => undefined;
    const respond = (_id: number, outcome: ProduceOutcome): void => void outcomes.push(outcome);
    const client = { isFull: false, respond, pause: ignore, resume: ignore, close: ignore };
    const open = (address: string) => service.openProduceStream({ address }, client, { timeoutMs: Infinity });
    await Promise.all(Array.from({ length: 5_000 }, (_, i) => open(String(i))));
    const request = { topic: 'orders', partition: 0, acks: 'all' as const, batch: batchOf(1) };
    (await open('new')).enqueue({ id: 0, request, timeoutMs: 100 });
    await cluster.until(() => outcomes.length > 0);
    expect(outcomes).toMatchObject([{ baseOffset: 0 }]);
  });
});
