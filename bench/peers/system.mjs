/**
 * Defines the interface through which the comparison benchmark starts a system, writes to it and kills its leader.
 */

/**
 * @typedef {object} System
 * @property {string} name
 * @property {string} install The command that installs the system.
 * @property {string} setting A summary of the configuration that affects the results.
 * @property {() => string | undefined} version Returns the installed version, or undefined if the system is not
 * installed.
 * @property {(folder: string) => Promise<Cluster>} start Starts three servers. Await `whole` before using the
 * cluster.
 */

/**
 * @typedef {object} Cluster
 * @property {number} endpoints Number of addresses that a client can write to. Endpoints are numbered from 0.
 * @property {Write} write The write function for the failover benchmark.
 * @property {readonly SpeedClient[]} clients Clients for the throughput and latency benchmark. Each has its own row
 * in the report.
 * @property {() => Promise<string>} leader
 * @property {(id: string) => number} endpointOf Returns the endpoint number of a server.
 * @property {() => Promise<void>} whole Resolves when the cluster has a leader and all three servers are caught up.
 * @property {(id: string) => Promise<unknown>} kill Sends SIGKILL to a server synchronously.
 * @property {(id: string) => void} launch
 * @property {() => Promise<void>} stop
 */

/**
 * Writes one record and resolves when it is acknowledged. Rejects on an error or a timeout.
 *
 * @typedef {(endpoint: number, value: string, timeoutMs: number) => Promise<void>} Write
 */

/**
 * A client library or API through which a system is benchmarked.
 *
 * @typedef {object} SpeedClient
 * @property {string} name
 * @property {Write} write
 * @property {(endpoint: number, valueBytes: number, seconds: number) => Promise<number>} flood Writes as fast as
 * possible for `seconds`, and resolves with the acknowledged records per second.
 */

/**
 * Timeout for cluster startup and recovery, in milliseconds. It is long because NATS can be slow on a busy machine.
 */
export const PATIENCE_MS = 120_000;
