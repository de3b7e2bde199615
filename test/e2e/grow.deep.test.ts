/** Brokers come and go while clients write and read. */
import { expect, it } from 'vitest';
import { until } from './processes.js';
import { brokerOf, underLoad } from './under-load.js';

it('a broker is added and used, another is removed, and its process ends', async () => {
  await underLoad(2, async ({ cluster, client, run, writesGoOn }) => {
    await cluster.newcomer('n4');
    // Started too early: it waits, and says what it waits for.
    cluster.launch('n4');
    const add = `n4=${cluster.peerAddress('n4')}`;
    await until('n4 says what it waits for', () =>
      Promise.resolve(cluster.stderr('n4').includes(`run \\"bellwether broker add ${add}\\"`)),
    );
    const added = await run('broker', 'add', add);
    expect(added.stderr.trimEnd().split('\n').at(-1)).toBe('n4 is ACTIVE');
    expect([added.stdout, added.code]).toEqual([`n4\t${cluster.peerAddress('n4')}\tACTIVE\n`, 0]);

    await client.admin.createTopic('later', { partitions: 4, replicationFactor: 3 });
    expect((await brokerOf(client, 'n4'))?.replicaCount).toBeGreaterThan(0);

    const held = (await brokerOf(client, 'n1'))?.replicaCount ?? 0;
    const others = ['n2', 'n3', 'n4'];
    const removed = await run('broker', 'remove', 'n1');
    expect(removed.stderr.trimEnd().split('\n').at(-1)).toBe(
      `moved ${held}/${held} partitions off n1; the broker was removed`,
    );
    expect([removed.stdout, removed.code]).toEqual([`n1\ttrue\t${held}\t${held}\n`, 0]);
    expect(await cluster.ended('n1')).toBe(0);
    expect(cluster.stderr('n1').trimEnd().split('\n').at(-1)).toMatch(
      /^bellwether: broker n1 was removed from the cluster; to add it back, run /,
    );

    const brokers = await client.admin.listBrokers();
    expect(brokers.map(({ id, status, alive }) => [id, status, alive])).toEqual(
      others.map((id) => [id, 'ACTIVE', true]),
    );
    await writesGoOn();
    // Each group has three voters on the three that are left: one more may go.
    await cluster.kill('n2');
    await writesGoOn();
  });
});

it('refusals say who, why and what next', async () => {
  await underLoad(1, async ({ run }) => {
    const refusals: readonly (readonly [string, string])[] = [
      [
        'broker replace n3',
        'broker n3 is still running, so its disk cannot be declared lost; stop the broker first',
      ],
      ['broker replace n9', 'broker n9 is not a member of the cluster'],
      [
        'broker remove n1',
        'cannot move the replica of t/0 off broker n1 because no other active broker is available; add a broker first',
      ],
      ['broker add n1=127.0.0.1:1', 'broker n1 is already in the cluster, with status ACTIVE'],
      ['topic reassign t 0 --replicas n1,n9', 'broker n9 is not in the cluster'],
      ['topic reassign t 0 --cancel', 't/0 is not being reassigned'],
      [
        'topic create x --replication-factor 4',
        'replication factor 4 is larger than the number of active brokers (3)',
      ],
    ];
    const answers = refusals.map(async ([command, text]) => {
      const { code, stdout, stderr } = await run(...command.split(' '));
      expect([code, stdout]).toEqual([1, '']);
      expect(stderr).toContain(text);
      expect(stderr).toContain('outcome NOT_APPLIED');
    });
    await Promise.all(answers);
  });
});
