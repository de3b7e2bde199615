/** Benchmark cases in which the network or the disks of all brokers are slow. */
import { setTimeout as pause } from 'node:timers/promises';
import { countElections } from '../lib/elections.mjs';
import { failoverRounds } from '../lib/failover-rounds.mjs';
import { withLightProducer } from '../lib/light-producer.mjs';
import { allInSync, createMany } from '../lib/many-partitions.mjs';

const ROUND_TRIP_MS = 400;
const FSYNC_MS = 700;
const TOPIC = 'steady';
const PARTITIONS = 6;

/** Maximum number of failovers. A broker takes much longer to restart under these conditions. */
const ROUNDS_MAX = 5;
/** Maximum time for a restart, and time budget of a round, in milliseconds. */
const RESTART_MS_MAX = 120_000;
/** Number of acknowledged records before each failover. */
const RECORDS_BEFORE = 5;

/** @typedef {import('../lib/broker-processes.mjs').BrokerProcesses} BrokerProcesses */

/**
 * @typedef {object} Condition
 * @property {string} name Name of the benchmark case.
 * @property {string} what
 * @property {Partial<import('../lib/broker-processes.mjs').StartOptions>} brokers
 * @property {(processes: BrokerProcesses, isActive: boolean) => void} set Starts or ends the condition.
 */

export const slowNetwork = slowCase({
  name: 'slow-network',
  what: `${ROUND_TRIP_MS} ms round trip between brokers`,
  brokers: { proxied: true },
  set: (processes, isActive) => processes.proxies.setRoundTrip(isActive ? ROUND_TRIP_MS : 0),
});

export const slowDisk = slowCase({
  name: 'slow-disk',
  what: `${FSYNC_MS} ms fsyncs on all brokers`,
  brokers: { slowFsyncMs: FSYNC_MS },
  set: (processes, isActive) => processes.setDisksSlow(isActive),
});

/**
 * @param {Condition} condition
 * @returns {import('../lib/context.mjs').Case}
 */
function slowCase(condition) {
  const { name, brokers, set } = condition;
  return {
    brokers: { balanced: false, startMsMax: RESTART_MS_MAX, ...brokers },
    seconds: 20,
    async run(context) {
      const row = await steadyState(context, condition);
      if (2 * row.failed_calls >= row.samples) {
        const note = `${name}: failover was not measured, because at least half of the writes failed without a fault`;
        return { rows: [row], notes: [note], failed: true };
      }
      const rounds = Math.min(context.rounds, ROUNDS_MAX);
      const outcome = await failoverRounds({ ...context, rounds }, kill9Under(condition));
      set(context.processes, false);
      return { ...outcome, rows: [row, ...outcome.rows] };
    },
  };
}

/**
 * Starts the condition on a healthy cluster and measures writes while it lasts.
 *
 * @param {import('../lib/context.mjs').Context} context
 * @param {Condition} condition
 */
async function steadyState({ processes, seconds, progress }, { name, what, set }) {
  const client = await processes.client();
  await createMany(client, TOPIC, PARTITIONS);
  const elections = await countElections(client, [TOPIC]);
  progress(`${name}: writing for ${seconds} s`);
  set(processes, true);
  const { figures } = await withLightProducer(client, TOPIC, PARTITIONS, () => pause(seconds * 1000));
  set(processes, false);
  await allInSync(client, TOPIC, PARTITIONS);
  return { case: name, what: `writes with ${what}`, ...figures, elections: await elections() };
}

/**
 * @param {Condition} condition
 * @returns {import('../lib/failover-rounds.mjs').Fault}
 */
function kill9Under({ name, brokers, set }) {
  return {
    name,
    what: 'kill -9 of the leader',
    recordsBefore: RECORDS_BEFORE,
    roundBudgetMs: RESTART_MS_MAX,
    prepare: (processes) => set(processes, true),
    inject({ processes, leader }) {
      const gone = processes.kill(leader);
      const atMs = performance.now();
      // The port of a dead broker refuses connections, so its proxy must refuse them too.
      const proxies = brokers.proxied === true ? processes.proxies : undefined;
      proxies?.shut(leader);
      const over = async () => {
        await gone;
        await proxies?.open(leader);
      };
      return { atMs, over, undo: () => processes.launch(leader) };
    },
  };
}
