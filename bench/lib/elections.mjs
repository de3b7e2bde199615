/** Counts elections by comparing Raft terms. */
import { partitionsOf } from './many-partitions.mjs';
import { until } from './until.mjs';

/** Maximum time to wait until every partition has a leader, in milliseconds. */
const LEADERS_WITHIN_MS = 120_000;

/**
 * Starts counting the elections in the metadata group and in the partitions of `topics`. Every leader change is an
 * election. An election without a winner is counted too.
 *
 * @param {import('../../dist/src/client/index.js').BellwetherClient} client
 * @param {readonly string[]} topics
 * @returns {Promise<() => Promise<number>>} A function that returns the number of elections so far.
 */
export async function countElections(client, topics) {
  const before = await sumOfTerms(client, topics);
  return async () => (await sumOfTerms(client, topics)) - before;
}

/**
 * Waits until every partition has a leader, because the term of a leaderless partition may be unknown.
 *
 * @param {import('../../dist/src/client/index.js').BellwetherClient} client
 * @param {readonly string[]} topics
 */
async function sumOfTerms(client, topics) {
  let sum = 0;
  const hasLeaders = async () => {
    const { controllerTerm } = await client.admin.describeCluster();
    const partitions = (await Promise.all(topics.map((topic) => partitionsOf(client, topic)))).flat();
    sum = partitions.reduce((total, { term }) => total + term, controllerTerm);
    return controllerTerm > 0 && partitions.every(({ leader }) => leader !== undefined && leader !== '');
  };
  await until('every partition has a leader', hasLeaders, LEADERS_WITHIN_MS);
  return sum;
}
