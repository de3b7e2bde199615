/** What users with rights can do, and how it ends, through the SDK. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Admin, BellwetherClient } from '../../../src/client/index.js';
import { rejection } from '../../broker/outcomes.js';
import { type GuardedBroker, startGuardedBroker } from '../guarded-broker.js';

let broker: GuardedBroker;

const ORDERS = { topic: 'orders', partition: 0 };

beforeAll(async () => {
  broker = await startGuardedBroker(['orders', 'payments'], {
    writer: [{ right: 'write', name: 'ord*' }],
    member: [
      { right: 'read', name: 'orders' },
      { right: 'use', name: 'billing-*' },
    ],
    monitor: [{ right: 'monitor' }],
    owner: [{ right: 'manage', name: 'own-*' }],
    leaving: [],
  });
});

afterAll(() => broker.close());

describe('a user', () => {
  it('writes to what it may write to, and cannot read that', async () => {
    const client = await broker.client('writer');
    const producer = client.producer();
    onTestFinished(() => producer.close());
    await producer.send('orders', { value: 'tea' });
    const [refused] = await producer.sendAllSettled('payments', [{ value: 'tea' }]);
    expect(refused).toMatchObject({ error: { reason: 'PERMISSION_DENIED', outcome: 'NOT_APPLIED' } });
    expect((await rejection(client.fetch(ORDERS, 0))).message).toContain(
      'user writer does not have the "read" permission on topic orders',
    );
  });

  it('is a member of the groups that it may use', async () => {
    const client = await broker.client('member');
    const options = { topics: ['orders'], fallback: 'earliest' } as const;
    const own = client.consumer({ ...options, group: 'billing-1' });
    for await (const batch of own.batches()) {
      await own.commit();
      expect(batch.topic).toBe('orders');
      break;
    }
    expect((await client.admin.listGroups()).map(({ group }) => group)).toEqual(['billing-1']);
    const other = client.consumer({ ...options, group: 'audit' }).batches();
    expect((await rejection(other.next())).reason).toBe('PERMISSION_DENIED');
  });

  it('sees only what it may: everything but records with "monitor"', async () => {
    const topics = async (client: BellwetherClient) =>
      (await client.admin.listTopics()).map(({ topic }) => topic).filter((topic) => !topic.startsWith('_'));
    expect(await topics(await broker.client('writer'))).toEqual(['orders']);
    const monitor = await broker.client('monitor');
    expect(await topics(monitor)).toEqual(['orders', 'payments']);
    expect((await monitor.metadata()).topics.length).toBeGreaterThan(1);
    expect(await monitor.admin.describeHealth()).toMatchObject([{ broker: 'n1', serving: true }]);
    expect((await rejection(monitor.fetch(ORDERS, 0))).reason).toBe('PERMISSION_DENIED');
  });

  it('makes and deletes the topics that it manages', async () => {
    const { admin, ...client } = await broker.client('owner');
    await admin.createTopic('own-1');
    await client.produce({ topic: 'own-1', partition: 0 }, [{ value: 'tea' }]);
    expect((await client.fetch({ topic: 'own-1', partition: 0 }, 0)).records).toHaveLength(1);
    await admin.deleteTopic('own-1');
    expect((await rejection(admin.createTopic('others'))).reason).toBe('PERMISSION_DENIED');
  });
});

describe('what is open ends', () => {
  const GRANTS = [
    { right: 'manage', name: 'orders*' },
    { right: 'use', name: 'leaving' },
  ] as const;

  async function toItsEnd(stream: AsyncIterator<unknown>): Promise<void> {
    while ((await stream.next()).done !== true);
  }

  /** A stream of each kind that reads, each under way. */
  async function open(): Promise<Promise<unknown>[]> {
    await broker.root.admin.grant('leaving', GRANTS);
    const client = await broker.client('leaving');
    const producer = client.producer();
    onTestFinished(() => producer.close());
    await producer.send('orders', { value: 'tea' });
    const consumer = client.consumer({ partitions: [{ ...ORDERS, from: 'earliest' }] }).batches();
    await consumer.next();
    const member = client.consumer({ topics: ['orders'], group: 'leaving', fallback: 'earliest' }).batches();
    await member.next();
    const watch = client.watchLeadership({ afterSequence: 0 })[Symbol.asyncIterator]();
    // Of the topic itself: how it got its leader.
    await watch.next();
    return [consumer, member, watch].map(toItsEnd);
  }

  it.each([
    {
      when: 'its rights are taken away',
      end: (admin: Admin) => admin.revoke('leaving', GRANTS),
      reason: 'PERMISSION_DENIED',
    },
    {
      when: 'its token is revoked',
      end: async (admin: Admin) => {
        const { users } = await admin.listUsers();
        const id = users.find(({ user }) => user === 'leaving')?.tokens[0]?.id ?? '';
        await admin.revokeToken('leaving', id);
      },
      reason: 'UNAUTHENTICATED',
    },
  ])('when $when', async ({ end, reason }) => {
    const ends = (await open()).map(rejection);
    await end(broker.root.admin);
    expect((await Promise.all(ends)).map((error) => error.reason)).toEqual([reason, reason, reason]);
  });
});

it('the log tells who was refused what, and never has a token', async () => {
  const client = await broker.client('writer');
  await rejection(client.fetch({ topic: 'payments', partition: 0 }, 0));
  expect(broker.log.some((line) => line.includes('access denied'))).toBe(true);
  for (const token of broker.tokens.values())
    expect(broker.log.filter((line) => line.includes(token))).toEqual([]);
});
