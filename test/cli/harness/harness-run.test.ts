import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import { joinRun, type HarnessRun } from '../../../src/cli/harness/harness-run.js';

const NODES = ['n1', 'n2'];
/** No process of another test has this parent. */
const HARNESS = `test ${process.pid}`;

it('nodes of one harness meet; another harness, and a second process of a node, have runs of their own', async () => {
  const first = await joinRun('n1', NODES, HARNESS);
  const second = await joinRun('n2', NODES, HARNESS);
  const another = await joinRun('n1', NODES, HARNESS);
  const elsewhere = await joinRun('n2', NODES, `${HARNESS} elsewhere`);
  const runs: HarnessRun[] = [first, second, another, elsewhere];
  expect(runs.map(({ isFirst }) => isFirst)).toEqual([true, false, true, true]);
  expect(new Set(runs.map(({ directory: folder }) => folder)).size).toBe(3);
  expect([first.others(), second.others(), another.others()]).toEqual([['n2'], ['n1'], []]);
  first.publish({ port: 1 });
  expect(await second.awaitPublished()).toEqual({ facts: { port: 1 }, isPublisherAlive: true });
  first.leave();
  expect(existsSync(second.directory)).toBe(true);
  for (const run of runs.slice(1)) run.leave();
  expect(runs.filter(({ directory: folder }) => existsSync(folder))).toEqual([]);
});

it('a node whose first process ends before the cluster is up hears of it', async () => {
  const first = await joinRun('n1', NODES, `${HARNESS} alone`);
  const second = await joinRun('n2', NODES, `${HARNESS} alone`);
  const learnt = second.awaitPublished();
  first.leave();
  expect(await learnt).toBeUndefined();
  second.leave();
});
