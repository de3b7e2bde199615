/**
 * `bellwether topic reassign` and `topic delete-records`: move a partition's replicas or delete its oldest records.
 */
import type { Command } from 'commander';
import { brokerNames, integer } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { Context } from '../base/client-command.js';
import type { PartitionRef, Reassignment } from '../../client/index.js';
import type { CliIo } from '../base/io.js';
import type { Cell } from '../base/output.js';
import { untilDone, type WaitFlags, withWaitFlags } from '../base/progress.js';
import { INT32_MAX } from '../../base/limits.js';

interface ReassignFlags extends WaitFlags {
  readonly replicas?: readonly string[];
  readonly cancel?: boolean;
}

interface DeleteFlags {
  readonly before: number | 'latest';
}

export function addReassign(topic: Command, io: CliIo): void {
  withWaitFlags(withClientFlags(topic.command('reassign')))
    .description(
      "Reassign a partition's replicas to other brokers. The partition stays online during the reassignment.",
    )
    .argument('<topic>', 'topic name')
    .argument('<partition>', 'partition number, starting at 0', integer(0, INT32_MAX))
    .option('--replicas <id,...>', 'target brokers; the first broker is the preferred leader', brokerNames)
    .option('--cancel', 'cancel the reassignment in progress and restore the previous replicas')
    .action((name: string, partition: number, flags: ReassignFlags, command: Command) => {
      if ((flags.replicas === undefined) !== (flags.cancel === true)) {
        command.error('error: specify exactly one of --replicas and --cancel');
      }
      return withClient(io, command, (context) => reassign(context, { topic: name, partition }, flags));
    });
}

export function addDeleteRecords(topic: Command, io: CliIo): void {
  withClientFlags(topic.command('delete-records'))
    .description('Delete the oldest records of a partition. This cannot be undone.')
    .argument('<topic>', 'topic name')
    .argument('<partition>', 'partition number, starting at 0', integer(0, INT32_MAX))
    .requiredOption(
      '--before <offset>',
      'delete the records below this offset; "latest" deletes all records',
      offsetOrLatest,
    )
    .action((name: string, partition: number, { before }: DeleteFlags, command: Command) =>
      withClient(io, command, async (context) => {
        const { logStartOffset } = await context.client.admin.deleteRecords(
          { topic: name, partition },
          before,
        );
        await report(context, { topic: name, partition, log_start_offset: logStartOffset });
      }),
    );
}

function offsetOrLatest(text: string): number | 'latest' {
  return text === 'latest' ? text : integer(0, Number.MAX_SAFE_INTEGER)(text);
}

async function reassign(context: Context, ref: PartitionRef, flags: ReassignFlags): Promise<void> {
  const { io, client } = context;
  const { replicas } = flags;
  if (replicas === undefined) await client.admin.cancelReassignment(ref);
  else await client.admin.reassignPartition(ref, replicas);
  const name = `${ref.topic}/${ref.partition}`;
  if (flags.wait) {
    await untilDone(io.stderr, flags, `topic describe ${ref.topic}`, async () => {
      const moving = (await client.admin.listReassignments()).find((each) => isOf(each, ref));
      const now = await replicasOf(context, ref);
      if (moving?.target !== undefined) return { done: false, text: await progressOf(context, moving) };
      // The responding broker may have stale metadata that omits the reassignment, so also compare the current
      // replicas with the target replicas.
      const done = replicas === undefined || now.join() === replicas.join();
      return {
        done,
        text: done
          ? `${name} has replicas ${now.join()}`
          : `waiting for the reassignment of ${name} to start`,
      };
    });
  }
  const moving = (await client.admin.listReassignments()).find((each) => isOf(each, ref));
  await report(context, {
    ...ref,
    replicas: await replicasOf(context, ref),
    moving: moving?.target !== undefined,
  });
}

async function replicasOf(
  { client }: Context,
  { topic, partition }: PartitionRef,
): Promise<readonly string[]> {
  const { partitions } = await client.admin.describeTopic(topic);
  return partitions.find((each) => each.partition === partition)?.replicas ?? [];
}

/** Returns the progress text for a reassignment: its voters, its learners and each learner's lag. */
async function progressOf({ client }: Context, moving: Reassignment): Promise<string> {
  const { topic, partition, target = [], voters, learners } = moving;
  const text = `reassigning ${topic}/${partition} to ${target.join()}: voters ${voters.join()}`;
  if (learners.length === 0) return text;
  // The lag is only informational and is unavailable during a leader election, so ignore errors.
  const replication = await client.admin.describeReplication(moving).catch(() => undefined);
  const lags = learners.map((id) => {
    const member = replication?.members.find(({ broker }) => broker === id);
    return member === undefined ? id : `${id} (${member.lagEntries} entries behind)`;
  });
  return `${text}, learners ${lags.join()}`;
}

function isOf(each: PartitionRef, { topic, partition }: PartitionRef): boolean {
  return each.topic === topic && each.partition === partition;
}

async function report({ print }: Context, document: Readonly<Record<string, Exclude<Cell, undefined>>>) {
  const sections = [{ name: 'partition', head: Object.keys(document), rows: [Object.values(document)] }];
  await print({ document, sections });
}
