/** The HTTP listener answers bad requests at once, or ends them. */
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { get, type RequestOptions } from 'node:https';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { HttpServer, type HttpServerOptions, type Site } from '../../src/http/http-server.js';
import { STARTING_ROUTES, STARTING_SITE } from '../../src/http/routes.js';
import { brokerFiles } from '../../src/security/tls-files.js';
import { Tls } from '../../src/security/tls.js';
import { authority, brokerFolder, userFiles } from '../security/certificates.js';

async function start(options: Omit<HttpServerOptions, 'onInternalError'> = {}) {
  const defects: unknown[] = [];
  const routes = {
    '/open': { isPublic: true, reply: () => ({ status: 200, body: 'ok\n' }) },
    '/good': { reply: () => ({ status: 200, body: 'yes\n' }) },
    '/guarded': {
      allows: ({ token }: { readonly token?: string }) => token === 'good',
      reply: () => ({ status: 200, body: 'yes\n' }),
    },
    '/defect': {
      reply: () => {
        throw new Error('nobody may know');
      },
    },
  };
  const server = new HttpServer(routes, { onInternalError: (error) => defects.push(error), ...options });
  const port = await server.listen('127.0.0.1:0');
  onTestFinished(() => server.close());
  return { server, port, defects, url: `http://127.0.0.1:${port}` };
}

function dial(port: number): Socket {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  return socket;
}

/** What comes back for these bytes until the server ends the connection. */
function exchange(port: number, bytes: string): Promise<string> {
  const socket = dial(port);
  socket.write(bytes);
  return text(socket);
}

describe('the HTTP listener', () => {
  it('answers GET and HEAD by path, whatever the query is', async () => {
    const { url } = await start();
    expect(await (await fetch(`${url}/good?now=1`)).text()).toBe('yes\n');
    const head = await fetch(`${url}/good`, { method: 'HEAD' });
    expect([head.status, head.headers.get('content-length'), await head.text()]).toEqual([200, '4', '']);
  });

  it('answers only whom a right allows, by a token', async () => {
    const { url } = await start();
    const statusOf = async (headers: Record<string, string>) =>
      (await fetch(`${url}/guarded`, { headers })).status;
    expect(await statusOf({ authorization: 'Bearer good' })).toBe(200);
    expect(await statusOf({ authorization: 'Bearer bad' })).toBe(403);
    expect(await statusOf({})).toBe(403);
  });

  it.each([
    ['no path of its own', 'GET /constructor HTTP/1.1\r\nhost: a\r\n\r\n', 404],
    ['another method', 'DELETE /good HTTP/1.1\r\nhost: a\r\n\r\n', 405],
    ['a body', 'GET /good HTTP/1.1\r\nhost: a\r\ncontent-length: 9999999\r\n\r\nabc', 413],
    [
      'a body without end',
      'GET /good HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n5\r\nabc',
      413,
    ],
    ['no HTTP', '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n', 400],
    ['a header without end', `GET /good HTTP/1.1\r\nhost: a\r\nx: ${'x'.repeat(20_000)}`, 431],
  ])('answers %s with an error, and ends the connection', async (_, bytes, status) => {
    const { port } = await start();
    expect(await exchange(port, bytes)).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
  });

  it.each([
    ['nothing', ''],
    ['half of a header', 'GET /good HTTP/1.1\r\n'],
  ])('tells a client that sent %s and does not go on, and ends the connection', async (_, bytes) => {
    const { port } = await start({ stallMsMax: 50 });
    expect(await exchange(port, bytes)).toMatch(/^HTTP\/1.1 408 /);
  });

  it('has room for a probe though others hold all connections and ask nothing', async () => {
    const { server, port, url } = await start({ connectionsMax: 3 });
    const holding = Array.from({ length: 3 }, () => dial(port));
    for (const socket of holding) {
      socket.write('GET /good HTTP/1.1\r\nhost: a\r\n\r\n');
      await once(socket, 'data');
    }
    expect(server.connections).toBe(3);
    const closed = Promise.race(holding.map((socket, nth) => once(socket, 'close').then(() => nth)));
    expect((await fetch(`${url}/good`)).status).toBe(200);
    expect(await closed).toBe(0);
    expect(server.connections).toBe(3);
  });

  it('replaces connections that never sent a request, and keeps a busy one', async () => {
    const { server, port, url } = await start({ connectionsMax: 3 });
    let finish = (): void => undefined;
    const started = new Promise<void>((resolve) => {
      const reply = (): Promise<{ status: number; body: string }> =>
        new Promise((respond) => {
          finish = () => respond({ status: 200, body: 'done' });
          resolve();
        });
      server.serve(
        { '/open': { reply: () => ({ status: 200, body: '' }) } },
        { covers: (path) => path === '/slow', reply },
      );
    });
    const slow = fetch(`${url}/slow`);
    await started;
    for (let i = 0; i < 10; i++) await once(dial(port), 'connect');
    expect((await fetch(`${url}/open`)).status).toBe(200);
    finish();
    expect(await (await slow).text()).toBe('done');
  });

  it('responds with 503 to every path except the liveness probe during startup', async () => {
    const { server, url } = await start();
    server.serve(STARTING_ROUTES, STARTING_SITE);
    const statuses = ['/livez', '/readyz', '/metrics', '/console/'].map(
      async (path) => (await fetch(url + path)).status,
    );
    expect(await Promise.all(statuses)).toEqual([200, 503, 503, 503]);
  });

  it('tells a defect to the log and not to the caller', async () => {
    const { url, defects } = await start();
    const answer = await fetch(`${url}/defect`);
    expect([answer.status, await answer.text()]).toEqual([
      500,
      expect.not.stringContaining('nobody may know'),
    ]);
    expect(defects).toHaveLength(1);
  });

  it('shows strangers the open paths only, where TLS tells who is who', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'bellwether-'));
    onTestFinished(() => rm(folder, { recursive: true }));
    const ca = authority();
    const tls = await Tls.open(brokerFiles(await brokerFolder(join(folder, 'n1'), ca)));
    const alice = await userFiles(join(folder, 'alice'), ca, 'alice');
    const { port } = await start({ tls });
    onTestFinished(() => tls.close());
    const trusted = { ca: ca.certificate };
    const user = { ...trusted, cert: await readFile(alice.cert), key: await readFile(alice.key) };
    expect(await statusOf(port, '/open', trusted)).toBe(200);
    expect(await statusOf(port, '/good', trusted)).toBe(403);
    expect(await statusOf(port, '/good', user)).toBe(200);
  });
});

