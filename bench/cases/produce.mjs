/** The `produce` benchmark case. Measures the throughput of one client that produces to one partition. */
import { closedLoop } from '../lib/closed-loop.mjs';
import { withCpu } from '../lib/cpu.mjs';
import { medianOfRuns } from '../lib/stats.mjs';
import { createTopic } from '../lib/topic.mjs';

const RUNS = 3;

/** Warm-up time for connection setup, leader discovery and JIT compilation, in seconds. */
const WARM_UP_SECONDS = 0.75;

/** Workloads to measure: small and large records, with and without batching. */
export const LOADS = [
  { name: '100b-batched', valueBytes: 100, recordsPerCall: 100, inFlight: 16 },
  { name: '1kb-batched', valueBytes: 1000, recordsPerCall: 100, inFlight: 16 },
  { name: '100b-single', valueBytes: 100, recordsPerCall: 1, inFlight: 64 },
  { name: '1kb-single', valueBytes: 1000, recordsPerCall: 1, inFlight: 64 },
];

/** @param {import('../lib/context.mjs').Context} context */
export async function produce({ processes, seconds, progress }) {
  const rows = [];
  for (const load of LOADS) {
    progress(`produce ${load.name}`);
    const runs = await runLoad(
      processes,
      load,
      Array.from({ length: RUNS }, () => seconds),
    );
    rows.push({
      case: 'produce',
      what: `${load.valueBytes} B, ${load.recordsPerCall} per call, ${load.inFlight} calls in flight`,
      ...medianOfRuns(runs),
    });
  }
  return { rows };
}

/**
 * Runs a workload against a new topic: a warm-up, followed by one measured run for each duration in `seconds`.
 *
 * The workload uses acks=all, so a call completes when two of the three brokers have fsynced its records. MB/s
 * counts 10^6 bytes of record values. Latency is measured per call.
 *
 * @param {import('../lib/broker-processes.mjs').BrokerProcesses} processes
 * @param {(typeof LOADS)[number]} load
 * @param {readonly number[]} seconds
 */
export async function runLoad(processes, load, seconds) {
  const { valueBytes, recordsPerCall, inFlight } = load;
  const client = await processes.client();
  const ref = await createTopic(client, `produce-${load.name}`);
  const value = Buffer.alloc(valueBytes, 'v');
  const records = Array.from({ length: recordsPerCall }, () => ({ value }));
  let acknowledged = 0;
  const call = async () => {
    const { recordCount } = await client.produce(ref, records);
    acknowledged += recordCount;
  };
  await closedLoop({ inFlight, seconds: WARM_UP_SECONDS, call });
  const runs = [];
  for (const each of seconds) {
    const run = () => closedLoop({ inFlight, seconds: each, call });
    const { calls_per_second, ...figures } = await withCpu(processes, recordsPerCall, run);
    const perSecond = calls_per_second * recordsPerCall;
    runs.push({
      per_second: perSecond,
      mb_per_second: (perSecond * valueBytes) / 1e6,
      ...figures,
    });
  }
  const { highWatermark } = await client.fetch(ref, acknowledged, { maxRecords: 1 });
  if (highWatermark !== acknowledged) {
    throw new Error(`${acknowledged} records were acknowledged, but the high watermark is ${highWatermark}`);
  }
  return runs;
}
