/** `bellwether produce TOPIC [FILE]`: appends the lines of stdin or of a file, one record a line. */
import { Option } from 'commander';
import type { Command } from 'commander';
import { partitionForKey } from '../../client/index.js';
import type { Acks, Compression, OutgoingHeader } from '../../client/index.js';
import { headers, integer, nonEmpty } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { Context } from '../base/client-command.js';
import { delimiter } from '../records/escapes.js';
import type { CliIo } from '../base/io.js';
import { lineBatches } from '../records/line-batches.js';
import type { Cell } from '../base/output.js';
import { RecordSender } from '../records/record-sender.js';
import type { Tally } from '../records/record-sender.js';
import { counted, StatusLine } from '../base/status-line.js';
import { stopSignal } from '../base/stop-signal.js';
import { fileSource, type TextSource, textInput } from '../base/text-input.js';
import { INT32_MAX } from '../../base/limits.js';

interface ProduceFlags {
  readonly partition?: number;
  readonly keyDelimiter?: Uint8Array;
  readonly nullEmpty?: true;
  readonly quiet?: true;
  readonly acks: '0' | '1' | 'all';
  readonly header?: readonly OutgoingHeader[];
  readonly compress?: Compression;
}

export function addProduceCommand(program: Command, io: CliIo): void {
  withClientFlags(program.command('produce'))
    .description('Append the lines of stdin or of a file, one record a line, until its end or Ctrl-C.')
    .argument('<topic>', 'name of the topic')
    .argument('[file]', 'file to read instead of stdin', nonEmpty)
    .option(
      '-p, --partition <n>',
      'partition to append to (default: by key; without a key in turns)',
      integer(0, INT32_MAX),
    )
    .option(
      '-K, --key-delimiter <c>',
      'what separates key and value; a line without it has no key; \\t \\n \\0 \\xHH as in consume -f (default: no keys)',
      delimiter,
    )
    .option('-H, --header <name=value>', 'add a header to each record; may be repeated', headers)
    .addOption(new Option('-z, --compress <codec>', 'compress the batches').choices(['none', 'gzip', 'zstd']))
    .option('-Z, --null-empty', 'append an empty key or value as null')
    .option('-q, --quiet', 'say nothing on stderr')
    .addOption(
      new Option('--acks <acks>', 'wait for nothing, the disk of the leader, or a quorum')
        .choices(['0', '1', 'all'])
        .default('all'),
    )
    .action((topic: string, file: string | undefined, flags: ProduceFlags, command: Command) => {
      const source = file === undefined ? io : fileSource(file, command);
      return withClient(io, command, (context) => produceLines(context, topic, flags, source));
    });
}

/** However it ends it says first what has been appended, and what became of the rest. */
async function produceLines(
  context: Context,
  topic: string,
  flags: ProduceFlags,
  source: TextSource,
): Promise<void> {
  const { io, client, timeoutMs } = context;
  const acks: Acks = flags.acks === 'all' ? 'all' : flags.acks === '1' ? 1 : 0;
  const { compress: compression = 'none', header, quiet } = flags;
  const sender = new RecordSender(client, topic, { acks, deliveryTimeoutMs: timeoutMs, compression });
  // Progress would be drawn over what a person types.
  const status = new StatusLine(source.isStdinTty === true ? { ...io.stderr, isTty: false } : io.stderr);
  const say = (text: string): Promise<void> =>
    quiet === true ? Promise.resolve() : io.stderr.write(`${text}\n`);
  if (source.isStdinTty === true) await say('One record a line; Ctrl-D ends the input.');
  const stop = stopSignal();
  let isCut = false;
  const over = Promise.race([stop.received, sender.failed]).then(() => {
    isCut = true;
    source.closeStdin();
  });
  const tell = async (): Promise<void> => {
    await status.clear();
    if (sender.tallies.size > 0) await printTallies(context, topic, sender.tallies);
    await say(summary(sender));
  };
  try {
    const assign = await assigner(context, topic, flags.partition);
    const text = textInput(source.stdin, (note) => void say(note));
    for await (const lines of lineBatches(untilStopped(text, over), () => isCut)) {
      for (const [partition, part] of assign(lines.map((line) => recordOf(line, flags)))) {
        await sender.send(
          partition,
          header === undefined ? part : part.map((each) => ({ ...each, headers: header })),
        );
        status.show(`${summary(sender)} so far`);
      }
    }
    await sender.end();
    if (sender.failure !== undefined) throw sender.failure;
  } catch (error) {
    await sender.end().catch(() => undefined);
    // Not even a closed output may hide why the rest was not appended.
    await tell().catch(() => undefined);
    throw error;
  } finally {
    stop.dispose();
  }
  await tell();
}

