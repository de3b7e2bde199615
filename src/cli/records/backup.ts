/**
 * Exports and imports a cluster as JSON lines. An export contains topics, topic configs, records, committed
 * offsets, users and grants. Tokens are not exported: they are not valid in another cluster, and a leaked export
 * would expose them.
 */

import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type {
  BellwetherClient,
  Grant,
  PartitionRef,
  ProducerRecord,
  ReadableRecord,
  TopicConfig,
} from '../../client/index.js';
import { overrideName } from '../../cluster/topic-config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { jsonBytes } from '../base/output.js';
import { storedOffsets } from './stored-offsets.js';

/** Version of the export format. */
const VERSION = 1;
/** Maximum number of records that an import passes to the producer in one call. */
const IMPORT_BATCH_RECORDS = 1_000;
/** Name prefix of internal topics. Internal topics are not exported. */
const INTERNAL_TOPIC_PREFIX = '__';

type JsonBytes = ReturnType<typeof jsonBytes>;

interface HeaderLine {
  readonly kind: 'bellwether-export';
  readonly version: number;
}
interface TopicLine {
  readonly kind: 'topic';
  readonly topic: string;
  readonly partitions: number;
  readonly replication_factor: number;
  readonly config: TopicConfig;
}
interface UserLine {
  readonly kind: 'user';
  readonly user: string;
  readonly grants: readonly Grant[];
  readonly bytes_per_second: number;
}
/**
 * An export line that holds a committed offset. Offset lines precede the records, so that an import can translate
 * each offset while it reads the records.
 */
interface OffsetLine extends PartitionRef {
  readonly kind: 'offset';
  readonly group: string;
  readonly offset: number;
}
interface RecordLine extends PartitionRef {
  readonly kind: 'record';
  readonly offset: number;
  readonly timestamp_ms: number;
  readonly key: JsonBytes;
  readonly value: JsonBytes;
  readonly headers?: readonly (readonly [string, JsonBytes])[];
}
/** The last line of an export. A missing end line means that the export was truncated. */
interface EndLine {
  readonly kind: 'end';
  readonly records: number;
}
type Line = HeaderLine | TopicLine | UserLine | OffsetLine | RecordLine | EndLine;

export interface Counts {
  topics: number;
  records: number;
  offsets: number;
  users: number;
}

export const noCounts = (): Counts => ({ topics: 0, records: 0, offsets: 0, users: 0 });

/**
 * Writes an export through `write` and adds the exported items to `counts`.
 *
 * @param names - Topics to export. If empty, all topics and all users are exported.
 */
