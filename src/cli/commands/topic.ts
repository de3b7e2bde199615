/** `bellwether topic create|list|describe|alter|delete`. `reassign` and `delete-records` are in replicas.ts. */
import type { Command } from 'commander';
import { configEntries, configNames, integer } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { Context } from '../base/client-command.js';
import type { LogSummary, TopicConfig, TopicConfigChange, TopicDescription } from '../../client/index.js';
import type { CliIo } from '../base/io.js';
import { configDocument, configSection, partitionSection, topicDocument } from '../reports/topic-report.js';
import { addDeleteRecords, addReassign } from './replicas.js';
import { TWO_REPLICAS_WARNING } from '../../cluster/placement.js';
import { textOverrides } from '../../cluster/topic-config.js';
import { BROKERS_MAX, PARTITIONS_MAX } from '../../base/limits.js';

const CONFIG_HELP =
  'set a topic config, such as retention_ms=86400000 (-1 for unlimited) or cleanup_policy=compact; may be repeated';

/** Maximum time in milliseconds that `topic describe` waits for partition sizes. */
const SIZES_MS_MAX = 2_000;

interface CreateFlags {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly config?: TopicConfig;
}

interface AlterFlags {
  readonly config?: TopicConfig;
  readonly reset?: TopicConfigChange['reset'];
}

export function addTopicCommand(program: Command, io: CliIo): void {
  const topic = program
    .command('topic')
    .description('Create, list, describe, alter and delete topics; reassign replicas; delete records.');
  addCreate(topic, io);
  addList(topic, io);
  withClientFlags(topic.command('describe'))
    .description("Show a topic's configuration and the leader, replicas and size of each partition.")
    .argument('<topic>', 'topic name')
    .action((name: string, _flags: unknown, command: Command) =>
      withClient(io, command, async (context) => {
        const topic = await context.client.admin.describeTopic(name);
        const sizes = context.client.admin.describeLogs(name, { timeoutMs: SIZES_MS_MAX });
        // Brokers that run version 0.1.0 do not report partition sizes. If the size request fails, print the topic
        // without sizes.
        await printTopic(context, topic, await sizes.catch((): LogSummary[] => []));
      }),
    );
  addAlter(topic, io);
  withClientFlags(topic.command('delete'))
    .description('Delete a topic and all its records. This cannot be undone.')
    .argument('<topic>', 'topic name')
    .action((name: string, _flags: unknown, command: Command) =>
      withClient(io, command, async ({ client, print }) => {
        await client.admin.deleteTopic(name);
        const sections = [{ name: 'topic', head: ['topic', 'deleted'], rows: [[name, true]] }];
        await print({ document: { topic: name, deleted: true }, sections });
      }),
    );
  addReassign(topic, io);
  addDeleteRecords(topic, io);
}

function addCreate(topic: Command, io: CliIo): void {
  withClientFlags(topic.command('create'))
    .description('Create a topic.')
    .argument('<topic>', 'topic name: 1 to 249 characters from [a-zA-Z0-9._-]')
    .option(
      '--partitions <n>',
      `number of partitions: 1 to ${PARTITIONS_MAX} (default: the broker setting --default-partitions)`,
      integer(1, PARTITIONS_MAX),
    )
    .option(
      '--replication-factor <n>',
      `replication factor: 1 to ${BROKERS_MAX} (default 3, or the number of brokers if there are fewer)`,
      integer(1, BROKERS_MAX),
    )
    .option('--config <name=value>', CONFIG_HELP, configEntries)
    .action((name: string, { partitions, replicationFactor, config }: CreateFlags, command: Command) =>
      withClient(io, command, async (context) => {
        await context.client.admin.createTopic(name, {
          ...(partitions !== undefined && { partitions }),
          ...(replicationFactor !== undefined && { replicationFactor }),
          ...(config !== undefined && { config }),
        });
        const topic = await context.client.admin.describeTopic(name);
        await context.print({ document: documentOf(topic), sections: [partitionSection([topic])] });
        if (topic.partitions[0]?.replicas.length === 2)
          await io.stderr.write(`bellwether: warning: ${TWO_REPLICAS_WARNING}\n`);
      }),
    );
}

function addAlter(topic: Command, io: CliIo): void {
  withClientFlags(topic.command('alter'))
    .description("Change a topic's configuration and show the resulting values.")
    .argument('<topic>', 'topic name')
    .option('--config <name=value>', CONFIG_HELP, configEntries)
    .option('--reset <name>', 'reset a topic config to its default; may be repeated', configNames)
    .action((name: string, { config, reset }: AlterFlags, command: Command) => {
      if (config === undefined && reset === undefined) command.error('error: specify --config or --reset');
      return withClient(io, command, async ({ client, print }) => {
        const change = { ...(config && { set: config }), ...(reset && { reset }) };
        const entries = await client.admin.alterTopicConfig(name, change);
        const text = textOverrides(config ?? {});
        const document = {
          topic: name,
          config: entries.map(configDocument),
          ...(Object.keys(text).length > 0 && { text_config: text }),
        };
        await print({ document, sections: [configSection(entries, text)] });
      });
    });
}

function addList(topic: Command, io: CliIo): void {
  withClientFlags(topic.command('list'))
    .description('List all topics, sorted by name.')
    .action((_flags: unknown, command: Command) =>
      withClient(io, command, async ({ client, print }) => {
        const topics = (await client.admin.listTopics()).map((summary) => ({
          topic: summary.topic,
          partition_count: summary.partitionCount,
          replication_factor: summary.replicationFactor,
        }));
        const head = ['topic', 'partition_count', 'replication_factor'];
        const rows = topics.map((summary) => Object.values(summary));
        await print({ document: { topics }, sections: [{ name: 'topic', head, rows }] });
      }),
    );
}

function printTopic({ print }: Context, topic: TopicDescription, logs: readonly LogSummary[]): Promise<void> {
  const sizes = logs.map(({ partition, bytes, logStartOffset, highWatermark }) => {
    return { partition, bytes, log_start_offset: logStartOffset, high_watermark: highWatermark };
  });
  const head = ['partition', 'bytes', 'log_start_offset', 'high_watermark'];
  return print({
    document: { ...documentOf(topic), logs: sizes },
    sections: [
      partitionSection([topic]),
      { name: 'log', head, rows: sizes.map((size) => Object.values(size)) },
      configSection(topic.config, topic.textConfig),
    ],
  });
}

function documentOf(topic: TopicDescription) {
  return {
    ...topicDocument(topic),
    config: topic.config.map(configDocument),
    ...(topic.textConfig && { text_config: topic.textConfig }),
  };
}
