// Produces orders, kills the partition leader, produces more orders, and then consumes all of them.
//
//     node examples/orders.mjs
//
// To use a running cluster, replace startCluster with connect({ brokers: ['127.0.0.1:7001'] }).
import { startCluster } from 'bellwether/testing';

const cluster = await startCluster({ brokers: 3 });
try {
  const client = await cluster.client();
  await client.admin.createTopic('orders', { partitions: 1 });

  const producer = client.producer();
  const { partition, offset } = await producer.send('orders', { key: 'customer-1', value: 'tea' });
  console.log(`produced tea to partition ${partition} at offset ${offset}`);

  console.log(`killed leader ${await cluster.killLeader('orders', 0)}`);
  await producer.sendAll('orders', [{ value: 'coffee' }, { value: 'milk' }]);
  await producer.close();

  const consumer = client.consumer({ partitions: [{ topic: 'orders', partition: 0 }], untilEnd: true });
  for await (const record of consumer) {
    console.log(`${record.offset}: ${Buffer.from(record.value ?? []).toString()}`);
  }
} finally {
  await cluster.stop();
}
