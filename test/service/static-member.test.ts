/** A static member whose next process comes while a commit of the one before is under way. */
import { expect, it, onTestFinished } from 'vitest';
import { isGroupRejection, type JoinResult } from '../../src/groups/membership.js';
import { MiniCluster } from '../broker/mini-cluster.js';
import { JOIN } from './join-request.js';
import { ask } from './tester.js';

const GROUP = JOIN.group;
const PLACE = { topic: 't', partition: 0 };

async function groupOf(cluster: MiniCluster) {
  const anybody = ask(cluster.at('n1').broker);
  const coordinator = ask(cluster.at(await cluster.answer(anybody.findCoordinator({ group: GROUP }))).broker);
  const join = async (): Promise<JoinResult> => {
    const joined = await cluster.answer(coordinator.joinGroup({ ...JOIN, instanceId: 'i' }));
    if (isGroupRejection(joined)) throw new Error(joined.refusal);
    await cluster.answer(coordinator.syncGroup({ group: GROUP, ...joined, assignments: [] }));
    return joined;
  };
  const commit = (member: JoinResult, offset: number) =>
    coordinator.commitAsMember({ group: GROUP, member, offsets: [{ ...PLACE, offset }] });
  return { join, commit };
}

it('has a generation of its own, so that the late commit cannot take the place of its own one', async () => {
  const cluster = await MiniCluster.start();
  onTestFinished(() => cluster.close());
  await cluster.createTopic('n1', { topic: 't', replicationFactor: 3 });
  await cluster.elected('t');
  const { join, commit } = await groupOf(cluster);
  const first = await join();
  expect(await cluster.answer(commit(first, 1))).toEqual([undefined]);
  const undisturbed = await join();
  expect(undisturbed.generation).toBe(first.generation);
  const late = commit(undisturbed, 2);
  expect((await join()).generation).toBe(first.generation + 1);
  await cluster.answer(late);
});
