/**
 * `bellwether bridge`: reads JSON requests from stdin, runs them against a cluster and writes the responses to
 * stdout.
 */

import type { Command } from 'commander';
import type { OpenCluster } from '../../bridge/session.js';
import type { ConnectOptions } from '../../client/index.js';
import { AlreadyReportedError } from '../base/command-errors.js';
import { addresses } from '../base/arguments.js';
import { connectionOptions } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { stopSignal } from '../base/stop-signal.js';

interface Flags {
  readonly brokers?: readonly string[];
  readonly followNetwork?: true;
}

export function addBridgeCommand(program: Command, io: CliIo): void {
  program
    .command('bridge')
    .description(
      'Serve JSON-line requests on stdin and stdout for a test harness such as Maelstrom. Without --brokers, ' +
        'the init message starts an embedded cluster.',
    )
    .option(
      '--brokers <host:port,...>',
      'connect to a running cluster at these addresses instead of starting an embedded cluster',
      addresses,
    )
    .option(
      '--follow-network',
      'detect network partitions by sending heartbeats through the test harness, and apply the partitions to the inter-broker connections',
    )
    .action(async (flags: Flags, command: Command) => {
      const { runBridge } = await import('../../bridge/bridge.js');
      const stop = stopSignal();
      void stop.received.then(() => {
        process.stdin.destroy();
      });
      const exitCode = await runBridge({
        input: process.stdin,
        output: process.stdout,
        log: (line) => void io.stderr.write(`bellwether: ${line}\n`).catch(() => undefined),
        openCluster:
          flags.brokers === undefined
            ? embedded(io, flags.followNetwork === true)
            : running({ ...(await connectionOptions(io, command)), brokers: flags.brokers }),
      });
      stop.dispose();
      if (exitCode !== 0) throw new AlreadyReportedError();
    });
}

function running(cluster: ConnectOptions): OpenCluster {
  return async () => {
    const { connect } = await import('../../client/index.js');
    const client = await connect(cluster);
    return { client, close: () => client.close() };
  };
}

function embedded(io: CliIo, followsNetwork: boolean): OpenCluster {
  return async (nodeIds, nodeId) => {
    const { harnessCluster } = await import('../harness/harness-cluster.js');
    const open = harnessCluster((level, message, facts) => {
      if (level === 'debug' || level === 'info') return;
      const line = `bellwether: ${level}: ${message} ${JSON.stringify(facts ?? {})}\n`;
      void io.stderr.write(line).catch(() => undefined);
    }, followsNetwork);
    return open(nodeIds, nodeId);
  };
}
