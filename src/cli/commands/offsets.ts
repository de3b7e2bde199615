/** `bellwether offsets list|reset`: shows and resets the committed offsets of consumer groups. */
import type { Command } from 'commander';
import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import type { BellwetherClient, PartitionRef, StoredOffset } from '../../client/index.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { integer, type TimestampPosition, offsetOrTimestamp } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { Context } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { mapInBatches } from '../../base/map-in-batches.js';
import type { Section } from '../base/output.js';
import { offsetOutOfRange } from '../records/offset-error.js';
import { INT32_MAX } from '../../base/limits.js';

/** Maximum number of partitions in one FetchOffsets or CommitOffsets request. */
const PARTITIONS_PER_REQUEST = 1_000;

/** Maximum number of partitions to query concurrently for their earliest and latest offsets. */
const LIST_OFFSETS_CONCURRENCY = 32;

interface ListFlags {
  readonly topic?: string;
}

interface ResetFlags {
  readonly topic: string;
  readonly partition?: number;
  readonly to: number | 'earliest' | 'latest' | TimestampPosition;
  readonly dryRun?: true;
}

export function addOffsetsCommand(program: Command, io: CliIo): void {
  const offsets = program
    .command('offsets')
    .description('Show and reset the committed offsets of consumer groups.');
  withClientFlags(offsets.command('list'))
    .description(
      "Show a consumer group's committed offsets and lag. Without a group, show a summary of all groups.",
    )
    .argument('[group]', 'consumer group name')
    .option('--topic <topic>', 'show only this topic (default: all topics)')
    .action((group: string | undefined, { topic }: ListFlags, command: Command) => {
      if (group === undefined && topic !== undefined)
        command.error('error: --topic requires a consumer group name');
      return withClient(io, command, (context) =>
        group === undefined ? listGroups(context) : listOffsets(context, group, topic),
      );
    });
  withClientFlags(offsets.command('reset'))
    .description("Reset a group's committed offsets and fence its active consumers.")
    .argument('<group>', 'consumer group name')
    .requiredOption('--topic <topic>', 'topic name')
    .option('--partition <n>', 'reset only this partition (default: all)', integer(0, INT32_MAX))
    .requiredOption(
      '--to <earliest|latest|n|@time>',
      'new committed offset (the next offset to consume); @TIME selects the first record at or after TIME',
      offsetOrTimestamp,
    )
    .option('--dry-run', 'show the new offsets without committing them')
    .action((group: string, flags: ResetFlags, command: Command) =>
      withClient(io, command, (context) => reset(context, group, flags)),
    );
}

/**
 * Prints the partition count, total lag and last commit time of every consumer group that has committed offsets.
 */
async function listGroups({ io, client, print }: Context): Promise<void> {
  const committed = (await client.admin.listGroups()).filter(({ partitionCount }) => partitionCount > 0);
  const groups = committed.map((each) => ({
    group: each.group,
    partition_count: each.partitionCount,
    lag: each.lag,
    committed_at: new Date(each.committedAtMs).toISOString(),
  }));
  const head = ['group', 'partition_count', 'lag', 'committed_at'];
  await print({
    document: { groups },
    sections: [{ name: 'group', head, rows: groups.map((each) => Object.values(each)) }],
    prose: groups.length === 0 ? '' : undefined,
  });
  if (groups.length === 0) await io.stderr.write('no consumer group has committed offsets\n');
}

async function listOffsets(
  { io, client, print }: Context,
  group: string,
  topic: string | undefined,
): Promise<void> {
  const offsets = await withLag(
    client,
    await storedOffsets(client, group, await partitionsOf(client, topic)),
  );
  await print({
    document: { group, offsets },
    sections: [offsetSection(offsets)],
    prose: offsets.length === 0 ? '' : undefined,
  });
  // An empty result prints nothing on stdout, so print an explanation on stderr.
  if (offsets.length === 0)
    await io.stderr.write(
      `group ${group} has no committed offsets${topic === undefined ? '' : ` for topic ${topic}`}\n`,
    );
}

type ShownOffset = Awaited<ReturnType<typeof withLag>>[number];

/**
 * Converts committed offsets to their JSON format, adding each partition's log start offset, high watermark and
 * lag.
 */
export function withLag(client: BellwetherClient, stored: readonly StoredOffset[]) {
  return mapInBatches(stored, LIST_OFFSETS_CONCURRENCY, async (each) => {
    const { logStart, highWatermark } = await boundsOf(client, each);
    return {
      topic: each.topic,
      partition: each.partition,
      committed_offset: each.offset,
      log_start_offset: logStart,
      high_watermark: highWatermark,
      // Records below the log start offset have been deleted, so they do not count as lag.
      lag: Math.max(0, highWatermark - Math.max(each.offset, logStart)),
      generation: each.generation ?? null,
      committed_at: new Date(each.committedAtMs).toISOString(),
    };
  });
}

export function offsetSection(offsets: readonly ShownOffset[]): Section {
  const rows = offsets.map((each) => Object.values(each).map((value) => value ?? undefined));
  return { name: 'offset', head: LIST_HEAD, rows };
}

