/** Whoever looks at the console has the rights that he has everywhere, and nobody gets those of another one. */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { clientOf } from '../../src/client/connect.js';
import { Session } from '../../src/client/routing/session.js';
import type { ClientCredentials } from '../../src/client/network/broker-pool.js';
import { Tls } from '../../src/security/tls.js';
import { brokerFiles, type TlsFiles } from '../../src/security/tls-files.js';
import { bindBroker, type BoundBroker } from '../../src/server/start-broker.js';
import { authority, brokerFolder, userFiles } from '../security/certificates.js';
import { type GuardedBroker, startGuardedBroker } from '../service/guarded-broker.js';
import { Browser } from './browser.js';

describe('with tokens', () => {
  let broker: GuardedBroker;

  beforeAll(async () => {
    broker = await startGuardedBroker(['orders', 'payments'], {
      reader: [{ right: 'read', name: 'orders' }],
      monitor: [{ right: 'monitor' }],
      leaving: [{ right: 'read', name: 'orders' }],
    });
    await broker.root.produce({ topic: 'orders', partition: 0 }, [{ value: 'tea' }]);
  });

  afterAll(() => broker.close());

  async function login(user: string): Promise<Browser> {
    const page = new Browser(broker.consoleUrl);
    const { json } = await page.post('login', [broker.tokens.get(user)]);
    expect(json.result).toMatchObject({ user, needsToken: false });
    return page;
  }

  it('strangers see the page, and that they need a token', async () => {
    const page = new Browser(broker.consoleUrl);
    expect((await page.ask('/console/api/session')).json).toMatchObject({ user: null, needsToken: true });
    for (const path of ['map', 'events', 'download?topic=orders&partition=0&offset=0']) {
      expect((await page.ask(`/console/api/${path}`)).status, path).toBe(401);
    }
    expect(await page.call('metadata')).toMatchObject({ reason: 'UNAUTHENTICATED' });
    expect((await page.post('login', ['bwt_wrong'])).status).toBe(401);
    expect(page.cookie).toBe('');
  });

  it('a token counts in no address, where logs and histories would keep it', async () => {
    const page = new Browser(broker.consoleUrl);
    const { json } = await page.ask(`/console/api/session?token=${broker.tokens.get('root')}`);
    expect(json).toMatchObject({ user: null, needsToken: true });
  });

  it('a browser keeps the token where no script sees it, until the logout', async () => {
    const page = new Browser(broker.consoleUrl);
    const { headers } = await page.post('login', [broker.tokens.get('reader')]);
    expect(headers['set-cookie']).toEqual([
      expect.stringMatching(/^bellwether-token=[^;]+; Path=\/console; HttpOnly; SameSite=Strict$/),
    ]);
    const byProxy = { host: 'localhost', origin: 'https://localhost' };
    const secure = await page.post('login', [broker.tokens.get('reader')], byProxy);
    expect(secure.headers['set-cookie']).toEqual([expect.stringMatching(/; Secure$/)]);
    expect((await page.ask('/console/api/session')).json).toMatchObject({ user: 'reader' });
    await page.post('logout', []);
    expect((await page.ask('/console/api/session')).json).toMatchObject({ user: null, needsToken: true });
  });

  it('everybody sees and does what he may', async () => {
    const reader = await login('reader');
    expect(await reader.call('fetch', { topic: 'orders', partition: 0 }, 0)).toMatchObject({
      records: [{ value: { text: 'tea' } }],
    });
    expect((await reader.ask('/console/api/map')).json.topics).toMatchObject([{ name: 'orders' }]);
    const lacks = {
      reason: 'PERMISSION_DENIED',
      message: expect.stringContaining('user reader does not have'),
    };
    expect(await reader.call('createTopic', 'mine')).toMatchObject(lacks);
    expect(await reader.call('fetch', { topic: 'payments', partition: 0 }, 0)).toMatchObject(lacks);
    const monitor = await login('monitor');
    expect(await monitor.call('describeHealth')).toMatchObject([{ serving: true }]);
    expect(await monitor.call('fetch', { topic: 'orders', partition: 0 }, 0)).toMatchObject({
      reason: 'PERMISSION_DENIED',
    });
    const download = await monitor.ask('/console/api/download?topic=orders&partition=0&offset=0');
    expect(download.status).toBe(403);
    expect(await (await login('root')).call('createTopic', 'roots')).toMatchObject({ topic: 'roots' });
  });

  it('what a page is told ends when its token is revoked', async () => {
    const page = await login('leaving');
    const { signal } = new AbortController();
    const stream = page.events('', signal);
    expect(await stream.next()).toMatchObject({ value: { event: 'map' } });
    await broker.root.admin.removeUser('leaving');
    expect(await stream.next()).toMatchObject({
      value: { event: 'error', data: { reason: 'UNAUTHENTICATED' } },
    });
    expect((await page.ask('/console/api/session')).json).toMatchObject({ needsToken: true });
  });

  it('nobody calls on behalf of another one without TLS, not even where brokers call', async () => {
    for (const address of [broker.address, broker.peerAddress]) {
      expect(await usersBy(address, { onBehalfOf: 'root' }), address).toBe('UNAUTHENTICATED');
      expect(await usersBy(address, { token: broker.tokens.get('root'), onBehalfOf: 'reader' })).toBe(
        'served',
      );
    }
  });
});

