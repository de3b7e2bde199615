import { beforeEach, describe, expect, it } from 'vitest';
import { INT32_MAX } from '../../src/base/limits.js';
import { ConsumerGroup } from '../../src/groups/consumer-group.js';
import { type ConsumerHeartbeat, consumerHeartbeat } from '../../src/groups/consumer-heartbeat.js';
import type { MemberStream } from '../../src/groups/consumer-member.js';
import { INITIAL_REBALANCE_DELAY_MS } from '../../src/groups/group-ports.js';
import { isGroupRejection } from '../../src/groups/membership.js';
import { settled, Watched } from '../broker/outcomes.js';
import { TestShard } from './test-shard.js';

const SESSION_MS = 10_000;
const REBALANCE_MS = 3_000;
const ALL = [0, 1, 2, 3];

let shard: TestShard;
let group: ConsumerGroup;

beforeEach(() => {
  shard = new TestShard();
  shard.topics.set('t', ALL);
  group = new ConsumerGroup(shard.ports());
});

function failOver(): void {
  group.close({ refusal: 'notCoordinator' });
  shard.endTerm();
  group = new ConsumerGroup(shard.ports());
  group.restore(shard.stored);
}

async function pass(ms = 0): Promise<void> {
  shard.clock.advance(ms);
  await settled();
}

/** Returns the refusal, or the epoch and the assignment. */
async function beat(memberId: string, epoch: number, fields: Partial<ConsumerHeartbeat> = {}) {
  const client = { clientId: 'c', clientAddress: '', sessionTimeoutMs: SESSION_MS };
  const result = await consumerHeartbeat(group, { memberId, epoch, ...client, ...fields });
  return isGroupRejection(result) ? result.refusal : [result.epoch, result.assignment?.toSorted()];
}

function join(memberId: string, fields: Partial<ConsumerHeartbeat> = {}) {
  return beat(memberId, 0, { topics: ['t'], owned: [], rebalanceTimeoutMs: REBALANCE_MS, ...fields });
}

/** Member a is at epoch 1, and has been told to give partitions 0 and 1 to b. */
async function revoking(fieldsOfA: Partial<ConsumerHeartbeat> = {}): Promise<void> {
  expect(await join('a', fieldsOfA)).toEqual([1, ALL]);
  expect(await join('b')).toEqual([2, []]);
  expect(await beat('a', 1, { owned: ALL })).toEqual([1, [2, 3]]);
}

/** Both members are at epoch 2. Member a owns partitions 2 and 3. */
async function stable(fieldsOfA: Partial<ConsumerHeartbeat> = {}): Promise<void> {
  await revoking(fieldsOfA);
  expect(await beat('a', 1, { owned: [2, 3] })).toEqual([2, [2, 3]]);
  expect(await beat('b', 2)).toEqual([2, [0, 1]]);
  expect(await beat('b', 2, { owned: [0, 1] })).toEqual([2, undefined]);
  expect(group.state).toBe('Stable');
}

const commitOf = (memberId: string, epoch: number, partition: number): string =>
  shard.commitOffset({ type: 'member', memberId, epoch }, partition);

