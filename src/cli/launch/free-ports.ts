/** Finds free ports for child processes that need their listener addresses in advance. */
import { once } from 'node:events';
import { createServer } from 'node:net';

/** Loopback address that the child processes listen on. */
export const HOST = '127.0.0.1';

/**
 * Lowest port to try. All candidate ports are below the kernel's ephemeral port range, so an outgoing connection
 * cannot take a broker's port while the broker restarts.
 */
const PORT_MIN = 10_000;
const PORT_MAX = 30_000;

/** Maximum number of random port ranges to try. */
const TRIES_MAX = 1_000;

/**
 * Returns `count` consecutive ports that were free when checked. The ports are not reserved.
 *
 * @throws Error if no free range of that size is found.
 */
export async function freePorts(count: number): Promise<number[]> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const first = PORT_MIN + Math.floor(Math.random() * (PORT_MAX - PORT_MIN - count));
    const ports = Array.from({ length: count }, (_, i) => first + i);
    const free = await Promise.all(ports.map(isFree));
    if (free.every((each) => each)) return ports;
  }
  throw new Error(`could not find ${count} consecutive free ports between ${PORT_MIN} and ${PORT_MAX}`);
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  try {
    server.listen(port, HOST);
    await once(server, 'listening');
  } catch {
    return false; // The port is in use.
  }
  await new Promise((resolve) => server.close(resolve));
  return true;
}