const LIST_HEAD = [
  'topic',
  'partition',
  'committed_offset',
  'log_start_offset',
  'high_watermark',
  'lag',
  'generation',
  'committed_at',
] as const;

/**
 * Resets a consumer group's committed offsets. The reset claims the next group generation for each partition. This
 * fences the current consumer, whose later commits are rejected. It also ensures that only one of two concurrent
 * resets succeeds.
 *
 * A group that commits without generations is not fenced, because a stored generation would make all of its future
 * commits fail.
 */
async function reset({ io, client, print }: Context, group: string, flags: ResetFlags): Promise<void> {
  const { topic, partition, to, dryRun = false } = flags;
  const refs = (await partitionsOf(client, topic)).filter((ref) =>
    [ref.partition, undefined].includes(partition),
  );
  if (refs.length === 0) throw unknownPartition(topic, partition);
  const stored = new Map((await storedOffsets(client, group, refs)).map((each) => [each.partition, each]));
  const planned = await mapInBatches(refs, LIST_OFFSETS_CONCURRENCY, async (ref) => {
    const { offset: from, generation: before } = stored.get(ref.partition) ?? {};
    const generation = before === undefined ? undefined : before + 1;
    return { ...ref, from, offset: await targetOf(client, ref, to), generation };
  });
  if (planned.some(({ from, generation }) => from !== undefined && generation === undefined)) {
    await io.stderr.write(
      `the consumers of group ${group} cannot be fenced because they commit offsets for ${topic} without a generation ID. Stop the consumers first, or they may overwrite the new offsets.\n`,
    );
  }
  if (planned.every(({ from }) => from === undefined)) {
    await io.stderr.write(
      `group ${group} has no committed offsets for topic ${topic} yet: run "group list" to check the group name\n`,
    );
  }
  for (const [generation, offsets] of dryRun ? [] : byGeneration(planned)) {
    await client.commitOffsets(group, offsets, { generation, claim: generation !== undefined });
  }
  const offsets = planned.map((each) => ({
    topic: each.topic,
    partition: each.partition,
    before: each.from ?? null,
    committed_offset: each.offset,
    generation: each.generation ?? null,
  }));
  const rows = offsets.map((each) => Object.values(each).map((value) => value ?? undefined));
  const head = ['topic', 'partition', 'before', 'committed_offset', 'generation'];
  await print({ document: { group, dry_run: dryRun, offsets }, sections: [{ name: 'offset', head, rows }] });
}

/**
 * Splits partitions into commit requests. Each request has a single generation and at most `PARTITIONS_PER_REQUEST`
 * partitions.
 */
function byGeneration<P extends { readonly generation: number | undefined }>(
  planned: readonly P[],
): [number | undefined, P[]][] {
  const calls: [number | undefined, P[]][] = [];
  for (const each of planned) {
    const open = calls.find(
      ([generation, ps]) => generation === each.generation && ps.length < PARTITIONS_PER_REQUEST,
    );
    if (open === undefined) calls.push([each.generation, [each]]);
    else open[1].push(each);
  }
  return calls;
}

async function partitionsOf(client: BellwetherClient, topic: string | undefined): Promise<PartitionRef[]> {
  const topics =
    topic === undefined ? (await client.metadata()).topics : [await client.admin.describeTopic(topic)];
  return topics
    .filter((each) => each.topic !== GROUPS_TOPIC)
    .flatMap((each) => each.partitions.map(({ partition }) => ({ topic: each.topic, partition })));
}

async function storedOffsets(
  client: BellwetherClient,
  group: string,
  refs: readonly PartitionRef[],
): Promise<StoredOffset[]> {
  const found: StoredOffset[] = [];
  for (let start = 0; start < refs.length; start += PARTITIONS_PER_REQUEST) {
    found.push(...(await client.fetchOffsets(group, refs.slice(start, start + PARTITIONS_PER_REQUEST))));
  }
  return found;
}

async function boundsOf(client: BellwetherClient, ref: PartitionRef) {
  const [earliest, latest] = await Promise.all([
    client.listOffsets(ref, 'earliest'),
    client.listOffsets(ref, 'latest'),
  ]);
  return { logStart: earliest.offset, highWatermark: latest.offset };
}

/**
 * Resolves the value of `--to` to an offset.
 *
 * @throws BellwetherError OFFSET_OUT_OF_RANGE if the offset is below the log start offset or above the high
 * watermark.
 */
async function targetOf(client: BellwetherClient, ref: PartitionRef, to: ResetFlags['to']): Promise<number> {
  if (typeof to !== 'number') return (await client.listOffsets(ref, to)).offset;
  const bounds = await boundsOf(client, ref);
  if (to >= bounds.logStart && to <= bounds.highWatermark) return to;
  throw offsetOutOfRange(ref, to, bounds, '; no offsets were reset');
}

function unknownPartition(topic: string, partition: number | undefined): BellwetherError {
  const name = `${topic}/${partition ?? ''}`;
  return new BellwetherError('UNKNOWN_TOPIC_OR_PARTITION', `partition ${name} does not exist`, {
    metadata: { topic, partition: String(partition ?? '') },
  });
}