describe('with certificates', () => {
  let folder: string;
  let brokers: readonly BoundBroker[];
  let broker: BoundBroker;
  const ca = authority();

  async function start(ids: readonly string[], allowPlaintext = false): Promise<readonly BoundBroker[]> {
    const free = '127.0.0.1:0';
    const bind = async (id: string): Promise<BoundBroker> =>
      bindBroker({
        config: {
          ...{ id, cluster: 'test', data: join(folder, id, 'data'), rack: '', advertise: undefined },
          // Another name of 127.0.0.1, which is not known to be of this machine alone: so it speaks TLS.
          ...{ listen: free, peerListen: free, httpListen: '127.1:0', console: 'manage', allowPlaintext },
          ...{ tlsDir: await brokerFolder(join(folder, id), ca, { id }), admins: ['admin'] },
        },
        bootstrap: ids,
        log: () => undefined,
        onFatal: () => undefined,
      });
    const bound = await Promise.all(ids.map(bind));
    const peers = new Map(bound.map(({ id, peerAddress }) => [id, peerAddress]));
    await Promise.all(bound.map((each) => each.start(peers).ready));
    return bound;
  }

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'bellwether-'));
    brokers = await start(['n1', 'n2', 'n3']);
    broker = brokers[0]!;
  });

  afterAll(async () => {
    for (const each of brokers) await each.close();
    await rm(folder, { recursive: true });
  });

  async function pageOf(user?: string): Promise<Browser> {
    const { port } = new URL(broker.consoleUrl ?? '');
    const files = user === undefined ? undefined : await userFiles(join(folder, user), ca, user);
    const shown = files && { cert: await readFile(files.cert), key: await readFile(files.key) };
    return new Browser(`https://127.0.0.1:${port}/console/`, { ca: ca.certificate, ...shown });
  }

  it('a user is who his certificate says, at every broker that the console asks', async () => {
    const admin = await pageOf('admin');
    expect((await admin.ask('/console/api/session')).json).toMatchObject({
      user: 'admin',
      needsToken: false,
    });
    await admin.call('createTopic', 'orders', { partitions: 3 });
    const alice = await pageOf('alice');
    expect((await alice.ask('/console/api/session')).json).toMatchObject({ user: 'alice', needsToken: true });
    expect(await alice.call('metadata')).toMatchObject({ reason: 'PERMISSION_DENIED' });
    await admin.call('addUser', 'alice');
    await admin.call('grant', 'alice', [{ right: 'read', name: 'orders' }]);
    // Each is led by another broker.
    for (const partition of [0, 1, 2]) {
      const ref = { topic: 'orders', partition };
      expect(await admin.call('produce', ref, [{ value: { text: 'tea' } }])).toMatchObject({ baseOffset: 0 });
      expect(await alice.call('fetch', ref, 0)).toMatchObject({ records: [{ value: { text: 'tea' } }] });
      expect(await alice.call('produce', ref, [{ value: null }])).toMatchObject({
        message: 'user alice does not have the "write" permission on topic orders',
      });
    }
    expect((await (await pageOf()).ask('/console/api/session')).json).toMatchObject({ needsToken: true });
  });

  /** What somebody is told who shows these files and says that he calls for the administrator. */
  async function asked(address: string, files: TlsFiles): Promise<string> {
    return usersBy(address, { tls: await Tls.open(files), onBehalfOf: 'admin' });
  }

  it('only brokers call on behalf of others, and only where brokers call', async () => {
    const ofBroker = brokerFiles(join(folder, 'n1'));
    const ofUser = await userFiles(join(folder, 'bob'), ca, 'bob');
    const ofStranger = brokerFiles(await brokerFolder(join(folder, 'n9'), ca, { id: 'n9' }));
    expect(await asked(broker.peerAddress, ofBroker)).toBe('served');
    expect(await asked(broker.address, ofBroker)).toBe('UNAUTHENTICATED');
    expect(await asked(broker.peerAddress, ofUser)).toBe('PERMISSION_DENIED');
    expect(await asked(broker.address, ofUser)).toBe('PERMISSION_DENIED');
    expect(await asked(broker.peerAddress, ofStranger)).toBe('UNAUTHENTICATED');
  });

  it('so it is while a cluster moves to TLS, and takes callers without', async () => {
    const [moving] = await start(['n4'], true);
    if (moving === undefined) throw new Error('there is no broker');
    onTestFinished(() => moving.close());
    const ofBroker = brokerFiles(join(folder, 'n4'));
    const { cert, key } = brokerFiles(await brokerFolder(join(folder, 'forged'), authority(), { id: 'n4' }));
    expect(await asked(moving.peerAddress, ofBroker)).toBe('served');
    expect(await asked(moving.peerAddress, { ca: ofBroker.ca, cert, key })).toBe('UNAUTHENTICATED');
    expect(await usersBy(moving.peerAddress, { onBehalfOf: 'admin' })).toBe('UNAUTHENTICATED');
  });
});

/** Asks for what only administrators are told. @returns 'served', or why not */
async function usersBy(address: string, shown: ClientCredentials): Promise<string> {
  const client = clientOf(new Session([address], 5_000, shown));
  onTestFinished(() => client.close());
  return client.admin.listUsers().then(
    () => 'served',
    (error: unknown) => (error as { readonly reason: string }).reason,
  );
}
