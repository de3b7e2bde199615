/** What `bellwether up` waits for and says when the members of its cluster have changed. */
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { removedText, exitedAsNonMember } from '../../src/cli/launch/broker-exit.js';
import { clusterStarted, waitForPartitionLeaders } from '../../src/cli/launch/cluster-start.js';
import { findAddedBrokers, type LocalBroker } from '../../src/cli/launch/local-cluster.js';
import { brokerExitText, notices, allBrokersExited, type UpState } from '../../src/cli/launch/up-report.js';
import { BellwetherError, type ClusterMetadata } from '../../src/client/index.js';
import { startBroker, startClient } from '../client/harness.js';

const REMOVED = {
  status: 'exit code 1',
  errorMessage:
    'CLUSTER_MISMATCH: a majority of peers rejected broker n1: broker n1 was removed from the cluster; to add it back',
};
const WIPED = {
  status: 'exit code 1',
  errorMessage:
    'CLUSTER_MISMATCH: a majority of peers rejected broker n1: broker n1 was restarted with a different data directory',
};

function local(number: number, isFurther = false): LocalBroker {
  const at = { address: `127.0.0.1:${7000 + number}`, peerAddress: `127.0.0.1:${7100 + number}` };
  return { id: `n${number}`, ...at, args: ['serve', `--id n${number}`], pid: number, isAdded: isFurther };
}

const [N1, N2, N3, N4] = [local(1), local(2), local(3), local(4, true)];

function brokers(alive: readonly string[], dead: readonly string[] = []): ClusterMetadata['brokers'] {
  const info = (id: string, isAlive: boolean) => ({ id, address: `h${id}:1`, rack: '', alive: isAlive });
  return [...alive.map((id) => info(id, true)), ...dead.map((id) => info(id, false))];
}

const ORDERS = {
  topic: 'orders',
  topicId: '',
  partitions: [
    { partition: 0, leader: 'n2', term: 1, replicas: ['n2'], inSyncReplicas: ['n2'], offlineReplicas: [] },
    {
      partition: 1,
      leader: undefined,
      term: 0,
      replicas: ['n4', 'n2'],
      inSyncReplicas: [],
      offlineReplicas: ['n4'],
    },
  ],
};

/** A cluster whose brokers have said nothing yet. */
const SILENT = {
  waiting: new Set<string>(),
  kafkaAddresses: new Map<string, string>(),
  httpAddresses: new Map<string, string>(),
  consoleUrls: new Map<string, string>(),
};

function state(changes: Partial<UpState>): UpState {
  const metadata = { clusterId: 'c', controller: 'n2', brokers: brokers(['n2', 'n3']), topics: [] };
  const cluster = { ...SILENT, brokers: [N1, N2, N3], running: [N2, N3] };
  return { cluster, metadata, members: [], ends: new Map(), ...changes };
}

describe('the report', () => {
  it('leaves out a broker that was removed, with one plain line', () => {
    expect(notices(state({ ends: new Map([['n1', REMOVED]]) }))).toEqual([
      'n1 was removed from the cluster; its data directory is no longer used.',
    ]);
  });

  it('names members that do not run, with how to start them, and partitions without a leader', () => {
    const metadata = {
      clusterId: 'c',
      controller: 'n2',
      brokers: brokers(['n2', 'n3'], ['n4']),
      topics: [ORDERS],
    };
    const [absent, leaderless] = notices(state({ metadata, members: [{ id: 'n4', peerAddress: 'p4:1' }] }));
    expect(absent).toContain('n4 is a cluster member but is not running. Start it with:\n');
    expect(absent).toContain(
      'serve --join --id n4 --listen hn4:1 --peer-listen p4:1 --peers n2=127.0.0.1:7102,n3=127.0.0.1:7103 ',
    );
    expect(leaderless).toBe('Warning: partitions without a leader: orders/1');
  });

  it('says of a further broker why it does not run, that it runs already, or that it is to be added', () => {
    const taken = { status: 'exit code 1', errorMessage: 'ADDRESS_UNAVAILABLE: in use' };
    const cluster = { ...SILENT, brokers: [N2, N3, N4], running: [N2, N3] };
    const ends = new Map([['n4', taken]]);
    const seen = (alive: string[], dead: string[]) =>
      notices(
        state({ cluster, ends, metadata: { ...state({}).metadata, brokers: brokers(alive, dead) } }),
      ).join();
    expect(seen(['n2', 'n3'], ['n4'])).toContain(`is not running (${taken.errorMessage})`);
    expect(seen(['n2', 'n3', 'n4'], [])).toBe('n4 is already running in another process.');
    expect(seen(['n2', 'n3'], [])).toBe(
      `n4 is not a cluster member and did not start: ${taken.errorMessage}`,
    );
    const waiting = { ...SILENT, brokers: [N2, N3, N4], running: [N2, N3, N4], waiting: new Set(['n4']) };
    expect(notices(state({ cluster: waiting })).join()).toContain('broker add n4=127.0.0.1:7104');
  });

  it('gives no advice to start a removed broker again, and claims nothing of a quorum', () => {
    expect(brokerExitText(N1, REMOVED, [N2, N3])).toBe('n1 was removed from the cluster and has exited.');
    const killed = brokerExitText(N1, { status: 'SIGKILL', errorMessage: undefined }, [N2]);
    expect(killed).toContain('Broker n1 exited (SIGKILL). Local brokers still running: n2.');
    expect(killed).toContain('serve --id n1');
    expect(killed).not.toContain('quorum');
  });

  it('speaks at the end of the brokers that it started, not of the cluster, which may run on', () => {
    expect(allBrokersExited().message).toBe('all brokers started by this command have exited');
  });

  it('tells a broker that was removed from one that lost its disk', () => {
    const error = new BellwetherError(
      'CLUSTER_MISMATCH',
      REMOVED.errorMessage.slice('CLUSTER_MISMATCH: '.length),
      {
        metadata: { refusal: 'REMOVED' },
      },
    );
    const inOrder = { status: 'exit code 0', errorMessage: removedText(error) };
    expect(inOrder.errorMessage).toBe('broker n1 was removed from the cluster; to add it back');
    expect([REMOVED, inOrder, WIPED].map(exitedAsNonMember)).toEqual([true, true, false]);
    expect(removedText(new BellwetherError('CLUSTER_MISMATCH', WIPED.errorMessage))).toBeUndefined();
  });
});

