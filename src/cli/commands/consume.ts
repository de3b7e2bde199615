/** `bellwether consume TOPIC`: prints records as they arrive. The flags are modeled on kcat. */
import type { Command } from 'commander';
import type { ConsumedRecord } from '../../client/index.js';
import { integer } from '../base/arguments.js';
import { type Context, withClient, withClientFlags } from '../base/client-command.js';
import { delimiter } from '../records/escapes.js';
import { type CliIo, OutputClosedError } from '../base/io.js';
import { jsonBytes } from '../base/output.js';
import { type PartitionCursor, readPartitions } from '../records/partition-readers.js';
import { resolveOffsetRange, type Position, positionFlag } from '../records/positions.js';
import { type RecordFormat, recordFormat } from '../records/record-format.js';
import { pluralize, StatusLine } from '../base/status-line.js';
import { stopSignal } from '../base/stop-signal.js';
import { INT32_MAX } from '../../base/limits.js';

const COUNT_MAX = 1_000_000_000_000;

interface Flags {
  readonly partition?: number;
  readonly offset: Position;
  readonly count?: number;
  readonly exit?: true;
  readonly format?: string;
  readonly json?: true;
  readonly keyDelimiter?: Uint8Array;
  readonly nullText?: true;
  readonly quiet?: true;
}

export function addConsumeCommand(program: Command, io: CliIo): void {
  withClientFlags(program.command('consume'))
    .description(
      'Print committed records as they arrive, until Ctrl-C. By default, each record value is printed on a separate line.',
    )
    .argument('<topic>', 'topic name')
    .option('-p, --partition <n>', 'read this partition only (default: all)', integer(0, INT32_MAX))
    .option(
      '-o, --offset <where>',
      'start position: "beginning", "end", an offset, -N (last N records of each partition) or @TIME (first record at or after TIME)',
      positionFlag,
      'beginning' as const,
    )
    .option('-c, --count <n>', 'exit after N records', integer(1, COUNT_MAX))
    .option('-e, --exit', 'exit after reading the records that existed when the command started')
    .option(
      '-f, --format <format>',
      'record format: %t topic, %p partition, %o offset, %k key, %s value, %K key length, %S value length, %T timestamp, %h headers, \\n \\t \\xHH',
    )
    .option('-J, --json', 'print each record as one line of JSON; same as --output json')
    .option(
      '-K, --key-delimiter <c>',
      'print the key and this delimiter before the value; supports \\t \\n \\0 \\xHH',
      delimiter,
    )
    .option('-Z, --null-text', 'print NULL for a null key or value (default: empty string)')
    .option('-q, --quiet', 'suppress progress and summary messages')
    .action((topic: string, flags: Flags, command: Command) => {
      const formats = [flags.format, flags.json, flags.keyDelimiter].filter((flag) => flag !== undefined);
      if (formats.length > 1)
        command.error('error: --format, --json and --key-delimiter are mutually exclusive');
      const format = compileFormat(flags, command);
      return withClient(io, command, (context) => consume(context, topic, flags, format));
    });
}

async function consume(context: Context, topic: string, flags: Flags, format: RecordFormat): Promise<void> {
  const { io, client } = context;
  const print = flags.json === true || context.format === 'json' ? jsonLine : format;
  const stop = new AbortController();
  const signal = stopSignal();
  void signal.received.then(() => stop.abort());
  const status = new StatusLine(io.stderr);
  let [records, bytes] = [0, 0];
  const summary = (): string => `${pluralize(records, 'record')} (${pluralize(bytes, 'byte')})`;
  const onRecords = async (partition: number, batch: readonly ConsumedRecord[]): Promise<void> => {
    const text = Buffer.concat(batch.map((record) => print({ topic, partition, record })));
    await io.stdout.write(text);
    records += batch.length;
    bytes += batch.reduce((sum, { key, value }) => sum + (key?.length ?? 0) + (value?.length ?? 0), 0);
    // Skip the status line if stdout is a terminal, because the records themselves show progress.
    if (!io.stdout.isTty) status.show(`${summary()} so far`);
  };
  try {
    const cursors = await resolvePartitions(context, topic, flags);
    const wanted = (): number => (flags.count ?? Number.POSITIVE_INFINITY) - records;
    const reading = readPartitions({
      client,
      cursors,
      wanted,
      onRecords,
      signal: stop.signal,
    });
    reading.catch(() => undefined);
    await Promise.race([reading, signal.received]);
  } catch (error) {
    if (error instanceof OutputClosedError) throw error;
    await printSummary(`${summary()} consumed before the error`);
    throw error;
  } finally {
    stop.abort();
    signal.dispose();
    await status.clear();
  }
  await printSummary(`${summary()} consumed`);

  async function printSummary(text: string): Promise<void> {
    await status.clear();
    if (flags.quiet !== true) await io.stderr.write(`${text}\n`);
  }
}

/** Returns the partitions to read and their start offsets. With `--exit`, each partition also has an end offset. */
async function resolvePartitions(
  { client }: Context,
  topic: string,
  flags: Flags,
): Promise<PartitionCursor[]> {
  const numbers =
    flags.partition === undefined
      ? (await client.admin.describeTopic(topic)).partitions.map(({ partition }) => partition)
      : [flags.partition];
  const cursors: PartitionCursor[] = [];
  for (const partition of numbers) {
    const ref = { topic, partition };
    const { start, end } = await resolveOffsetRange(client, ref, flags.offset);
    cursors.push({ ref, position: start, end: flags.exit === true ? end : undefined });
  }
  return cursors;
}

/** Compiles the record format from the flags. `--key-delimiter C` is shorthand for the format `%kC%s\n`. */
function compileFormat({ format = '%s\\n', keyDelimiter, nullText }: Flags, command: Command): RecordFormat {
  const none = nullText === true ? 'NULL' : '';
  try {
    if (keyDelimiter === undefined) return recordFormat(format, none);
    const [key, value] = [recordFormat('%k', none), recordFormat('%s\\n', none)];
    return (printed) => Buffer.concat([key(printed), keyDelimiter, value(printed)]);
  } catch (error) {
    return command.error(
      `error: option '-f, --format <format>': ${error instanceof Error ? error.message : ''}`,
    );
  }
}

/**
 * Formats a record with the JSON envelope of `kcat -J`. Bytes that are not valid UTF-8 become `{"base64": ...}`.
 */
const jsonLine: RecordFormat = ({ topic, partition, record }) => {
  const { offset, timestampMs, headers, key, value } = record;
  const document = {
    topic,
    partition,
    offset,
    tstype: 'create',
    ts: timestampMs,
    ...(headers.length > 0 && { headers: headers.flatMap((each) => [each.key, jsonBytes(each.value)]) }),
    key: jsonBytes(key),
    payload: jsonBytes(value),
  };
  return Buffer.from(`${JSON.stringify(document)}\n`);
};
