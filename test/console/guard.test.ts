/** What keeps other web pages out of the console, and harm out of its own. */
import { mkdtemp, mkdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { servePage } from '../../src/console/page.js';
import { type EmbeddedCluster, startEmbeddedCluster } from '../../src/testing/embedded-cluster.js';
import { Browser } from './browser.js';

/** Nothing but files of its own, and nobody shows it inside of a page of his. */
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
  "frame-ancestors 'none'; base-uri 'none'; form-action 'self'";

let cluster: EmbeddedCluster;
let page: Browser;

beforeAll(async () => {
  cluster = await startEmbeddedCluster({ brokers: ['n1'], console: 'read' });
  page = new Browser(cluster.brokers[0]!.consoleUrl);
});

afterAll(() => cluster.close());

describe('the console', () => {
  it('is called by the names of its machine only: others may have been made to point there', async () => {
    const by = async (host: string, path = '/console/api/session') =>
      (await page.ask(path, { headers: { host } })).status;
    for (const host of ['localhost:9701', 'LOCALHOST', '127.0.0.1', '[::1]:9701'])
      expect(await by(host)).toBe(200);
    for (const host of ['example.com', 'localhost.example.com', '127.0.0.1.example.com:9701', '@', '']) {
      expect(await by(host), host).toBe(403);
      expect(await by(host, '/console/'), host).toBe(403);
    }
  });

  it.each([
    ['another page', { origin: 'http://example.com' }],
    ['a page at another port', { origin: 'http://127.0.0.1:1' }],
    ['a page without an origin', { origin: 'null' }],
    ['another site', { 'sec-fetch-site': 'cross-site' }],
    ['a form', { 'content-type': 'text/plain' }],
    ['a request without its own header', { 'x-bellwether-console': '0' }],
  ])('does nothing for %s', async (_, headers) => {
    const { status, json } = await page.post('metadata', [], headers);
    expect([status, json.error?.reason]).toEqual([403, 'PERMISSION_DENIED']);
  });

  it('does what its own page asks, behind a proxy too', async () => {
    const headers = { host: 'localhost', origin: 'https://localhost', 'sec-fetch-site': 'same-origin' };
    expect((await page.post('metadata', [], headers)).status).toBe(200);
  });

  it('allows no other page to read its answers', async () => {
    const { headers } = await page.ask('/console/api/session', { headers: { 'sec-fetch-site': 'none' } });
    expect(Object.keys(headers).filter((name) => name.startsWith('access-control'))).toEqual([]);
    const asked = { method: 'OPTIONS', headers: { 'access-control-request-method': 'POST' } };
    expect((await page.ask('/console/api/metadata', asked)).status).toBe(400);
  });

  it('only reads, unless it was started to manage', async () => {
    expect((await page.ask('/console/api/session')).json).toMatchObject({ mayManage: false });
    const refused = { reason: 'PERMISSION_DENIED', message: expect.stringContaining('--console manage') };
    const changes = [
      ...[
        'partitionFailover',
        'transferLeadership',
        'produce',
        'commitOffsets',
        'createTopic',
        'deleteTopic',
      ],
      ...['alterTopicConfig', 'deleteRecords', 'deleteGroup', 'addUser', 'removeUser', 'createToken'],
      ...['revokeToken', 'grant', 'revoke'],
    ];
    for (const method of changes) expect(await page.call(method, {}), method).toMatchObject(refused);
    const dryRun = { topic: 'none', partition: 0, failedLeader: 'n1', dryRun: true };
    expect(await page.call('partitionFailover', dryRun)).toMatchObject({
      reason: 'UNKNOWN_TOPIC_OR_PARTITION',
    });
  });

  it('is where people look first', async () => {
    for (const path of ['/', '/console']) {
      expect(await page.ask(path)).toMatchObject({ status: 302, headers: { location: '/console/' } });
    }
    expect((await page.ask('/console/', { method: 'POST' })).status).toBe(405);
  });
});

describe('the page', () => {
  async function built(): Promise<URL> {
    const folder = await mkdtemp(join(tmpdir(), 'bellwether-'));
    onTestFinished(() => rm(folder, { recursive: true }));
    await mkdir(join(folder, 'assets'));
    await writeFile(join(folder, 'index.html'), '<!doctype html>');
    await writeFile(join(folder, 'assets', 'app-1.js'), '1');
    await writeFile(join(folder, 'secret'), '1');
    return pathToFileURL(`${folder}/`);
  }

  it('is at every address of a view, and runs nothing but its own files', async () => {
    const folder = await built();
    for (const path of ['/console/', '/console/topics', '/console/topics/orders.v1']) {
      expect(await servePage({ path, headers: {} }, folder), path).toMatchObject({
        status: 200,
        type: 'text/html; charset=utf-8',
        headers: { 'content-security-policy': POLICY, 'referrer-policy': 'no-referrer' },
      });
    }
    const script = await servePage({ path: '/console/assets/app-1.js', headers: {} }, folder);
    expect(script).toMatchObject({ status: 200, type: 'text/javascript; charset=utf-8' });
  });

  it('comes compressed to whoever takes it so', async () => {
    const folder = await built();
    await writeFile(new URL('assets/app-1.js.gz', folder), 'packed');
    const ask = (encodings: string) =>
      servePage({ path: '/console/assets/app-1.js', headers: { 'accept-encoding': encodings } }, folder);
    const packed = await ask('gzip, deflate, br');
    expect(packed).toMatchObject({ headers: { 'content-encoding': 'gzip' }, body: Buffer.from('packed') });
    expect(await ask('identity')).toMatchObject({ body: Buffer.from('1') });
  });

  it('shows no other files', async () => {
    const folder = await built();
    const paths = ['assets/../secret', 'assets/..%2fsecret', 'assets/', 'assets/none.js', 'favicon.ico'];
    for (const path of paths) {
      expect((await servePage({ path: `/console/${path}`, headers: {} }, folder)).status, path).toBe(404);
    }
  });

  it('says what to do where it was not built', async () => {
    const folder = new URL('none/', await built());
    expect(await servePage({ path: '/console/', headers: {} }, folder)).toMatchObject({
      status: 503,
      body: expect.stringContaining('npm run build'),
    });
  });
});
