import { expect, it } from 'vitest';
import { LeaderTable } from '../../../src/broker/base/leader-table.js';
import { Partitions } from '../../../src/broker/partition/partitions.js';
import { noLeader } from '../../../src/broker/base/errors.js';
import { Workload } from '../../../src/broker/base/workload.js';
import { ClusterState } from '../../../src/cluster/cluster-state.js';
import type { ClusterCommand } from '../../../src/cluster/commands.js';
import { asLogIndex, type RaftGroupId } from '../../../src/raft/types.js';
import { append } from '../../raft/make.js';
import { ManualClock } from '../manual-clock.js';
import { Replica } from '../replica.js';

function registration(id: string, incarnation: string): ClusterCommand {
  return { kind: 'registerBroker', id, incarnation, address: `${id}:1`, peerAddress: `${id}:2`, rack: '' };
}

/** The replicas of broker n3, whose data directory has the incarnation `new`. */
function rig() {
  const state = new ClusterState();
  const created: RaftGroupId[] = [];
  const replicas = new Map<RaftGroupId, Replica>();
  const clock = new ManualClock();
  const partitions = new Partitions({
    self: 'n3',
    incarnation: 'new',
    clock,
    table: new LeaderTable(clock, () => true),
    workload: new Workload(clock),
    guarded: (act) => act(),
    log: () => undefined,
    state: () => state,
    unclaimed: new Map(),
    notLeaderError: (_group, subject) => noLeader(subject),
    createGroup: (group, _spec, machine) => {
      created.push(group);
      const replica = new Replica({ id: 'n3', group, machine });
      replicas.set(group, replica.start());
      return replica.host;
    },
    dropGroup: (group) => void replicas.delete(group),
  });
  const apply = (command: ClusterCommand): void => {
    const { result, changes } = state.apply(command);
    expect(result).toEqual({ ok: true });
    partitions.metadataChanged(changes);
  };
  return { state, created, replicas, partitions, apply };
}

it('a replaced disk keeps no replica by a metadata that tells of the disk before it (B12)', () => {
  const { state, created, partitions, apply } = rig();
  for (const id of ['n1', 'n2']) apply(registration(id, id));
  apply(registration('n3', 'old'));
  const assignments = [['n1', 'n2', 'n3']];
  apply({ kind: 'createTopic', topic: 't', replicationFactor: 3, assignments });
  partitions.reconcileAll();
  expect(created).toEqual([]);
  apply({ kind: 'replaceBroker', id: 'n3' });
  const { group } = state.partition('t', 0) ?? expect.unreachable();
  apply({ kind: 'membershipChanged', group, index: asLogIndex(9), voters: ['n1', 'n2'], learners: [] });
  state.clusterMembershipCommitted(asLogIndex(9), { voters: ['n1', 'n2'], learners: [] });
  expect(state.brokers.get('n3')?.status).toBe('JOINING');
  apply(registration('n3', 'new'));
  expect(created).toEqual([group]);
});

it.each([
  { leaderCommit: 75, isKept: false },
  { leaderCommit: 77, isKept: true },
])(
  'a removal at index 76 after an append with commit index $leaderCommit keeps the replica: $isKept',
  (each) => {
    const { state, replicas, apply } = rig();
    for (const id of ['n1', 'n2']) apply(registration(id, id));
    apply(registration('n3', 'new'));
    apply({ kind: 'createTopic', topic: 't', replicationFactor: 3, assignments: [['n1', 'n2', 'n3']] });
    const { group } = state.partition('t', 0) ?? expect.unreachable();
    const { raft } = replicas.get(group) ?? expect.unreachable();
    const commit = each.leaderCommit;
    raft.step(0, append({ to: 'n3', term: 2, prev: [commit, 2], commit }));
    const report = (index: number, learners: string[]): void =>
      apply({ kind: 'membershipChanged', group, index: asLogIndex(index), voters: ['n1', 'n2'], learners });
    apply({ kind: 'reassignPartition', topic: 't', partition: 0, replicas: ['n1', 'n2'] });
    report(76, []);
    expect(replicas.has(group)).toBe(each.isKept);
    report(77, ['n3']);
    report(78, []);
    expect(replicas.has(group)).toBe(false);
  },
);
