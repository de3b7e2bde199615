import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { DescribeClusterResponse } from '../../../gen/bellwether/v1/admin_service.js';
import { Lifetime } from '../../../src/client/base/lifetime.js';
import { Standby, STANDBY_CHECK_INTERVAL_MS } from '../../../src/client/routing/standby.js';
import { leaderAt, ONE_RECORD, ORDERS, PRODUCED, startBroker, startClient } from '../harness.js';

function rig(addresses: readonly string[], refusing = '') {
  const lifetime = new Lifetime();
  onTestFinished(() => lifetime.close());
  const greeted: string[] = [];
  const unconnected = vi.fn(() => addresses);
  const greet = (address: string): Promise<void> => {
    greeted.push(address);
    return address === refusing ? Promise.reject(new Error('refused')) : Promise.resolve();
  };
  const standby = new Standby(lifetime, { unconnected, warmUp: greet });
  let nowMs = 0;
  const writeUntilGreeted = (address: string, times: number) =>
    vi.waitFor(() => {
      standby.onWrite((nowMs += STANDBY_CHECK_INTERVAL_MS));
      expect(greeted.filter((each) => each === address).length).toBeGreaterThanOrEqual(times);
    }, 5_000);
  return { standby, greeted, unconnected, writeUntilGreeted };
}

it('a client that goes on writing connects to a broker that leads nothing of its', async () => {
  const [leader, follower] = [await startBroker(), await startBroker()];
  const brokers = [leader, follower].map(({ address }, i) => ({ id: `leader-${i + 1}`, address }));
  leader.script = {
    describeCluster: () => DescribeClusterResponse.fromPartial({ brokers }),
    partitionLeader: () => leaderAt(leader.address, 1),
    produce: () => PRODUCED,
  };
  const client = await startClient([leader.address]);
  await vi.waitFor(async () => {
    await client.produce(ORDERS, ONE_RECORD);
    expect(follower.calls).toEqual(['describeCluster']);
  }, 5_000);
});

describe('Standby', () => {
  it('looks at the connections only when writes go on, and once in each pause', () => {
    const { standby, unconnected } = rig([]);
    for (const nowMs of [0, STANDBY_CHECK_INTERVAL_MS - 1]) standby.onWrite(nowMs);
    expect(unconnected).toHaveBeenCalledTimes(0);
    for (const nowMs of [STANDBY_CHECK_INTERVAL_MS, STANDBY_CHECK_INTERVAL_MS + 1]) standby.onWrite(nowMs);
    expect(unconnected).toHaveBeenCalledTimes(1);
  });

  it('calls no broker that does not listen', async () => {
    const [gone, alive] = [await startBroker(), await startBroker()];
    await gone.killed();
    const { greeted, writeUntilGreeted } = rig([gone.address, alive.address]);
    await writeUntilGreeted(alive.address, 2);
    expect(greeted).not.toContain(gone.address);
  });

  it('leaves a broker alone that has refused it', async () => {
    const [refusing, alive] = [await startBroker(), await startBroker()];
    const { greeted, writeUntilGreeted } = rig([refusing.address, alive.address], refusing.address);
    await writeUntilGreeted(alive.address, 3);
    expect(greeted.filter((each) => each === refusing.address)).toHaveLength(1);
  });
});
