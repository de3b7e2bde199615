/** Wraps the official NATS client (the `nats` package), with one connection per server. */
import { createRequire } from 'node:module';
import { connect } from 'nats';
import { HOST } from '../../dist/src/cli/launch/free-ports.js';

const { version } = createRequire(import.meta.url)('nats/package.json');

/**
 * Returns a client that writes with `jetstream().publish`, which resolves when the stream acknowledges the message.
 *
 * @param {readonly number[]} ports Client ports of the servers. Each connection is opened on first use.
 * @param {{ stream: string, subject: string }} to
 */
export function publishedClient(ports, { stream, subject }) {
  /** @type {Map<number, Promise<Opened>>} */
  const connections = new Map();
  const opened = (/** @type {number} */ endpoint) => {
    const open = connections.get(endpoint) ?? openTo(`${HOST}:${ports[endpoint]}`);
    connections.set(endpoint, open);
    return open;
  };
  return {
    name: `npm nats ${version}`,
    /** @type {import('./system.mjs').Write} */
    write: async (endpoint, value, timeoutMs) => {
      const { jetstream } = await opened(endpoint);
      const acknowledgement = await jetstream.publish(subject, Buffer.from(value), { timeout: timeoutMs });
      if (acknowledgement.stream !== stream)
        throw new Error(`the message was stored in unexpected stream ${acknowledgement.stream}`);
    },
    close: async () => {
      for (const open of connections.values()) await (await open).connection.close();
    },
  };
}

/** @typedef {Awaited<ReturnType<typeof openTo>>} Opened */

/** @param {string} servers */
async function openTo(servers) {
  // Disable server discovery so that all requests go to the selected server.
  const connection = await connect({ servers, ignoreClusterUpdates: true, reconnect: false });
  return { connection, jetstream: connection.jetstream() };
}
