import { afterEach, expect, it, vi } from 'vitest';
import { World } from '../../sim/world.js';
import { asRaftGroupId } from '../../src/raft/types.js';

afterEach(() => {
  vi.restoreAllMocks();
});

/** Makes a follower start a term whose vote requests are lost, and returns the cause of the resulting leader change. */
async function causeAfterLostCampaign(isTransfer: boolean): Promise<string | undefined> {
  const world = new World({ seed: 1, brokers: 3, partitions: 1 });
  await world.start();
  await world.run(1_000);
  const group = world.groupOf(0);
  const replicas = world.observer.replicasOf(group);
  const leader = replicas.find(({ role }) => role === 'leader');
  const target = replicas.find(({ role }) => role === 'follower');
  const broker = world.machine(leader?.broker ?? '').process?.broker;
  const candidate = world.machine(target?.broker ?? '').process?.broker;
  if (!leader || !target || !broker || !candidate) throw new Error('the partition has no leader');
  // Only the old leader can win, and it receives no explanation from the other replicas.
  for (const id of world.ids) {
    const transport = world.network.at(id);
    if (id !== broker.id && transport) vi.spyOn(transport, 'requestVotes').mockResolvedValue([]);
  }
  for (const { broker: other } of world.live) {
    if (other && other !== broker)
      vi.spyOn(other.leadership.timeline, 'withCause').mockImplementation((reply) => reply);
  }
  const { id, raft } = leader.host;
  if (isTransfer) broker.failover.transfer(leader.host, target.broker, 10);
  else {
    const order = { from: broker.id, to: target.broker, term: raft.term, blockedMs: 0 };
    candidate.step(id, { kind: 'timeoutNow', cause: 'REQUESTED', ...order });
  }
  await world.run(50);
  // The next append is rejected with the later term.
  broker.liveness.dataStream(target.broker, true);
  await world.run(3_000);
  return broker.cluster.state.leadership.ofGroup(id)[0]?.cause;
}

it('records the cause of a transfer whose target deposes the leader and loses the election', async () => {
  expect(await causeAfterLostCampaign(true)).toBe('REQUESTED');
});

it('records QUORUM_LOST for a leader that is deposed by a campaign it knows nothing about', async () => {
  expect(await causeAfterLostCampaign(false)).toBe('QUORUM_LOST');
});

it('records RESTARTED if all brokers restart before the followers of a new partition have written anything', async () => {
  const world = new World({ seed: 1, brokers: 3, partitions: 1 });
  await world.start();
  await world.run(1_000);
  // With feature level 2, the initial leader of a new partition needs no votes.
  const request = { topic: 'new', partitions: 1, replicationFactor: 3 };
  await Promise.all([
    world.port.call('n1', 1_000, (service, caller, options) => service.createTopic(caller, request, options)),
    world.run(1_000),
  ]);
  const group = world.newestBroker?.cluster.state.partition('new', 0)?.group ?? asRaftGroupId(0);
  const leader = world.observer.elections.latestLeaderOf(group);
  for (const machine of world.machines) world.kill(machine, true);
  for (const machine of world.machines) if (machine.id !== leader) world.boot(machine);
  await world.run(3_000);
  const changes = world.newestBroker?.cluster.state.leadership.ofGroup(group);
  expect(changes?.map(({ cause }) => cause)).toEqual(['RESTARTED', 'CREATED']);
});
