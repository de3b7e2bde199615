// A job queue with manual partition assignment. When a worker stops, its replacement resumes at the first
// uncommitted job.
import { startCluster } from 'bellwether/testing';

const PARTITIONS = 4;

/**
 * Processes jobs from the given partitions until `signal` is aborted. A job is done when its offset is committed.
 */
async function work(client, name, partitions, signal, done) {
  const consumer = client.consumer({
    partitions: partitions.map((partition) => ({ topic: 'jobs', partition })),
    group: `workers of ${partitions}`,
    generation: 'claim', // Fences the previous worker, so that its commits cannot rewind the offsets.
    signal,
  });
  for await (const job of consumer) {
    done.push({ name, ...job.json() });
    await consumer.commit();
  }
}

const cluster = await startCluster({ brokers: 1 });
try {
  const client = await cluster.client();
  await client.admin.createTopic('jobs', { partitions: PARTITIONS });
  const producer = client.producer();
  const add = (from, to) =>
    Promise.all(
      Array.from({ length: to - from }, (_, n) =>
        producer.send('jobs', { key: `customer-${n}`, value: JSON.stringify({ job: from + n }) }),
      ),
    );

  const done = [];
  const first = new AbortController();
  const end = new AbortController();
  const workers = [
    work(client, 'first', [0, 1], first.signal, done),
    work(client, 'second', [2, 3], end.signal, done),
  ];
  await add(0, 20);
  while (done.length < 20) await new Promise((resolve) => setTimeout(resolve, 5));

  first.abort();
  await workers[0];
  await add(20, 40);
  workers.push(work(client, 'third', [0, 1], end.signal, done));
  while (done.length < 40) await new Promise((resolve) => setTimeout(resolve, 5));
  end.abort();
  await Promise.all(workers);
  await producer.close();

  const jobs = new Set(done.map(({ job }) => job));
  console.log(
    `${done.length} jobs done, ${jobs.size} unique, by ${new Set(done.map(({ name }) => name)).size} workers`,
  );
} finally {
  await cluster.stop();
}
