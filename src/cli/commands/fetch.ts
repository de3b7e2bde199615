/** `bellwether fetch TOPIC PARTITION`: reads records from one partition. */
import type { Command } from 'commander';
import type { ConsumedRecord, FetchResult } from '../../client/index.js';
import { integer, offsetOrPosition } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { Context } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { jsonBytes, tabSeparated, textBytes } from '../base/output.js';
import type { Cell } from '../base/output.js';
import { FETCH_RECORDS_MAX, INT32_MAX } from '../../base/limits.js';

/** Number of records to read if neither `--count` nor `--follow` is given. */
const COUNT_DEFAULT = 500;

/** Maximum value of `--count`. Without `--follow`, all records are held in memory. */
const COUNT_MAX = 1_000_000;

/** Long-poll timeout of each fetch request with `--follow`, in milliseconds. */
const FOLLOW_WAIT_MS = 1000;

interface FetchFlags {
  readonly offset: number | 'earliest' | 'latest';
  readonly count?: number;
  readonly follow?: true;
}

export function addFetchCommand(program: Command, io: CliIo): void {
  withClientFlags(program.command('fetch'))
    .description(
      'Read committed records from a partition. Prints offset, key and value, or all fields with --output json.',
    )
    .argument('<topic>', 'topic name')
    .argument('<partition>', 'partition number, starting at 0', integer(0, INT32_MAX))
    .option(
      '--offset <n>',
      'first offset to read, "earliest" (the log start offset) or "latest" (the high watermark)',
      offsetOrPosition,
      'earliest' as const,
    )
    .option(
      '--count <n>',
      `maximum number of records to read: 1 to ${COUNT_MAX} (default ${COUNT_DEFAULT}, unlimited with --follow)`,
      integer(1, COUNT_MAX),
    )
    .option('--follow', 'keep reading new records; with --output json, prints one JSON document per line')
    .action((topic: string, partition: number, flags: FetchFlags, command: Command) =>
      withClient(io, command, (context) => {
        const read = flags.follow === true ? follow : readOnce;
        return read(context, { topic, partition }, flags);
      }),
    );
}

type Reader = (
  context: Context,
  ref: { readonly topic: string; readonly partition: number },
  flags: FetchFlags,
) => Promise<void>;

/** Reads up to `count` records and prints them as one report. Stops early at the high watermark. */
const readOnce: Reader = async ({ client, print }, ref, { offset, count = COUNT_DEFAULT }) => {
  const records: ConsumedRecord[] = [];
  let nextOffset = await firstOffset(client, ref, offset);
  for (;;) {
    const result = await fetchUpTo(client, ref, nextOffset, count - records.length, 0);
    records.push(...result.records);
    nextOffset = result.nextOffset;
    if (result.records.length > 0 && records.length < count) continue;
    const document = {
      records: records.map(recordDocument),
      high_watermark: result.highWatermark,
      log_start_offset: result.logStartOffset,
      next_offset: nextOffset,
    };
    const rows = records.map(recordRow);
    return print({ document, sections: [{ name: 'record', head: ['offset', 'key', 'value'], rows }] });
  }
};

/** Prints records as they arrive, until `count` records are printed or the output pipe is closed. */
const follow: Reader = async ({ io, client, format }, ref, { offset, count = Number.POSITIVE_INFINITY }) => {
  let nextOffset = await firstOffset(client, ref, offset);
  let remaining = count;
  while (remaining > 0) {
    const result = await fetchUpTo(client, ref, nextOffset, remaining, FOLLOW_WAIT_MS);
    const lines = result.records.map((record) =>
      format === 'json' ? `${JSON.stringify(recordDocument(record))}\n` : tabSeparated(recordRow(record)),
    );
    if (lines.length > 0) await io.stdout.write(lines.join(''));
    nextOffset = result.nextOffset;
    remaining -= lines.length;
  }
};

/**
 * Fetches up to `wanted` records. Requests whole batches so that no batch is fetched twice. Records beyond `wanted`
 * in the last batch are discarded.
 */
async function fetchUpTo(
  client: Context['client'],
  ref: Parameters<Reader>[1],
  offset: number,
  wanted: number,
  maxWaitMs: number,
): Promise<FetchResult> {
  const maxRecords = Math.min(FETCH_RECORDS_MAX, wanted);
  const result = await client.fetch(ref, offset, { maxRecords, maxWaitMs, wholeBatches: true });
  const records = result.records.slice(0, wanted);
  const last = records.at(-1);
  if (last === undefined || records.length === result.records.length) return result;
  return { ...result, records, nextOffset: last.offset + 1 };
}

async function firstOffset(
  client: Context['client'],
  ref: Parameters<Reader>[1],
  offset: FetchFlags['offset'],
): Promise<number> {
  return typeof offset === 'number' ? offset : (await client.listOffsets(ref, offset)).offset;
}

function recordDocument({ offset, key, value, headers, timestampMs }: ConsumedRecord) {
  return {
    offset,
    key: jsonBytes(key),
    value: jsonBytes(value),
    headers: headers.map((header) => ({ key: header.key, value: jsonBytes(header.value) })),
    timestamp_ms: timestampMs,
  };
}

function recordRow({ offset, key, value }: ConsumedRecord): readonly Cell[] {
  return [offset, textBytes(key), textBytes(value)];
}