describe('a site of the HTTP listener', () => {
  /** Answers by what is asked for. */
  const site: Site = {
    covers: (path) => path.startsWith('/site/'),
    async reply({ method, path, query, signal, body }) {
      if (path === '/site/defect') throw new Error('nobody may know');
      if (path === '/site/stream') return { status: 200, body: ticks(signal) };
      if (method === 'GET') return { status: 200, body: Buffer.from(query.get('hex') ?? '', 'hex') };
      const received = await body(5);
      return { status: received === undefined ? 413 : 200, body: received ?? 'too much' };
    },
  };
  let endedStreams = 0;

  /** More than anybody takes who does not read. */
  async function* ticks(signal: AbortSignal): AsyncGenerator<string> {
    try {
      while (!signal.aborted) yield 'x'.repeat(65_536);
    } finally {
      endedStreams += 1;
    }
  }

  async function startSite(options: Omit<HttpServerOptions, 'onInternalError'> = {}) {
    const started = await start(options);
    started.server.serve({}, site);
    return started;
  }

  it('answers any method, with bytes, once it is ready', async () => {
    const { url } = await startSite();
    const got = await fetch(`${url}/site/?hex=00ff`);
    expect([...new Uint8Array(await got.arrayBuffer())]).toEqual([0, 255]);
    expect(await (await fetch(`${url}/site/`, { method: 'POST', body: 'abcde' })).text()).toBe('abcde');
    expect((await fetch(`${url}/elsewhere`)).status).toBe(404);
  });

  it('gets no more of a body than it takes, whatever the sender says', async () => {
    const { port } = await startSite();
    const post = 'POST /site/ HTTP/1.1\r\nhost: a\r\n';
    expect(await exchange(port, `${post}content-length: 6\r\n\r\n`)).toMatch(/^HTTP\/1.1 413 /);
    const endless = `${post}transfer-encoding: chunked\r\n\r\n3\r\nabc\r\n3\r\nabc\r\n`;
    expect(await exchange(port, endless)).toMatch(/^HTTP\/1.1 413 /);
  });

  it('has its streams end when nobody reads them, or nobody is there', async () => {
    const { port, url } = await startSite({ stallMsMax: 200 });
    endedStreams = 0;
    const socket = dial(port);
    socket.pause();
    socket.write('GET /site/stream HTTP/1.1\r\nhost: a\r\n\r\n');
    await vi.waitFor(() => expect(endedStreams).toBe(1), 5_000);
    const left = await fetch(`${url}/site/stream`);
    await left.body?.cancel();
    await vi.waitFor(() => expect(endedStreams).toBe(2));
  });

  it('tells a defect to the log and not to the caller', async () => {
    const { url, defects } = await startSite();
    const answer = await fetch(`${url}/site/defect`);
    expect([answer.status, defects.length]).toEqual([500, 1]);
    expect(await answer.text()).not.toContain('nobody may know');
  });
});

function statusOf(port: number, path: string, options: RequestOptions): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const request = get({ host: '127.0.0.1', port, path, agent: false, ...options }, (response) => {
      response.resume();
      resolve(response.statusCode);
    });
    request.on('error', reject);
  });
}
