// Tests application code against a real cluster during a leader failure.
//
// Usage: node --test examples/killed-leader.test.mjs
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from 'bellwether/testing';

/** The code under test, which stores orders and counts them. */
const ordersOf = (client, producer) => ({
  add: (order) => producer.send('orders', { value: JSON.stringify(order) }),
  count: async () => (await client.listOffsets({ topic: 'orders', partition: 0 }, 'latest')).offset,
});

test('no order is lost when the leader fails', async (context) => {
  const cluster = await startCluster({ brokers: 3 });
  context.after(() => cluster.stop());
  const client = await cluster.client();
  await client.admin.createTopic('orders');
  const producer = client.producer();
  const orders = ordersOf(client, producer);

  await orders.add({ tea: 1 });
  const adding = Array.from({ length: 100 }, (_, n) => orders.add({ coffee: n }));
  await cluster.killLeader('orders', 0);
  await Promise.all(adding);
  await producer.close();

  assert.equal(await orders.count(), 101);
});
