/** The `quiet-load` benchmark case. Checks that full load without faults causes no elections. */
import { closedLoop } from '../lib/closed-loop.mjs';
import { countElections } from '../lib/elections.mjs';
import { createMany } from '../lib/many-partitions.mjs';

const TOPIC = 'quiet-load';
const PARTITIONS = 3;
const VALUE_BYTES = 100;
const RECORDS_PER_CALL = 100;
const IN_FLIGHT = 48;

/**
 * Saturates the machine with batches for three partitions, one led by each broker. Counts elections by comparing
 * the terms of the partitions and the metadata group before and after the load.
 *
 * @type {import('../lib/context.mjs').Case}
 */
export const quietLoad = {
  brokers: { balanced: false },
  async run({ processes, seconds, progress }) {
    const client = await processes.client();
    await createMany(client, TOPIC, PARTITIONS);
    let suspicions = 0;
    const deaf = processes.onLog(({ msg }) => {
      if (msg === 'peer is down') suspicions += 1;
    });
    const electionsSoFar = await countElections(client, [TOPIC]);
    progress(`quiet-load: running for ${seconds} s`);
    const value = Buffer.alloc(VALUE_BYTES, 'v');
    const records = Array.from({ length: RECORDS_PER_CALL }, () => ({ value }));
    let calls = 0;
    let failed = 0;
    const call = () => {
      const ref = { topic: TOPIC, partition: calls % PARTITIONS };
      calls += 1;
      return client.produce(ref, records).catch(() => (failed += 1));
    };
    const { calls_per_second, ...figures } = await closedLoop({ inFlight: IN_FLIGHT, seconds, call });
    const elections = await electionsSoFar();
    deaf();
    const perSecond = calls_per_second * RECORDS_PER_CALL;
    const what = `${VALUE_BYTES} B, ${RECORDS_PER_CALL} per call, ${IN_FLIGHT} calls in flight, ${PARTITIONS} leaders`;
    return {
      rows: [
        {
          case: 'quiet-load',
          what,
          per_second: perSecond,
          mb_per_second: (perSecond * VALUE_BYTES) / 1e6,
          ...figures,
          failed_calls: failed,
        },
      ],
      notes: [
        `quiet-load: ${elections} elections in ${seconds} s (expected 0); a peer was reported down ${suspicions} times`,
      ],
    };
  },
};