/** "12 records (345 bytes) appended", and what became of others. */
function summary({ counts }: RecordSender): string {
  const { appended, appendedBytes, unknown, notApplied } = counts;
  const parts = [`${counted(appended, 'record')} (${counted(appendedBytes, 'byte')}) appended`];
  if (unknown > 0) parts.push(`${unknown} of unknown outcome`);
  if (notApplied > 0) parts.push(`${notApplied} not appended`);
  return parts.join(', ');
}

/** The input up to its end, or to the signal: the whole lines that were read by then are still appended. */
async function* untilStopped(
  input: AsyncIterable<Uint8Array>,
  stopped: Promise<unknown>,
): AsyncGenerator<Uint8Array, void> {
  const chunks = input[Symbol.asyncIterator]();
  const over = stopped.then(() => undefined);
  for (;;) {
    const next = chunks.next();
    next.catch(() => undefined);
    const chunk = await Promise.race([next, over]);
    if (chunk === undefined || chunk.done === true) return;
    yield chunk.value;
  }
}

/** What a line of the input becomes. */
interface LineRecord {
  readonly key?: Uint8Array | undefined;
  readonly value: Uint8Array | undefined;
}

type Assign = (records: readonly LineRecord[]) => Map<number, LineRecord[]>;

/** Says to which partition each record of a batch goes. */
async function assigner({ client }: Context, topic: string, fixed: number | undefined): Promise<Assign> {
  if (fixed !== undefined) return (records) => new Map([[fixed, [...records]]]);
  const count = (await client.admin.describeTopic(topic)).partitions.length;
  // Short runs one after the other would all write to the first partition.
  let turn = Math.floor(Math.random() * count);
  return (records) => {
    turn = (turn + 1) % count;
    const keyless = turn;
    const parts = new Map<number, LineRecord[]>();
    for (const record of records) {
      const partition = record.key === undefined ? keyless : partitionForKey(record.key, count);
      const part = parts.get(partition);
      if (part === undefined) parts.set(partition, [record]);
      else part.push(record);
    }
    return parts;
  };
}

function recordOf(line: Uint8Array, { keyDelimiter, nullEmpty }: ProduceFlags): LineRecord {
  const part = (bytes: Uint8Array): Uint8Array | undefined =>
    nullEmpty === true && bytes.length === 0 ? undefined : bytes;
  if (keyDelimiter === undefined) return { value: part(line) };
  const bytes = Buffer.from(line.buffer, line.byteOffset, line.length);
  const at = bytes.indexOf(keyDelimiter);
  if (at === -1) return { value: part(line) };
  return {
    key: part(line.subarray(0, at)),
    value: part(line.subarray(at + keyDelimiter.length)),
  };
}

function printTallies({ print }: Context, topic: string, tallies: ReadonlyMap<number, Tally>): Promise<void> {
  const partitions = [...tallies]
    .sort(([a], [b]) => a - b)
    .map(([partition, { recordCount, firstOffset, lastOffset, term }]) => ({
      partition,
      record_count: recordCount,
      first_offset: firstOffset,
      last_offset: lastOffset,
      term,
    }));
  const head = ['partition', 'record_count', 'first_offset', 'last_offset', 'term'];
  const rows: Cell[][] = partitions.map((partition) => Object.values(partition));
  const document = { topic, partitions };
  return print({ document, sections: [{ name: 'partition', head, rows }] });
}