describe('the start', () => {
  const wire = (metadata: ClusterMetadata) => ({
    ...metadata,
    controller: metadata.controller ?? '',
    brokers: [...metadata.brokers],
    topics: metadata.topics.map(({ topic, topicId, partitions }) => ({
      topic,
      topicId,
      partitions: partitions.map((each) => ({
        ...each,
        leader: each.leader ?? '',
        replicas: [...each.replicas],
        inSyncReplicas: [...each.inSyncReplicas],
        offlineReplicas: [...each.offlineReplicas],
      })),
    })),
  });
  const starting = (address: string, ids: readonly string[], timeoutMs: number) => ({
    members: () => ids.map((id) => ({ id, address })),
    aborted: new AbortController().signal,
    timeoutMs,
  });

  it('waits for no member that was not started here', async () => {
    const metadata = { ...state({}).metadata, brokers: brokers(['n2', 'n3'], ['n4']) };
    const { address } = await startBroker({ metadata: () => wire(metadata) });
    const found = await clusterStarted(starting(address, ['n2', 'n3'], 60_000));
    expect(found.controller).toBe('n2');
  });

  it('counts as started when its metadata is led, though one of ours is not heard in time', async () => {
    const { address } = await startBroker({ metadata: () => wire(state({}).metadata) });
    expect((await clusterStarted(starting(address, ['n2', 'n9'], 0))).controller).toBe('n2');
  });

  it('fails when nobody leads its metadata, and names the members that are missing', async () => {
    const metadata = { ...state({}).metadata, controller: undefined, brokers: brokers(['n2'], ['n3', 'n4']) };
    const { address } = await startBroker({ metadata: () => wire(metadata) });
    await expect(clusterStarted(starting(address, ['n2'], 0))).rejects.toMatchObject({
      reason: 'NO_LEADER',
      message: expect.stringContaining('n3, n4'),
    });
  });

  it('waits for no partition of which too few replicas run', async () => {
    const metadata = { ...state({}).metadata, topics: [ORDERS] };
    const { address } = await startBroker({ metadata: () => wire(metadata) });
    const client = await startClient([address]);
    const found = await waitForPartitionLeaders(client, starting(address, [], 60_000), state({}).metadata);
    expect(found.topics).toEqual([ORDERS]);
  });

  it('finds used folders of further brokers, and nothing else', async () => {
    const data = await mkdtemp(join(tmpdir(), 'bellwether-up-'));
    try {
      for (const name of ['n1', 'n4', 'n12', 'n101', 'n05', 'x5']) {
        await mkdir(join(data, name));
        await writeFile(join(data, name, 'broker.json'), '{}');
      }
      await mkdir(join(data, 'n5'));
      expect(await findAddedBrokers(data, 3, 100)).toEqual([4, 12]);
      expect(await findAddedBrokers(join(data, 'none'), 3, 100)).toEqual([]);
    } finally {
      await rm(data, { recursive: true });
    }
  });
});
