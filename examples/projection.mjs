// Event sourcing: builds account balances from a log of events and updates them incrementally.
import { startCluster } from 'bellwether/testing';

const accounts = { topic: 'accounts', partition: 0 };

/** Applies all events from `offset` to the end of the log, and returns the next offset to read. */
async function project(client, balances, offset) {
  const consumer = client.consumer({ partitions: [{ ...accounts, from: offset }], untilEnd: true });
  for await (const event of consumer) {
    const { account, amount } = event.json();
    balances.set(account, (balances.get(account) ?? 0) + amount);
  }
  return consumer.position(accounts);
}

const cluster = await startCluster({ brokers: 3 });
try {
  const client = await cluster.client();
  await client.admin.createTopic('accounts', { config: { retention_ms: -1 } }); // Retain events forever.
  const book = (account, amount) => ({ key: account, value: JSON.stringify({ account, amount }) });
  const producer = client.producer();
  await producer.sendAll('accounts', [book('ann', 100), book('bob', 50), book('ann', -30)]);

  const balances = new Map();
  let next = await project(client, balances, 0);
  console.log(`balances at offset ${next}:`, Object.fromEntries(balances));

  await producer.sendAll('accounts', [book('bob', -20), book('eve', 5)]);
  next = await project(client, balances, next);
  console.log(`balances at offset ${next}:`, Object.fromEntries(balances));

  const again = new Map();
  await project(client, again, 0);
  console.log('replay from offset 0 matches:', JSON.stringify([...again]) === JSON.stringify([...balances]));
  await producer.close();
} finally {
  await cluster.stop();
}