describe('a Kafka member', () => {
  it('has a full session timeout after a slow write has delayed its response', async () => {
    shard.isPaused = true;
    const joined = join('a');
    await settled();
    await pass(2 * SESSION_MS);
    shard.isPaused = false;
    shard.commit();
    expect(await joined).toEqual([1, ALL]);
    await pass(SESSION_MS - 1);
    expect(group.memberCount).toBe(1);
    await pass(1);
    expect(group.memberCount).toBe(0);
  });

  it('gets a partition only after its owner has reported the release', async () => {
    await revoking();
    expect(await beat('a', 1)).toEqual([1, [2, 3]]);
    expect(await beat('b', 2)).toEqual([2, undefined]);
    expect([commitOf('a', 1, 0), commitOf('b', 2, 0), group.state]).toEqual([
      'stored',
      'fenced',
      'PreparingRebalance',
    ]);
    expect(await beat('a', 1, { owned: [1, 2, 3] })).toEqual([1, [2, 3]]);
    expect(await beat('b', 2)).toEqual([2, [0]]);
    expect([commitOf('a', 1, 0), commitOf('b', 2, 0)]).toEqual(['fenced', 'stored']);
  });

  it('may use its previous epoch if it owns nothing that it has released', async () => {
    await stable();
    expect(await beat('a', 1, { owned: [2, 3] })).toEqual([2, [2, 3]]);
    expect(await beat('a', 1, { owned: [0, 2, 3] })).toBe('fencedMemberEpoch');
  });

  it('is refused with another epoch, an unknown ID or an unknown assignor', async () => {
    await stable();
    const writes = shard.writeCount;
    expect(await beat('a', 3)).toBe('fencedMemberEpoch');
    expect(await beat('c', 2)).toBe('unknownMember');
    expect(await join('c', { assignor: 'sticky' })).toBe('unsupportedAssignor');
    expect(shard.writeCount).toBe(writes);
  });

  it('receives its assignment until it has reported it', async () => {
    await join('a');
    expect([await beat('a', 1), await beat('a', 1, { owned: [0] })]).toEqual([
      [1, ALL],
      [1, ALL],
    ]);
    expect([await beat('a', 1, { owned: ALL }), await beat('a', 1)]).toEqual([
      [1, undefined],
      [1, undefined],
    ]);
    expect(await beat('a', 1, { owned: ALL, topics: ['t'] })).toEqual([1, ALL]);
    expect(await beat('a', 1, { topics: [] })).toEqual([1, []]);
  });

  it('must release a revoked partition that has returned to its own target', async () => {
    await revoking();
    await beat('b', -1);
    expect(await beat('a', 1)).toEqual([1, [2, 3]]);
    expect(await beat('a', 1, { owned: [2, 3] })).toEqual([3, ALL]);
    expect(await join('c')).toEqual([4, []]);
    expect([commitOf('a', 1, 0), commitOf('a', 1, 2)]).toEqual(['fenced', 'stored']);
  });

  it.each([false, true])('is removed after the rebalance timeout; failover: %s', async (isMoved) => {
    await revoking();
    if (isMoved) failOver();
    await pass(REBALANCE_MS - 1);
    expect(await beat('a', 1)).toEqual([1, [2, 3]]);
    await pass(1);
    expect([await beat('a', 1), commitOf('a', 1, 2)]).toEqual(['unknownMember', 'unknownMember']);
    expect(await beat('b', 2)).toEqual([group.epoch, ALL]);
  });

  it('gets a full session from a new coordinator, without a rebalance or a write', async () => {
    await stable();
    const writes = shard.writeCount;
    await pass(SESSION_MS - 1);
    failOver();
    await pass(SESSION_MS - 1);
    expect([await beat('a', 2, { owned: [2, 3] }), shard.writeCount]).toEqual([[2, undefined], writes]);
    await pass(1);
    expect(await beat('a', 2)).toEqual([3, ALL]);
  });

  it('gets no response before the change is committed, even to a repeated heartbeat', async () => {
    shard.isPaused = true;
    const responses = [new Watched(join('a')), new Watched(beat('a', 1))];
    expect(await Promise.all(responses.map((each) => each.outcome()))).toEqual([
      { state: 'pending' },
      { state: 'pending' },
    ]);
    shard.endTerm();
    for (const each of responses) expect(await each.outcome()).toMatchObject({ value: 'notCoordinator' });
  });

  it('waits for a missing topic, and gives up a topic that was created again', async () => {
    expect(await join('a', { topics: [], regex: 'u.*', matchedTopics: ['u'] })).toEqual([1, []]);
    shard.topics.set('u', [7]);
    group.topicsChanged();
    expect(await beat('a', 1)).toEqual([2, [7]]);
    shard.topics.set('u', [8]);
    group.topicsChanged();
    expect(await beat('a', 2, { owned: [7] })).toEqual([2, []]);
    expect(await beat('a', 2, { owned: [] })).toEqual([3, [8]]);
    expect(await beat('a', 3, { regex: '' })).toEqual([3, []]);
  });

  it('cannot join a group that has used the highest generation', async () => {
    shard.commitOffset({ type: 'grpc', generation: INT32_MAX, claim: true }, 0);
    expect(await join('a')).toBe('noGeneration');
  });
});

describe('a static member', () => {
  const STATIC = { instanceId: 'i' };

  it.each([false, true])(
    'restarts without a rebalance, and fences its predecessor; failover: %s',
    async (isMoved) => {
      await stable(STATIC);
      expect(await join('a2', STATIC)).toBe('unreleasedInstance');
      expect(await beat('a', -2, STATIC)).toEqual([-2, undefined]);
      if (isMoved) failOver();
      expect(await join('a2', STATIC)).toEqual([2, [2, 3]]);
      expect(await beat('b', 2, { owned: [0, 1] })).toEqual([2, undefined]);
      expect([await beat('a', 2, STATIC), await beat('a', -1, STATIC)]).toEqual([
        'fencedInstance',
        'fencedInstance',
      ]);
      expect([commitOf('a', 2, 2), commitOf('a2', 2, 2)]).toEqual(['unknownMember', 'stored']);
    },
  );

  it('releases its revoked partitions when it leaves, and the others when its session expires', async () => {
    await revoking(STATIC);
    await beat('a', -2, STATIC);
    await pass(SESSION_MS - 1);
    expect(await beat('b', 2)).toEqual([2, [0, 1]]);
    await pass(1);
    expect(await beat('b', 2)).toEqual([3, ALL]);
  });
});

