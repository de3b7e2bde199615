/** A coordinator whose process hung, and that does not know yet that another one has taken its place. */
import { expect, it, onTestFinished } from 'vitest';
import { isGroupRejection } from '../../src/groups/membership.js';
import { MiniCluster } from '../broker/mini-cluster.js';
import { JOIN } from './join-request.js';
import { ask } from './tester.js';

const GROUP = JOIN.group;
const HUNG_MS = 3_000;

function join(cluster: MiniCluster, via: string) {
  return ask(cluster.at(via).broker).joinGroup({ ...JOIN, instanceId: 'i' });
}

it('does not tell a static member of an earlier generation', async () => {
  const cluster = await MiniCluster.start();
  onTestFinished(() => cluster.close());
  await cluster.createTopic('n1', { topic: 't', replicationFactor: 3 });
  await cluster.elected('t');
  const { topic, partition } = await cluster.answer(ask(cluster.at('n1').broker).findGroup({ group: GROUP }));
  const deposed = await cluster.elected(topic, partition);
  const first = await cluster.answer(join(cluster, deposed));
  if (isGroupRejection(first)) throw new Error(first.refusal);
  await cluster.answer(
    ask(cluster.at(deposed).broker).syncGroup({ group: GROUP, ...first, assignments: [] }),
  );
  cluster.holdUp(deposed, HUNG_MS);
  const next = await cluster.elected(topic, partition, [deposed]);
  const second = await cluster.answer(join(cluster, next));
  expect(second).toMatchObject({ generation: first.generation + 1 });
  const late = await cluster.answer(join(cluster, deposed));
  expect(late).toEqual({ refusal: 'notCoordinator' });
});
