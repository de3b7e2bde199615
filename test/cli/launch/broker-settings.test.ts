/** Settings of a broker by flag, environment and file, as `serve --check` tells them. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { addBroker, initAuthority } from '../../../src/security/certificate-directory.js';
import { run } from '../run.js';

const FILE = {
  id: 'n1',
  listen: '127.0.0.1:7001',
  'peer-listen': '127.0.0.1:7101',
  peers: ['n1=127.0.0.1:7101', 'n2=127.0.0.1:7102'],
  data: 'data',
};

async function folder(): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'bellwether-settings-'));
  onTestFinished(() => rm(path, { recursive: true }));
  return path;
}

/** `serve --check` with a file of this content. */
async function check(content: unknown, args: readonly string[] = [], env: Record<string, string> = {}) {
  const path = join(await folder(), 'n1.json');
  const isRaw = typeof content === 'string' || content instanceof Uint8Array;
  await writeFile(path, isRaw ? content : JSON.stringify(content));
  return run(['serve', '--check', '--config', path, ...args], { env });
}

describe('serve --check', () => {
  it('shows what is in force: a flag before the environment, that before the file', async () => {
    const env = { BELLWETHER_RACK: 'b', BELLWETHER_DATA: 'there', BELLWETHER_REQUIRE_TLS: 'true' };
    const given = { ...FILE, rack: 'a', 'retention-check-ms': 5000, 'require-tls': false };
    const { exitCode, stdout, stderr } = await check(given, ['--rack', 'c'], env);
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
    const lines = stdout.split('\n');
    expect(lines).toContain('rack\tc\tflag');
    expect(lines).toContain('data\tthere\tenvironment');
    expect(lines).toContain('require-tls\ttrue\tenvironment');
    expect(lines).toContain('retention-check-ms\t5000\tfile');
    expect(lines).toContain('peers\tn1=127.0.0.1:7101,n2=127.0.0.1:7102\tfile');
    expect(lines).toContain('disk-reserve-bytes\t268435456\tdefault');
    expect(lines).toContain('cluster\tbellwether\tdefault');
  });

  it('needs no flag, and no file', async () => {
    const env = Object.fromEntries(
      Object.entries(FILE).map(([key, value]) => [
        `BELLWETHER_${key.replace('-', '_').toUpperCase()}`,
        String(value),
      ]),
    );
    expect(await run(['serve', '--check'], { env })).toMatchObject({ exitCode: 0, stderr: '' });
  });

  it('takes a file as people save it', async () => {
    for (const encoding of ['utf8', 'utf16le'] as const) {
      const saved = Buffer.from(`\uFEFF${JSON.stringify(FILE, null, 2).replaceAll('\n', '\r\n')}`, encoding);
      expect(await check(saved)).toMatchObject({ exitCode: 0, stderr: '' });
    }
  });

  it.each([
    [{ ...FILE, peerListen: 'x' }, {}, 'unknown setting "peerListen" (did you mean "peer-listen"?)'],
    [{ ...FILE, 'requir-tls': true, dat: 'x' }, {}, 'unknown setting "dat" (did you mean "data"?)'],
    [{ ...FILE, id: ['n1'] }, {}, '"id" has a value of the wrong type'],
    [{ ...FILE, rack: null }, {}, '"rack" has a value of the wrong type'],
    [{ ...FILE, listen: 'x' }, {}, 'listen in the config file: "x" is not a valid HOST:PORT address'],
    [{ ...FILE, data: undefined }, {}, '--data: is required'],
    [FILE, { BELLWETHER_JOIN: 'yes' }, 'BELLWETHER_JOIN: must be true or false'],
    [FILE, { BELLWETHER_LEADER_BALANCE: 'no' }, 'BELLWETHER_LEADER_BALANCE: must be "on" or "off"'],
    [[FILE], {}, 'must contain a JSON object'],
    ['{"id": n1}', {}, 'invalid JSON'],
  ])('refuses %j with %j', async (content, env, problem) => {
    const { exitCode, stdout, stderr } = await check(content, [], env);
    expect({ exitCode, stdout }).toEqual({ exitCode: 2, stdout: '' });
    expect(stderr).toContain(problem);
  });

  it('says that a file is missing', async () => {
    const { exitCode, stderr } = await run(['serve', '--config', join(await folder(), 'none.json')]);
    expect(exitCode).toBe(2);
    expect(stderr).toMatch(/--config .*none\.json: cannot read the file: ENOENT/);
  });

  it('warns of a variable that looks like a setting, and of no other', async () => {
    const env = { BELLWETHER_REQUIRE_TSL: 'true', BELLWETHER_TLS_CA: 'ca.crt', BELLWETHER_LOG: 'warn' };
    const { exitCode, stderr } = await check(FILE, [], env);
    expect(exitCode).toBe(0);
    expect(stderr).toBe(
      'bellwether: ignoring unknown environment variable BELLWETHER_REQUIRE_TSL; did you mean BELLWETHER_REQUIRE_TLS?\n',
    );
  });

  it('looks at the certificates', async () => {
    const certs = await folder();
    expect(await check({ ...FILE, 'tls-dir': certs })).toMatchObject({ exitCode: 1, stdout: '' });
    await initAuthority(certs);
    const own = await addBroker(certs, 'n1', ['127.0.0.1']);
    expect(await check({ ...FILE, 'tls-dir': own })).toMatchObject({ exitCode: 0, stderr: '' });
  });
});
