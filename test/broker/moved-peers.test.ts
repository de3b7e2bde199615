import { afterEach, describe, expect, it } from 'vitest';
import { CLUSTER_GROUP } from '../../src/broker/metadata/cluster-host.js';
import type { BrokerId } from '../../src/raft/types.js';
import { MiniCluster } from './mini-cluster.js';

let cluster: MiniCluster;

afterEach(() => {
  cluster.close();
});

/** Every broker hears every other, and the metadata has them where they are. */
function isWhole(): boolean {
  return cluster.members.every(({ broker }) =>
    cluster.members.every(
      ({ id, broker: { peerAddress } }) =>
        broker.isAlive(id) && broker.cluster.state.brokers.get(id)?.peerAddress === peerAddress,
    ),
  );
}

describe('brokers that come back at other addresses, and know of the others only where they began', () => {
  it.each<[string, readonly BrokerId[], readonly (readonly BrokerId[])[]]>([
    ['one', ['n1', 'n2', 'n3'], [['n3']]],
    ['the controller', ['n1', 'n2', 'n3'], [['n1']]],
    ['one of two, without which there is no quorum', ['n1', 'n2'], [['n2']]],
    ['two at once, without which there is no quorum', ['n1', 'n2', 'n3'], [['n2', 'n3']]],
    ['two at once, one of them the controller', ['n1', 'n2', 'n3', 'n4', 'n5'], [['n1', 'n4']]],
    ['all but one at once', ['n1', 'n2', 'n3', 'n4'], [['n1', 'n2', 'n4']]],
    ['all, one after the other', ['n1', 'n2', 'n3'], [['n1'], ['n2'], ['n3']]],
    [
      'all, two at once',
      ['n1', 'n2', 'n3', 'n4'],
      [
        ['n1', 'n2'],
        ['n3', 'n4'],
        ['n2', 'n3'],
        ['n1', 'n4'],
      ],
    ],
  ])('find each other: %s', async (_, ids, moves) => {
    cluster = await MiniCluster.start(ids);
    for (const [i, moved] of moves.entries()) {
      await cluster.move(moved, 3 + i);
      await cluster.until(isWhole);
    }
    expect(cluster.members.flatMap(({ fatal }) => fatal)).toEqual([]);
  });

  it('one is entered by a peer that stayed when neither it nor the controller finds the other', async () => {
    cluster = await MiniCluster.start();
    const controller = (): BrokerId | undefined =>
      cluster.at('n3').broker.table.leaderOf(CLUSTER_GROUP)?.leader;
    cluster.crash('n2');
    await cluster.move(['n1'], 3);
    await cluster.until(() => controller() === 'n3' && cluster.at('n1').broker.isAlive('n3'));
    const { failover, cluster: metadata } = cluster.at('n3').broker;
    failover.transfer(metadata.group, 'n1', 1_000);
    await cluster.until(() => controller() === 'n1');
    await cluster.move(['n2'], 3);
    await cluster.until(isWhole);
  });

  it('one enters itself where no peer looks for it but where it was, as in the first release', async () => {
    cluster = await MiniCluster.start();
    for (const peer of ['n1', 'n2']) cluster.network.refuseDials(peer, 'n3');
    await cluster.move(['n3'], 3);
    const { cluster: metadata } = cluster.at('n1').broker;
    await cluster.until(() => metadata.state.brokers.get('n3')?.peerAddress === 'n3:3');
  });
});
