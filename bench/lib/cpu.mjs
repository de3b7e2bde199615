/**
 * Measures CPU time per record. Unlike throughput, this metric changes little when other programs share the
 * machine.
 */

/**
 * Runs `load` and adds the CPU time per record to its result, for the three brokers together and for the client
 * (this process). The broker value is NaN on systems other than Linux.
 *
 * @template {{ samples: number }} T
 * @param {import('./broker-processes.mjs').BrokerProcesses} processes
 * @param {number} recordsPerCall
 * @param {() => Promise<T>} load
 */
export async function withCpu(processes, recordsPerCall, load) {
  const brokersBefore = processes.cpuSeconds();
  const clientBefore = process.cpuUsage();
  const result = await load();
  const { user, system } = process.cpuUsage(clientBefore);
  const records = result.samples * recordsPerCall;
  return {
    ...result,
    brokers_us: ((processes.cpuSeconds() - brokersBefore) * 1e6) / records,
    client_us: (user + system) / records,
  };
}
