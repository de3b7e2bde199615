// Runs three broker processes from a checkout. Brokers are started and stopped by ID, and keep their addresses
// across restarts.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

export const IDS = ['n1', 'n2', 'n3'];
const READY_MS = 60_000;

/**
 * Defines the brokers without starting them. They run the build in `checkout`, and each has a data directory under
 * `data`.
 */
export async function defineBrokers(checkout, data) {
  const ports = await freePorts(2 * IDS.length);
  const addresses = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
  const peerAddresses = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i + IDS.length]}`]));
  const peers = IDS.map((id) => `${id}=${peerAddresses[id]}`).join(',');
  const { connect } = await import(pathToFileURL(join(checkout, 'dist/src/client/index.js')));
  const client = await connect({ brokers: Object.values(addresses), timeoutMs: READY_MS });
  const children = new Map();
  const joined = new Set();

  const end = async (id, signal) => {
    const child = children.get(id);
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit');
    child.kill(signal);
    await ended;
  };

  return {
    client,
    addresses,
    start(id, ...flags) {
      const where = ['--id', id, '--listen', addresses[id], '--peer-listen', peerAddresses[id]];
      const join_ = joined.has(id) ? ['--join'] : [];
      const args = ['serve', ...where, '--peers', peers, ...join_, '--data', join(data, id), ...flags];
      const child = spawn(process.execPath, [join(checkout, 'bin/bellwether'), ...args], {
        stdio: ['ignore', 'ignore', 'inherit'],
        env: { ...process.env, BELLWETHER_LOG: 'error' },
      });
      children.set(id, child);
    },
    end,
    /** Deletes the data directory of a stopped broker. The broker is started with `--join` from then on. */
    wipe(id) {
      rmSync(join(data, id), { recursive: true });
      joined.add(id);
    },
    /** Waits until all brokers are alive and all replicas are in sync. */
    async ready() {
      await until('all brokers are alive and all replicas are in sync', async () => {
        const { brokers, topics } = await client.metadata();
        const partitions = topics.flatMap((topic) => topic.partitions);
        return (
          brokers.length === IDS.length &&
          brokers.every(({ alive }) => alive) &&
          partitions.every(({ replicas, inSyncReplicas }) => replicas.length === inSyncReplicas.length)
        );
      });
    },
    async close() {
      await client.close();
      await Promise.all(IDS.map((id) => end(id, 'SIGKILL')));
    },
  };
}

/** Polls until `condition` resolves to true. A rejected promise counts as false. */
export async function until(what, condition) {
  const deadlineMs = performance.now() + READY_MS;
  while (!(await condition().catch(() => false))) {
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting until ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}
