/** The `latency` benchmark case. Measures produce latency with a single record in flight. */
import { closedLoop } from '../lib/closed-loop.mjs';
import { withCpu } from '../lib/cpu.mjs';
import { medianOfRuns } from '../lib/stats.mjs';
import { createTopic } from '../lib/topic.mjs';

const RUNS = 3;
const VALUE_BYTES = 100;
/** Warm-up time that a new Node process needs under load to reach its full speed. */
const WARM_UP_SECONDS = 8;

/**
 * Measures the latency of producing one record with acks=all, first with `producer.send` (a long-lived stream) and
 * then with `client.produce` (a unary call).
 *
 * The latency covers encoding, the round trip to the leader, and the parallel fdatasync on the leader and a
 * follower. Only one record is in flight, so there is no batching or queueing. Each result is the median of three
 * runs.
 *
 * @param {import('../lib/context.mjs').Context} context
 */
export async function latency({ processes, seconds, progress }) {
  const client = await processes.client();
  const ref = await createTopic(client, 'latency');
  const record = { value: Buffer.alloc(VALUE_BYTES, 'v') };
  const producer = client.producer();
  const ways = [
    { name: 'producer.send', call: () => producer.send(ref.topic, record) },
    { name: 'client.produce', call: () => client.produce(ref, [record]) },
  ];
  const rows = [];
  for (const { name, call } of ways) {
    progress(`latency: ${name}, 1 record in flight`);
    await closedLoop({ inFlight: 1, seconds: WARM_UP_SECONDS, call });
    const runs = [];
    for (let run = 0; run < RUNS; run += 1) {
      const load = () => closedLoop({ inFlight: 1, seconds, call });
      const { calls_per_second, ...figures } = await withCpu(processes, 1, load);
      runs.push({ per_second: calls_per_second, ...figures });
    }
    rows.push({ case: 'latency', what: `${VALUE_BYTES} B, ${name}, 1 in flight`, ...medianOfRuns(runs) });
  }
  await producer.close();
  return { rows };
}