export async function exportCluster(
  client: BellwetherClient,
  names: readonly string[],
  write: (text: string) => Promise<void>,
  counts: Counts,
): Promise<void> {
  const line = (content: Line): string => `${JSON.stringify(content)}\n`;
  await write(line({ kind: 'bellwether-export', version: VERSION }));
  const summaries = (await client.admin.listTopics()).filter(
    ({ topic }) => !topic.startsWith(INTERNAL_TOPIC_PREFIX),
  );
  const missing = names.find((name) => !summaries.some(({ topic }) => topic === name));
  if (missing !== undefined) {
    throw new BellwetherError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${missing} does not exist`);
  }
  const partitions: PartitionRef[] = [];
  for (const { topic, partitionCount, replicationFactor } of summaries) {
    if (names.length > 0 && !names.includes(topic)) continue;
    const { config, textConfig = {} } = await client.admin.describeTopic(topic);
    const asText = new Set<string | undefined>(Object.keys(textConfig).map(overrideName));
    const integers = config.filter(({ name, source }) => source === 'TOPIC' && !asText.has(name));
    const set = [...integers.map(({ name, value }) => [name, value]), ...Object.entries(textConfig)];
    const sizes = { partitions: partitionCount, replication_factor: replicationFactor };
    await write(line({ kind: 'topic', topic, ...sizes, config: Object.fromEntries(set) as TopicConfig }));
    for (let partition = 0; partition < partitionCount; partition++) partitions.push({ topic, partition });
    counts.topics += 1;
  }
  if (names.length === 0) {
    for (const { user, grants, bytesPerSecond } of (await client.admin.listUsers()).users) {
      await write(line({ kind: 'user', user, grants, bytes_per_second: bytesPerSecond }));
      counts.users += 1;
    }
  }
  for (const { group } of await client.admin.listGroups()) {
    for (const { topic, partition, offset } of await storedOffsets(client, group, partitions)) {
      await write(line({ kind: 'offset', group, topic, partition, offset }));
      counts.offsets += 1;
    }
  }
  for (const partition of partitions) {
    const consumer = client.consumer({ partitions: [{ ...partition, from: 'earliest' }], untilEnd: true });
    for await (const batch of consumer.batches()) {
      const records = batch.records();
      await write(records.map((record) => line(recordLine(partition, record))).join(''));
      counts.records += records.length;
    }
  }
  await write(line({ kind: 'end', records: counts.records }));
}

function recordLine({ topic, partition }: PartitionRef, record: ReadableRecord): RecordLine {
  const headers = record.headers.map(({ key, value }) => [key, jsonBytes(value)] as const);
  return {
    ...{ kind: 'record', topic, partition, offset: record.offset, timestamp_ms: record.timestampMs },
    ...{ key: jsonBytes(record.key), value: jsonBytes(record.value) },
    ...(headers.length > 0 && { headers }),
  };
}

/**
 * Restores an export. The exported topics must not exist in the target cluster. Records get new offsets starting at
 * 0, and committed offsets are translated to point to the same records.
 *
 * @throws BellwetherError INVALID_REQUEST if the input is not a complete export. Errors from the cluster are also
 * propagated.
 */
export async function importCluster(
  client: BellwetherClient,
  input: AsyncIterable<Uint8Array>,
  counts: Counts,
): Promise<void> {
  const importer = new Importer(client, counts);
  let number = 0;
  let last: Line | undefined;
  const lines = createInterface({ input: Readable.from(input), crlfDelay: Infinity });
  // Read errors are thrown by the loop below. This listener prevents an unhandled error event after the loop exits.
  lines.on('error', () => undefined);
  for await (const text of lines) {
    number += 1;
    last = parseLine(text, number);
    await importer.importLine(last);
  }
  if (last?.kind !== 'end' || last.records !== counts.records) {
    throw invalid(`the export is truncated after line ${number}`);
  }
  await importer.end();
}

function parseLine(text: string, number: number): Line {
  let line: Partial<Line> | null;
  try {
    line = JSON.parse(text) as Partial<Line> | null;
  } catch {
    const isGzip = number === 1 && text.charCodeAt(0) === 0x1f;
    throw invalid(
      isGzip
        ? 'the export is compressed: decompress it with `gunzip` first'
        : `line ${number} is not valid JSON`,
    );
  }
  const isBegin = line?.kind === 'bellwether-export';
  if (number === 1 && !isBegin) throw invalid('the input does not start with an export header');
  if (isBegin && (line as HeaderLine).version !== VERSION) {
    throw invalid(
      `the export has format version ${(line as HeaderLine).version}, but this release supports only version ${VERSION}`,
    );
  }
  return line as Line;
}

class Importer {
  readonly #client: BellwetherClient;
  readonly #counts: Counts;
  readonly #producer: ReturnType<BellwetherClient['producer']>;
  /**
   * Import state for each partition: the number of records imported so far and the offsets to commit. The `to`
   * field is the translated offset.
   */
  readonly #partitions = new Map<
    string,
    { count: number; readonly offsets: (OffsetLine & { to?: number })[] }
  >();
  #topic = '';
  #records: (ProducerRecord & { readonly partition: number })[] = [];

  constructor(client: BellwetherClient, counts: Counts) {
    this.#client = client;
    this.#counts = counts;
    this.#producer = client.producer();
  }

  async importLine(line: Line): Promise<void> {
    const { admin } = this.#client;
    switch (line.kind) {
      case 'user':
        await admin.addUser(line.user, { bytesPerSecond: line.bytes_per_second });
        if (line.grants.length > 0) await admin.grant(line.user, line.grants);
        this.#counts.users += 1;
        return;
      case 'topic': {
        const { topic, partitions, replication_factor: wanted, config } = line;
        const { brokers } = await this.#client.metadata([]);
        const replicationFactor = Math.min(wanted, brokers.length);
        await admin.createTopic(topic, { partitions, replicationFactor, config });
        this.#counts.topics += 1;
        return;
      }
      case 'offset':
        this.#at(line).offsets.push(line);
        return;
      case 'record':
        await this.#record(line);
        return;
      default:
    }
  }

  async #record(line: RecordLine): Promise<void> {
    const { topic, partition, offset } = line;
    const at = this.#at(line);
    for (const each of at.offsets) if (each.to === undefined && each.offset <= offset) each.to = at.count;
    at.count += 1;
    if (topic !== this.#topic || this.#records.length >= IMPORT_BATCH_RECORDS) await this.#send();
    this.#topic = topic;
    const headers = line.headers?.map(([key, value]) => ({ key, value: bytesOf(value) }));
    const { key, value, timestamp_ms: timestampMs } = line;
    this.#records.push({ partition, key: bytesOf(key), value: bytesOf(value), headers, timestampMs });
    this.#counts.records += 1;
  }

  #at({ topic, partition }: PartitionRef) {
    const name = `${topic}/${partition}`;
    const at = this.#partitions.get(name) ?? { count: 0, offsets: [] };
    this.#partitions.set(name, at);
    return at;
  }

  async #send(): Promise<void> {
    const records = this.#records;
    this.#records = [];
    if (records.length > 0) await this.#producer.sendAll(this.#topic, records);
  }

  /** Sends the remaining records and commits the translated consumer group offsets. */
  async end(): Promise<void> {
    await this.#send();
    await this.#producer.close();
    for (const { count, offsets } of this.#partitions.values()) {
      for (const { group, topic, partition, to = count } of offsets) {
        await this.#client.commitOffsets(group, [{ topic, partition, offset: to }]);
        this.#counts.offsets += 1;
      }
    }
  }
}

function bytesOf(value: JsonBytes): Uint8Array | string | null {
  return value === null || typeof value === 'string' ? value : Buffer.from(value.base64, 'base64');
}

function invalid(message: string): BellwetherError {
  return new BellwetherError('INVALID_REQUEST', message, { metadata: { field: 'export' } });
}
