/**
 * Collects the phase timings of a failover from the brokers. The brokers and the benchmark run on the same machine,
 * so their wall-clock timestamps are comparable, with a resolution of 1 ms.
 */
import { summary } from './stats.mjs';
import { until } from './until.mjs';

/**
 * Maximum time to wait for a failover to appear in the leadership history, in milliseconds. After that, its
 * timeline is omitted.
 */
const RECORDED_WITHIN_MS = 2_000;

/**
 * Timings of one failover. `noticed_ms` and `leads_ms` are measured from the fault. The other fields come from the
 * timeline that the new leader recorded, if there is one.
 *
 * @typedef {object} Phases
 * @property {number | undefined} noticed_ms Time until both other brokers reported the leader as down.
 * @property {number | undefined} leads_ms Time until the new leader committed an entry in its term.
 * @property {string | undefined} cause
 * @property {number | undefined} detect_ms Time from the old leader's last message to failure detection.
 * @property {number | undefined} elect_ms Time from failure detection or TimeoutNow to winning the election.
 * @property {number | undefined} commit_ms Time from the election to the first commit.
 * @property {number | undefined} blocked_ms Time for which writes were blocked during a leadership transfer.
 * @property {number | undefined} first_write_ms Time from the first commit to the first client write.
 */

/** Row title of each phase, in report order. */
const TEXTS = {
  noticed_ms: 'brokers: fault to detection by both followers',
  leads_ms: "brokers: fault to the new leader's first commit",
  detect_ms: 'timeline: detect (last message to failure detection)',
  elect_ms: 'timeline: elect (failure detection or TimeoutNow to election)',
  commit_ms: 'timeline: commit (election to first commit)',
  blocked_ms: 'timeline: writes blocked',
  first_write_ms: 'timeline: first write (after the first commit)',
};

/**
 * Starts watching the broker logs for failure detection. Call it before injecting the fault.
 *
 * @param {import('./broker-processes.mjs').BrokerProcesses} processes
 * @param {string} leader ID of the broker that is about to fail.
 */
export function watchPhases(processes, leader) {
  /** @type {Map<string, number>} */
  const noticedAtMs = new Map();
  const deaf = processes.onLog(({ broker, msg, peer, time }) => {
    if (msg !== 'peer is down' || peer !== leader || broker === leader) return;
    if (!noticedAtMs.has(broker)) noticedAtMs.set(broker, time);
  });

  /**
   * Stops watching and returns the phase timings. Call it after the cluster has recovered.
   *
   * @param {import('../../dist/src/client/index.js').BellwetherClient} observer
   * @param {import('../../dist/src/client/index.js').PartitionRef} ref
   * @param {number} term The term in which the first write after the fault was acknowledged.
   * @param {number} faultMs Time of the fault, from `performance.now()`.
   * @returns {Promise<Phases>}
   */
  const end = async (observer, ref, term, faultMs) => {
    deaf();
    let next = await observer.partitionLeader(ref);
    await until(`a broker reports the leader of term ${term}`, async () => {
      next = await observer.partitionLeader(ref);
      return next.term >= term;
    });
    const faultWallMs = performance.timeOrigin + faultMs;
    const since = (/** @type {number} */ wallMs) => Math.max(0, wallMs - faultWallMs);
    const noticed = [...noticedAtMs.values()];
    const change = await recorded(observer, ref, term);
    return {
      noticed_ms: noticed.length === 2 ? since(Math.max(...noticed)) : undefined,
      // If leadership has changed again, `leaderSinceMs` refers to the later term and cannot be used.
      leads_ms: next.term === term ? since(next.leaderSinceMs) : undefined,
      cause: change?.cause,
      detect_ms: change?.timeline?.detectMs,
      elect_ms: change?.timeline?.electMs,
      commit_ms: change?.timeline?.commitMs,
      blocked_ms: change?.timeline?.blockedMs,
      first_write_ms: change?.timeline?.firstWriteMs,
    };
  };
  return { end };
}

/**
 * Returns the leadership history entry for `term`, or undefined if none appears in time.
 *
 * @param {import('../../dist/src/client/index.js').BellwetherClient} observer
 * @param {import('../../dist/src/client/index.js').PartitionRef} ref
 * @param {number} term
 */
async function recorded(observer, ref, term) {
  if (observer.listFailovers === undefined) return undefined;
  /** @type {import('../../dist/src/client/index.js').LeadershipChange | undefined} */
  let found;
  const look = async () => {
    found = (await observer.listFailovers(ref)).find((change) => change.term === term);
    return found !== undefined;
  };
  await until('the failover appears in the leadership history', look, RECORDED_WITHIN_MS).catch(
    () => undefined,
  );
  return found;
}

/**
 * Returns a report row for each phase that was recorded in at least one round.
 *
 * @param {string} name Name of the benchmark case.
 * @param {readonly Phases[]} phases
 */
export function phaseRows(name, phases) {
  return Object.entries(TEXTS)
    .map(([key, what]) => {
      const values = phases.map((each) => each[/** @type {keyof typeof TEXTS} */ (key)]);
      return { what, values: values.filter((value) => value !== undefined) };
    })
    .filter(({ values }) => values.length > 0)
    .map(({ what, values }) => ({ case: name, what, ...summary(values) }));
}

/**
 * Returns a note that counts the failovers by recorded cause, or undefined if no cause was recorded.
 *
 * @param {readonly Phases[]} phases
 */
export function causesOf(phases) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const { cause } of phases) if (cause !== undefined) counts.set(cause, (counts.get(cause) ?? 0) + 1);
  if (counts.size === 0) return undefined;
  return `recorded failover causes: ${[...counts].map(([cause, count]) => `${cause} ${count}`).join(', ')}`;
}
