import { mkdir, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, createServer, type SecureVersion, type TLSSocket } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { userOfSocket } from '../../src/security/identity.js';
import { Tls, type TlsOptions } from '../../src/security/tls.js';
import { brokerFiles, type TlsFiles } from '../../src/security/tls-files.js';
import { authority, brokerFolder, userFiles } from './certificates.js';

let folder: string;
const closers: (() => void)[] = [];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'bellwether-'));
});

afterEach(async () => {
  for (const close of closers.splice(0)) close();
  await rm(folder, { recursive: true });
});

async function open(
  files: TlsFiles,
  options: TlsOptions = {},
): Promise<Tls & { readonly log: ReturnType<typeof vi.fn> }> {
  const log = vi.fn();
  const tls = await Tls.open(files, { log, ...options });
  closers.push(() => tls.close());
  return Object.assign(tls, { log });
}

/** A listener that says who is there. @returns its port */
async function listen(tls: Tls): Promise<number> {
  const server = tls.server(
    'clients',
    (options) =>
      createServer(options, (socket) => {
        socket.on('error', () => undefined);
        socket.end(userOfSocket(socket) ?? 'nobody');
      }),
    (socket) => socket.once('data', (chunk) => socket.end(`${chunk.toString()} in plain text`)),
  );
  closers.push(() => server.close());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as AddressInfo).port;
}

interface Greeted {
  readonly said: string;
  readonly serial: string;
}

/** Connects, and says what the listener says, and which certificate it showed. */
async function greet(port: number, files?: TlsFiles, maxVersion?: SecureVersion): Promise<Greeted> {
  const { readFile } = await import('node:fs/promises');
  const shown =
    files?.cert === undefined || files.key === undefined
      ? {}
      : { cert: await readFile(files.cert), key: await readFile(files.key) };
  return new Promise((resolve, reject) => {
    const socket: TLSSocket = connect({
      ...shown,
      host: '127.0.0.1',
      port,
      rejectUnauthorized: false,
      ...(maxVersion && { maxVersion }),
    });
    let [said, serial] = ['', ''];
    socket.once('secureConnect', () => {
      serial = socket.getPeerX509Certificate()?.serialNumber ?? '';
    });
    socket.on('data', (chunk: Buffer) => (said += chunk.toString()));
    socket.once('end', () => resolve({ said, serial }));
    socket.once('error', reject);
  });
}