describe('an SDK member', () => {
  const REQUEST = { topics: ['t'], owned: [], clientAddress: '', processingLimitMs: SESSION_MS };

  function newStream(isIncremental: boolean): MemberStream & { received: unknown[] } {
    const received: unknown[] = [];
    return {
      received,
      isIncremental,
      assigned: (generation, partitions, mustRelease) =>
        void received.push([generation, partitions.toSorted(), ...(mustRelease ? ['release'] : [])]),
      rejoinRequested: () => void received.push('rejoin'),
      ended: ({ refusal }) => void received.push(refusal),
    };
  }

  /** The stream is incremental if `owned` is given. */
  async function open(memberId = '', topics = ['t'], owned?: readonly number[]) {
    const stream = newStream(owned !== undefined);
    const id = group.streams.join({ ...REQUEST, memberId, topics, owned: owned ?? [] }, stream);
    if (typeof id !== 'string') throw new Error(id.refusal);
    await pass(INITIAL_REBALANCE_DELAY_MS);
    return { id, stream, received: stream.received };
  }

  const commitWith = (generation: number): string =>
    shard.commitOffset({ type: 'grpc', generation, claim: false }, 0);

  it('gets its assignment when all of it is free, and stops only the members whose target changes', async () => {
    shard.topics.set('u', [7]);
    const [a, other] = [await open(), await open('', ['u'])];
    const b = await open();
    expect([a.received, b.received]).toEqual([[[1, ALL], 'rejoin'], []]);
    const again = await open(a.id);
    expect([again.received, b.received, other.received]).toEqual([[[3, [2, 3]]], [[3, [0, 1]]], [[2, [7]]]]);
    expect([commitWith(1), commitWith(3)]).toEqual(['fenced', 'stored']);
    group.streams.streamEnded(a.id, a.stream, 'closed');
    expect(group.memberCount).toBe(3);
  });

  it.each([
    ['closed', 0],
    ['interrupted', SESSION_MS],
  ] as const)('whose stream is %s keeps its partitions for %i ms', async (end, keptMs) => {
    const a = await open();
    const b = await open();
    group.streams.streamEnded(a.id, a.stream, end);
    if (keptMs > 0) await pass(keptMs - 1);
    expect(b.received).toEqual([]);
    await pass(1);
    expect(b.received).toEqual([[3, ALL]]);
  });

  it('is removed if it does not rejoin within its processing limit', async () => {
    const a = await open();
    const b = await open();
    await pass(SESSION_MS);
    expect([a.received, b.received]).toEqual([[[1, ALL], 'rejoin', 'unknownMember'], [[3, ALL]]]);
  });

  it('that is incremental keeps its assignment at a new coordinator, without a write', async () => {
    const { id } = await open('', ['t'], []);
    failOver();
    const writes = shard.writeCount;
    const { received } = await open(id, ['t'], ALL);
    await pass(2 * SESSION_MS);
    expect([received, shard.writeCount, group.memberCount]).toEqual([[[1, ALL]], writes, 1]);
  });

  it('that is incremental releases only the partitions that move, and gets them back without a new stream', async () => {
    const a = await open('', ['t'], []);
    const b = await open('', ['t'], []);
    const [, kept] = a.received[1] as [number, number[]];
    expect([a.received[1], kept.length, b.received]).toEqual([[1, kept, 'release'], ALL.length / 2, []]);
    const next = await open(a.id, ['t'], kept);
    expect([next.received, b.received]).toEqual([
      [[1, kept]],
      [[2, ALL.filter((each) => !kept.includes(each))]],
    ]);
    group.streams.streamEnded(b.id, b.stream, 'closed');
    await pass(1);
    expect(next.received.at(-1)).toEqual([3, ALL]);
  });

  it('that is incremental cannot extend its limit by opening streams, and is rejected after its removal', async () => {
    const a = await open('', ['t'], []);
    const b = await open('', ['t'], []);
    await pass(SESSION_MS / 2);
    await open(a.id, ['t'], ALL);
    await pass(SESSION_MS / 2);
    expect(b.received).toEqual([[3, ALL]]);
    await expect(open(a.id, ['t'], ALL)).rejects.toThrow('unknownMember');
    expect(group.memberCount).toBe(1);
  });

  it('that is incremental gives up only a partition whose offset was reset', async () => {
    const a = await open('', ['t'], []);
    shard.commitOffset({ type: 'grpc', generation: 30, claim: true }, 0);
    group.streams.takenOver([0]);
    await pass(1);
    expect(a.received[1]).toEqual([1, ALL.slice(1), 'release']);
    expect((await open(a.id, ['t'], ALL.slice(1))).received).toEqual([[31, ALL]]);
  });

  it('rejoins once after an offset reset, in a generation that may commit', async () => {
    const a = await open();
    shard.commitOffset({ type: 'grpc', generation: 30, claim: true }, 0);
    group.streams.takenOver([0]);
    expect([a.received.at(-1), commitWith(1)]).toEqual(['rejoin', 'fenced']);
    expect([(await open(a.id)).received, commitWith(31)]).toEqual([[[31, ALL]], 'stored']);
  });

  it('shares a group with a Kafka member, which cannot use its ID', async () => {
    await join('a');
    const b = await open();
    expect([await beat(b.id, 2), await join(b.id)]).toEqual(['unknownMember', 'fencedInstance']);
    expect([await beat('a', 1, { owned: ALL }), b.received]).toEqual([[1, [2, 3]], []]);
    await beat('a', 1, { owned: [2, 3] });
    await pass();
    expect(b.received).toEqual([[2, [0, 1]]]);
  });
});
