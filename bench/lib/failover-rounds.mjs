/**
 * Runs the rounds of a failover benchmark while a client is producing. Each round injects a fault, waits for the
 * new leader to acknowledge a write, and restores the cluster. At the end, the log is checked for lost records.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { causesOf, phaseRows, watchPhases } from './phases.mjs';
import { longestGap, summary } from './stats.mjs';
import { SteadyWriter } from './steady-writer.mjs';
import { allInSync, createTopic } from './topic.mjs';
import { inTime } from './until.mjs';

/** Minimum number of acknowledged records before each fault. They provide the baseline gap between writes. */
const RECORDS_BEFORE = 50;

/** Maximum random delay before each fault in milliseconds, so that faults are not aligned with heartbeats. */
const JITTER_MS = 60;

/**
 * Time budget per round in milliseconds. If the total is exceeded, the remaining rounds are skipped and the report
 * says so.
 */
const ROUND_BUDGET_MS = 6_000;

/**
 * @typedef {object} Stage
 * @property {import('./broker-processes.mjs').BrokerProcesses} processes
 * @property {import('../../dist/src/client/index.js').BellwetherClient} observer
 * @property {import('../../dist/src/client/index.js').PartitionRef} ref
 * @property {string} leader
 */

/**
 * @typedef {object} Injected
 * @property {number} atMs Time at which the fault was injected, from `performance.now()`.
 * @property {() => Promise<Readonly<Record<string, number>> | void>} over Called after the new leader has
 * acknowledged a write. Resolves with any additional measurements when the fault can be removed.
 * @property {() => void} [undo] Removes the fault.
 */

/**
 * @typedef {object} Fault
 * @property {string} name Name of the benchmark case.
 * @property {string} what Description of the fault from which the outage is measured.
 * @property {boolean} [planned] Whether this is a planned leadership transfer, during which no call should fail.
 * @property {Readonly<Record<string, string>>} [extra] Row titles for the measurements that `over` returns, by key.
 * @property {number} [recordsBefore] Overrides `RECORDS_BEFORE`.
 * @property {number} [roundBudgetMs] Overrides `ROUND_BUDGET_MS`.
 * @property {(processes: Stage['processes']) => void} [prepare] Called once, after the topic has been created.
 * @property {(stage: Stage) => Injected} inject Injects the fault synchronously.
 */

/**
 * @param {import('./context.mjs').Context} context
 * @param {Fault} fault
 * @returns {Promise<import('./context.mjs').Outcome>}
 */
export async function failoverRounds({ processes, rounds, progress }, fault) {
  const observer = await processes.client();
  const ref = await createTopic(observer, fault.name);
  const writer = new SteadyWriter(await processes.client(), ref);
  const done = [];
  try {
    fault.prepare?.(processes);
    await writer.more(fault.recordsBefore ?? RECORDS_BEFORE);
    const endMs = performance.now() + rounds * (fault.roundBudgetMs ?? ROUND_BUDGET_MS);
    while (done.length < rounds && performance.now() < endMs) {
      progress(`${fault.name}: round ${done.length + 1} of ${rounds}`);
      done.push(await oneRound({ processes, observer, ref, writer }, fault));
    }
  } finally {
    await writer.stop();
  }
  const verified = await writer.verify();
  const notes =
    done.length < rounds ? [`reached the time limit after ${done.length} of ${rounds} rounds`] : [];
  const unasked = new Set(writer.acknowledged.map(({ term }) => term)).size - 1 - done.length;
  if (unasked > 0) notes.push(`${unasked} unexpected leader changes`);
  const failed = failedCalls(done);
  if (fault.planned === true && failed > 0) notes.push(`${failed} calls failed (expected 0)`);
  const causes = causesOf(done);
  if (causes !== undefined) notes.push(causes);
  return { rows: rowsOf(fault, done), verified, notes: notes.map((note) => `${fault.name}: ${note}`) };
}

/**
 * @param {Omit<Stage, 'leader'> & { writer: SteadyWriter }} setting
 * @param {Fault} fault
 */
async function oneRound({ processes, observer, ref, writer }, fault) {
  await allInSync(observer, ref);
  const calmFrom = writer.acknowledged.length;
  await writer.more(fault.recordsBefore ?? RECORDS_BEFORE);
  await pause(Math.random() * JITTER_MS);
  const { leader, term } = await allInSync(observer, ref);
  const leaderMib = processes.residentMib(leader);
  const phases = watchPhases(processes, leader);
  const firstOfNextTerm = writer.next('a record is acknowledged in the next term', (record) => {
    return record.term > term;
  });
  const lastBefore = writer.acknowledged.length - 1;
  const { atMs, over, undo } = fault.inject({ processes, observer, ref, leader });
  const first = await firstOfNextTerm;
  const extra = await inTime('the fault can be removed', over());
  const overAt = writer.acknowledged.length;
  undo?.();
  await processes.whole();
  await allInSync(observer, ref);
  await writer.more(1);
  const times = writer.acknowledged.map((record) => record.atMs);
  return {
    outage_ms: first.atMs - atMs,
    gap_ms: longestGap(times.slice(lastBefore, overAt + 1)),
    undo_gap_ms: longestGap(times.slice(overAt)),
    calm_gap_ms: longestGap(times.slice(calmFrom, lastBefore + 1)),
    failures: writer.failures.filter((failure) => failure.atMs >= atMs),
    leader_resident_mib: leaderMib,
    ...(await phases.end(observer, ref, first.term, atMs)),
    ...extra,
  };
}

/**
 * @param {Fault} fault
 * @param {readonly Awaited<ReturnType<typeof oneRound>>[]} done
 */
function rowsOf({ name, what, extra = {} }, done) {
  const extras = Object.entries(extra).map(([key, text]) => ({
    case: name,
    what: text,
    ...summary(done.map((round) => Number(/** @type {Record<string, unknown>} */ (round)[key]))),
  }));
  return [
    {
      case: name,
      what: `${what} to the first write acknowledged by the new leader`,
      ...summary(done.map(({ outage_ms }) => outage_ms)),
      failed_calls: failedCalls(done),
      runs: done,
    },
    ...extras,
    ...phaseRows(name, done),
    {
      case: name,
      what: 'longest gap between acknowledged writes during the fault',
      ...summary(done.map(({ gap_ms }) => gap_ms)),
    },
    {
      case: name,
      what: 'longest gap during recovery',
      ...summary(done.map(({ undo_gap_ms }) => undo_gap_ms)),
    },
    {
      case: name,
      what: 'longest gap before the fault (baseline)',
      ...summary(done.map(({ calm_gap_ms }) => calm_gap_ms)),
    },
  ];
}

/** @param {readonly { failures: readonly unknown[] }[]} done */
function failedCalls(done) {
  return done.reduce((sum, { failures }) => sum + failures.length, 0);
}
