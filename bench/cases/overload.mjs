/** The `overload` benchmark case. Measures a cluster that receives more records than it can write. */
import { fork } from 'node:child_process';
import { countElections } from '../lib/elections.mjs';
import { withLightProducer } from '../lib/light-producer.mjs';
import { createMany } from '../lib/many-partitions.mjs';

const FLOOD_TOPIC = 'overload';
const FLOOD_PARTITIONS = 100;
const PRODUCERS = 20;
const VALUE_BYTES = 1000;
const LIGHT_TOPIC = 'light';
const LIGHT_PARTITIONS = 3;

/** @type {import('../lib/context.mjs').Case} */
export const overload = {
  brokers: { balanced: false, kafka: true },
  seconds: 20,
  async run({ processes, seconds, progress }) {
    const client = await processes.client();
    await createMany(client, FLOOD_TOPIC, FLOOD_PARTITIONS);
    await createMany(client, LIGHT_TOPIC, LIGHT_PARTITIONS);
    const elections = await countElections(client, [FLOOD_TOPIC, LIGHT_TOPIC]);
    /** @type {import('../lib/flood.mjs').Flood} */
    const flood = {
      brokers: processes.kafkaBrokers,
      topic: FLOOD_TOPIC,
      producers: PRODUCERS,
      valueBytes: VALUE_BYTES,
      seconds,
    };
    const child = fork(new URL('../lib/flood.mjs', import.meta.url), [JSON.stringify(flood)]);
    await nextMessage(child);
    progress(`overload: running for ${seconds} s`);
    const { result, figures } = await withLightProducer(client, LIGHT_TOPIC, LIGHT_PARTITIONS, () => {
      child.send('start');
      return nextMessage(child);
    });
    const what = `${PRODUCERS} kafkajs producers, keyed ${VALUE_BYTES} B records, ${FLOOD_PARTITIONS} partitions`;
    return {
      rows: [
        { case: 'overload', what, ...result, elections: await elections() },
        { case: 'overload', what: 'light producer on another topic', ...figures },
      ],
    };
  },
};

/**
 * @param {import('node:child_process').ChildProcess} child
 * @returns {Promise<object>}
 */
function nextMessage(child) {
  return new Promise((resolve, reject) => {
    child.once('message', resolve);
    child.once('disconnect', () => reject(new Error('the load generator exited without a result')));
  });
}
