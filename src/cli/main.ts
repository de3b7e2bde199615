/** Entry point of the CLI. Registers all commands and maps their results to exit codes. */
import { Command, CommanderError } from 'commander';
import { withClientFlags } from './base/client-command.js';
import { addBackupCommands } from './commands/backup.js';
import { addBridgeCommand } from './commands/bridge.js';
import { addBrokerCommand } from './commands/broker.js';
import { addCertsCommand } from './commands/certs.js';
import { addClusterCommand } from './commands/cluster.js';
import { addConsumeCommand } from './commands/consume.js';
import { addExplainCommand } from './commands/explain.js';
import { addFailoverCommand } from './commands/failover.js';
import { addFailoversCommand } from './commands/failovers.js';
import { addFetchCommand } from './commands/fetch.js';
import { addGroupCommand } from './commands/group.js';
import { addGrantCommands } from './commands/grant.js';
import { addHealthCommand } from './commands/health.js';
import { addLeaderCommand } from './commands/leader.js';
import { addMetadataCommand } from './commands/metadata.js';
import { addOffsetsCommand } from './commands/offsets.js';
import { addProduceCommand } from './commands/produce.js';
import { addServeCommand } from './commands/serve.js';
import { addTopicCommand } from './commands/topic.js';
import { addTransferCommand } from './commands/transfer.js';
import { addUpCommand } from './commands/up.js';
import { addTokenCommand, addUserCommand } from './commands/user.js';
import { addVerifyCommand } from './commands/verify.js';
import { addWatchCommand } from './commands/watch.js';
import { OutputClosedError, processIo } from './base/io.js';
import type { CliIo } from './base/io.js';
import { printError } from './base/output.js';
import { packageVersion } from '../base/version.js';

/** Exit codes of the CLI. */
export const EXIT_CODE = { done: 0, failed: 1, usage: 2 } as const;

/** All commands, in help output order. */
const COMMANDS: readonly ((program: Command, io: CliIo) => void)[] = [
  addUpCommand,
  addServeCommand,
  addBridgeCommand,
  addTopicCommand,
  addBrokerCommand,
  addLeaderCommand,
  addFailoverCommand,
  addTransferCommand,
  addFailoversCommand,
  addExplainCommand,
  addWatchCommand,
  addMetadataCommand,
  addClusterCommand,
  addHealthCommand,
  addProduceCommand,
  addConsumeCommand,
  addFetchCommand,
  addOffsetsCommand,
  addGroupCommand,
  addUserCommand,
  addTokenCommand,
  addGrantCommands,
  addVerifyCommand,
  addBackupCommands,
  addCertsCommand,
];

/**
 * Creates the root command. Add subcommands with `program.command()` so that they inherit the root command's
 * settings. They then use the same output streams, and throw instead of calling `process.exit`.
 */
function createProgram(io: CliIo = processIo()): Command {
  const program = new Command('bellwether')
    .description(
      'A Kafka-compatible distributed log. Each partition uses Raft for replication and leader election.',
    )
    .version(packageVersion(), '--version', 'print the version')
    .enablePositionalOptions()
    .showHelpAfterError('(see --help)')
    .configureOutput({
      writeOut: (text) => void io.stdout.write(text).catch(ignore),
      writeErr: (text) => void io.stderr.write(text).catch(ignore),
    })
    .exitOverride();
  withClientFlags(program);
  for (const add of COMMANDS) add(program, io);
  return program;
}

/**
 * Runs the CLI and returns its exit code. `args` excludes the Node executable and the script path. Never throws.
 */
export async function main(args: readonly string[], io: CliIo = processIo()): Promise<number> {
  try {
    await createProgram(io).parseAsync([...args], { from: 'user' });
    return EXIT_CODE.done;
  } catch (error) {
    // Commander has already printed its message. Commander also throws an error with exit code 0 after it prints
    // --help.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT_CODE.done : EXIT_CODE.usage;
    if (error instanceof OutputClosedError) return EXIT_CODE.done;
    await printError(io.stderr, error).catch(ignore);
    return EXIT_CODE.failed;
  }
}

/** Ignores a write error on stdout or stderr, because the error cannot be reported anywhere else. */
function ignore(): void {
  return undefined;
}