describe('a listener with TLS', () => {
  it('knows a user by his certificate, and takes one of a stranger for nobody', async () => {
    const ca = authority();
    const port = await listen(await open(brokerFiles(await brokerFolder(join(folder, 'b'), ca))));
    const alice = await userFiles(join(folder, 'alice'), ca, 'alice');
    const stranger = await userFiles(join(folder, 'stranger'), authority(), 'alice');
    expect((await greet(port, alice)).said).toBe('alice');
    expect((await greet(port, stranger)).said).toBe('nobody');
    expect((await greet(port)).said).toBe('nobody');
  });

  it('shows a new certificate once its files are there, and refuses TLS 1.2 before and after', async () => {
    const ca = authority();
    const directory = await brokerFolder(join(folder, 'b'), ca);
    const tls = await open(brokerFiles(directory));
    const port = await listen(tls);
    const before = await greet(port);
    await expect(greet(port, undefined, 'TLSv1.2')).rejects.toThrow(/protocol version/);
    await brokerFolder(directory, ca);
    await tls.reload();
    expect((await greet(port)).serial).not.toBe(before.serial);
    await expect(greet(port, undefined, 'TLSv1.2')).rejects.toThrow(/protocol version/);
  });

  it('goes on with the old pair while the new one is half written', async () => {
    const ca = authority();
    const directory = await brokerFolder(join(folder, 'b'), ca);
    const tls = await open(brokerFiles(directory));
    const port = await listen(tls);
    const before = await greet(port);
    const next = await brokerFolder(join(folder, 'next'), ca);
    await rename(join(next, 'broker.crt'), join(directory, 'broker.crt'));
    await tls.reload();
    await tls.reload();
    expect(await greet(port)).toEqual(before);
    expect(tls.problem).toContain('broker.key does not match the certificate');
    expect(tls.log).toHaveBeenCalledTimes(1);
    await rename(join(next, 'broker.key'), join(directory, 'broker.key'));
    await tls.reload();
    expect(tls.problem).toBeUndefined();
    expect((await greet(port)).serial).not.toBe(before.serial);
  });

  it('notices by itself when a link to its files is swapped, each time', async () => {
    const ca = authority();
    const mounted = join(folder, 'mounted');
    const swap = async (version: string): Promise<void> => {
      await brokerFolder(join(folder, version), ca);
      await symlink(join(folder, version), join(folder, 'link'));
      await rename(join(folder, 'link'), mounted);
    };
    await swap('1');
    const tls = await open(brokerFiles(mounted), { reloadIntervalMs: 5 });
    const port = await listen(tls);
    const seen = new Set([(await greet(port)).serial]);
    for (const version of ['2', '3']) {
      await swap(version);
      await vi.waitFor(
        async () => {
          expect(seen).not.toContain((await greet(port)).serial);
        },
        { timeout: 20_000 },
      );
      seen.add((await greet(port)).serial);
    }
  });

  it('lets plain text in where that is allowed, and nowhere else', async () => {
    const files = brokerFiles(await brokerFolder(join(folder, 'b'), authority()));
    const say = async (port: number): Promise<string> => {
      const socket = connectTcp(port, '127.0.0.1', () => socket.write('hello'));
      let said = '';
      for await (const chunk of socket) said += String(chunk);
      return said;
    };
    const both = await listen(await open(files, { allowPlaintext: true }));
    expect(await say(both)).toBe('hello in plain text');
    expect((await greet(both)).said).toBe('nobody');
    // An alert in answer, which is no text.
    expect(await say(await listen(await open(files)))).not.toContain('hello');
  });

  it('closes at once though somebody has connected and says nothing', async () => {
    const tls = await open(brokerFiles(await brokerFolder(join(folder, 'b'), authority())));
    const server = tls.server(
      'clients',
      (options) => createServer(options),
      () => undefined,
    );
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const connected = new Promise<void>((resolve) => server.once('connection', () => resolve()));
    const silent = connectTcp((server.address() as AddressInfo).port, '127.0.0.1');
    silent.on('error', () => undefined);
    await connected;
    tls.close();
    await new Promise((resolve) => server.close(resolve));
  });
});

describe('files for TLS', () => {
  it.each([
    [
      'are missing',
      async (directory: string) => rm(join(directory, 'broker.key')),
      /broker\.key cannot be read/,
    ],
    [
      'hold no certificate',
      async (directory: string) => writeFile(join(directory, 'ca.crt'), 'nothing'),
      /ca\.crt does not contain a PEM certificate/,
    ],
    [
      'are of another CA',
      async (directory: string) => writeFile(join(directory, 'ca.crt'), authority().certificate),
      /broker\.crt is not signed by .*ca\.crt/,
    ],
  ])('that %s are refused by name', async (_, spoil, problem) => {
    const directory = await brokerFolder(join(folder, 'b'), authority());
    await spoil(directory);
    await expect(Tls.open(brokerFiles(directory))).rejects.toMatchObject({
      reason: 'TLS_FILES_UNUSABLE',
      message: expect.stringMatching(problem) as string,
    });
  });

  it('may have a CA for brokers beside that for clients', async () => {
    const [ca, peerCa] = [authority(), authority()];
    const directory = await brokerFolder(join(folder, 'b'), peerCa);
    await mkdir(directory, { recursive: true });
    await writeFile(join(directory, 'ca.crt'), ca.certificate);
    await writeFile(join(directory, 'peer-ca.crt'), peerCa.certificate);
    const port = await listen(await open(brokerFiles(directory)));
    expect((await greet(port, await userFiles(join(folder, 'u'), ca, 'alice'))).said).toBe('alice');
    expect((await greet(port, await userFiles(join(folder, 'v'), peerCa, 'alice'))).said).toBe('nobody');
  });
});
