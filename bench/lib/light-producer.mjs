/** A light workload that shows how a fault or another workload affects an ordinary client. */
import { setTimeout as pause } from 'node:timers/promises';
import { BellwetherError } from '../../dist/src/client/index.js';
import { Latencies } from './stats.mjs';

/** Delay between the end of one call and the start of the next call to the same partition, in milliseconds. */
const PAUSE_MS = 20;

const RECORDS = [{ value: Buffer.alloc(100, 'v') }];

/**
 * Produces single 100 B records while `during` runs, with one call in flight per partition. The latencies include
 * failed calls, and calls that complete after `during` has returned.
 *
 * @template T
 * @param {import('../../dist/src/client/index.js').BellwetherClient} client
 * @param {string} topic
 * @param {number} partitions
 * @param {() => Promise<T>} during
 */
export async function withLightProducer(client, topic, partitions, during) {
  const latencies = new Latencies();
  let failed = 0;
  const ended = new AbortController();
  const write = async (/** @type {number} */ partition) => {
    while (!ended.signal.aborted) {
      const startMs = performance.now();
      await client.produce({ topic, partition }, RECORDS).catch((error) => {
        if (!(error instanceof BellwetherError)) throw error;
        failed += 1;
      });
      latencies.add(performance.now() - startMs);
      await pause(PAUSE_MS);
    }
  };
  const writers = Array.from({ length: partitions }, (_, partition) => write(partition));
  const [result] = await Promise.all([during().finally(() => ended.abort()), ...writers]);
  return { result, figures: { ...latencies.figures, failed_calls: failed } };
}
