/**
 * `bellwether transfer TOPIC PARTITION`: transfers a partition's leadership from the current leader to a follower.
 */
import type { Command } from 'commander';
import { integer, nonEmpty } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { printMove, withMoveFlags } from './leadership-move.js';
import type { MoveFlags } from './leadership-move.js';
import { INT32_MAX } from '../../base/limits.js';

interface TransferFlags extends MoveFlags {
  readonly to?: string;
}

export function addTransferCommand(program: Command, io: CliIo): void {
  withMoveFlags(withClientFlags(program.command('transfer')))
    .description("Transfer a partition's leadership to a follower and wait for the new leader.")
    .argument('<topic>', 'topic name')
    .argument('<partition>', 'partition number, starting at 0', integer(0, INT32_MAX))
    .option(
      '--to <id>',
      'ID of the new leader (default: an eligible follower is selected automatically)',
      nonEmpty,
    )
    .action((topic: string, partition: number, flags: TransferFlags, command: Command) =>
      withClient(io, command, async (context) => {
        const { to: target, expectedTerm, maxBlockMs } = flags;
        const ref = { topic, partition };
        const result = await context.client.admin.transferLeadership(ref, {
          target,
          expectedTerm,
          maxBlockMs,
        });
        const fields = {
          leader: result.leader,
          term: result.term,
          transfer_ms: result.transferMs,
          outcome: result.outcome,
        };
        await printMove(context, fields, result.timeline);
      }),
    );
}
