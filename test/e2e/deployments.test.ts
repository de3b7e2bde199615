/** The command lines in deploy/, run as they stand but for their addresses and folders, from what the image has. */

import { execFileSync, spawn } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { freePorts } from '../../src/cli/launch/free-ports.js';
import { connect } from '../../src/client/index.js';
import { localCertificates } from '../../src/security/certificate-directory.js';
import { stopped, temporaryFolder, until } from './processes.js';

/** Far more than it takes: against a hang. */
const START_MS_MAX = 60_000;

type Environment = Record<string, string>;

const DOCKERFILE = readFileSync('deploy/Dockerfile', 'utf8');
const IMAGE_ENVIRONMENT = Object.fromEntries(
  [.../^ENV (.*)$/m.exec(DOCKERFILE)![1]!.matchAll(/(\S+)=(\S+)/g)].map(([, name, value]) => [name, value]),
) as Environment;

/** A machine with what the image has in /opt/bellwether, and with other ports and folders than the files in deploy/ name. */
async function machine() {
  const { path, remove } = await temporaryFolder();
  onTestFinished(remove);
  for (const [, from = '', to = ''] of DOCKERFILE.matchAll(/^COPY --from=build \/build\/(\S+) (\S+)$/gm)) {
    const target = join(path, 'opt', to.endsWith('/') ? join(to, from.split('/').at(-1) ?? '') : to);
    if (from === 'node_modules') symlinkSync(join(process.cwd(), from), target);
    else cpSync(from, target, { recursive: true });
  }
  const launcher = join(path, 'opt/bin/bellwether');
  mkdirSync(join(path, 'bin'));
  symlinkSync(launcher, join(path, 'bin/bellwether'));
  const ports = await freePorts(16);
  const taken = new Map<string, string>();
  const at = (broker: string, port: string): string => {
    const key = `${broker}:${port}`;
    const address = taken.get(key) ?? `127.0.0.1:${ports.pop()}`;
    taken.set(key, address);
    return address;
  };
  return {
    path,
    at,
    /** Starts a broker; `folders` says where those are that the text names. Resolves once it listens. */
    async start(id: string, args: readonly string[], env: Environment, folders: Environment): Promise<void> {
      const moved = (text: string): string =>
        text.replace(new RegExp(Object.keys(folders).join('|'), 'g'), (folder) => folders[folder] ?? folder);
      const here = (text: string): string =>
        moved(text)
          .replace(/(?:0\.0\.0\.0|127\.0\.0\.1):(\d+)/g, (_, port: string) => at(id, port))
          .replace(/\b(n\d|bellwether-\d)[.a-z]*:(\d+)/g, (_, host: string, port: string) => at(host, port));
      const file = args.map(moved).find((each) => each.endsWith('.json'));
      if (file !== undefined) writeFileSync(file, here(readFileSync(file, 'utf8')));
      const settings = Object.fromEntries(Object.entries(env).map(([name, value]) => [name, here(value)]));
      const child = spawn(launcher, args.map(here), {
        stdio: ['ignore', 'ignore', 'pipe'],
        env: { PATH: process.env['PATH'], ...settings },
      });
      onTestFinished(() => stopped(child));
      let log = '';
      child.stderr.setEncoding('utf8').on('data', (text: string) => (log += text));
      await until(`${id} listens`, () => Promise.resolve(log.includes('"listening"')), START_MS_MAX);
      expect(log).toMatch(/"require-tls":"?true/);
    },
  };
}

describe('brokers start with the settings of', { timeout: 3 * START_MS_MAX }, () => {
  it('deploy/compose.yaml, with its certificates, and are one healthy cluster', async () => {
    const { path, at, start } = await machine();
    const { services } = parse(readFileSync('deploy/compose.yaml', 'utf8'), { merge: true }) as {
      services: Record<
        string,
        { command: string | string[]; environment: Environment; healthcheck: { test: string[] } }
      >;
    };
    const certs = join(path, 'certs');
    const script = String(services['certs']?.command[0])
      .replaceAll('$$', '$')
      .replaceAll('/certs', certs)
      .replace('chown -R bellwether', `chown -R ${process.getuid?.()}`);
    execFileSync('sh', ['-ec', script], { env: { PATH: `${join(path, 'bin')}:${process.env['PATH']}` } });
    const brokers = ['n1', 'n2', 'n3'];
    await Promise.all(
      brokers.map((id) => {
        const { command = '', environment = {} } = services[id] ?? {};
        const folders = { '/data': join(path, id), '/certs': join(certs, 'brokers', id) };
        return start(id, String(command).split(' '), { ...IMAGE_ENVIRONMENT, ...environment }, folders);
      }),
    );
    const admin = services['admin']?.environment ?? {};
    const file = (name: string): string => String(admin[name]).replace('/certs', certs);
    const client = await connect({
      // As a program outside of the containers does.
      brokers: [at('n1', '7901')],
      tls: {
        ca: file('BELLWETHER_TLS_CA'),
        cert: file('BELLWETHER_TLS_CERT'),
        key: file('BELLWETHER_TLS_KEY'),
      },
    });
    onTestFinished(() => client.close());
    await until(
      'all are healthy',
      async () => {
        const health = await client.admin.describeHealth();
        return health.length === 3 && health.every(({ serving }) => serving);
      },
      START_MS_MAX,
    );
    const [, probe = '', ...args] = services['n1']?.healthcheck.test ?? [];
    expect([probe, args.at(-1)]).toEqual(['curl', 'http://127.0.0.1:9701/readyz']);
    await until(
      'n1 is ready',
      async () => (await fetch(`http://${at('n1', '9701')}/readyz`)).ok,
      START_MS_MAX,
    );
  });

  it('deploy/kubernetes', async () => {
    const { path, start } = await machine();
    const id = 'bellwether-0';
    await localCertificates(join(path, 'certs'), [id]);
    const { spec } = parse(readFileSync('deploy/kubernetes/brokers.yaml', 'utf8')) as {
      spec: { template: { spec: { containers: { args: string[] }[] } } };
    };
    const args =
      spec.template.spec.containers[0]?.args.map((each) => each.replaceAll('$(POD_NAME)', id)) ?? [];
    await start(id, args, IMAGE_ENVIRONMENT, {
      '/data': join(path, id),
      '/certs': join(path, 'certs/brokers'),
    });
  });

  it('deploy/systemd', async () => {
    const { path, start } = await machine();
    await localCertificates(join(path, 'made'), ['n1']);
    const unit = readFileSync('deploy/systemd/bellwether@.service', 'utf8');
    const line = /^ExecStart=\/usr\/bin\/env bellwether (.*)$/m.exec(unit)?.[1] ?? '';
    const etc = join(path, 'etc');
    cpSync('deploy/systemd', etc, { recursive: true });
    const folders = {
      '/etc/bellwether/certs': join(path, 'made/brokers/n1'),
      '/etc/bellwether': etc,
      '/var/lib/bellwether': path,
    };
    await start('n1', line.replaceAll('%i', 'n1').split(' '), {}, folders);
  });
});
