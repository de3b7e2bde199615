/** `bellwether failover TOPIC PARTITION`: moves a partition's leadership away from a given broker. */
import type { Command } from 'commander';
import type { FailoverResult, PartitionRef } from '../../client/index.js';
import { integer, nonEmpty } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { printMove, withMoveFlags } from './leadership-move.js';
import type { MoveFlags } from './leadership-move.js';
import { INT32_MAX } from '../../base/limits.js';

interface FailoverFlags extends MoveFlags {
  readonly failedLeader: string;
  readonly target?: string;
  readonly dryRun?: true;
}

export function addFailoverCommand(program: Command, io: CliIo): void {
  withMoveFlags(withClientFlags(program.command('failover')))
    .description("Move a partition's leadership away from a broker and wait for the new leader.")
    .argument('<topic>', 'topic name')
    .argument('<partition>', 'partition number, starting at 0', integer(0, INT32_MAX))
    .requiredOption('--failed-leader <id>', 'ID of the broker that must give up leadership', nonEmpty)
    .option(
      '--target <id>',
      'ID of the new leader (default: an eligible follower is selected automatically)',
      nonEmpty,
    )
    .option(
      '--dry-run',
      'show which broker would become the leader, but do not change the leader; in a dry run, the new_term column shows the current term',
    )
    .action((topic: string, partition: number, flags: FailoverFlags, command: Command) =>
      withClient(io, command, async (context) => {
        const { failedLeader, target, expectedTerm, maxBlockMs, dryRun } = flags;
        const request = { topic, partition, failedLeader, target, expectedTerm, maxBlockMs, dryRun };
        const result = await context.client.partitionFailover(request);
        const fields = {
          new_leader: result.newLeader,
          new_term: result.newTerm,
          failover_ms: result.failoverMs,
          outcome: result.outcome,
        };
        const prose = dryRun === true ? dryRunProse(request, result) : undefined;
        await printMove(context, fields, result.timeline, prose);
      }),
    );
}

/**
 * Formats the result of a dry run as a sentence. A table would be misleading, because `new_term` holds the current
 * term in a dry run.
 */
function dryRunProse(
  { topic, partition }: PartitionRef,
  { newLeader, newTerm, outcome }: FailoverResult,
): string {
  const name = `${topic}/${partition}`;
  if (outcome === 'ALREADY_MOVED') {
    return `Dry run: ${newLeader} is already the leader of ${name} in term ${newTerm}. No failover is needed.\n`;
  }
  return `Dry run: ${newLeader} would become the leader of ${name} (current term: ${newTerm}). Nothing was changed.\n`;
}
