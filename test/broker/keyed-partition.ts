/** A partition of a compacted topic on a disk in memory, with what was ever written to it. */
import { CleaningPass, type CleaningTools } from '../../src/broker/maintenance/cleaning-pass.js';
import { cleaningPlan } from '../../src/broker/maintenance/cleaning-plan.js';
import { readBatches } from '../../src/broker/partition/read-batches.js';
import { Repairs } from '../../src/broker/maintenance/repairs.js';
import { effectiveTopicConfig } from '../../src/cluster/topic-config.js';
import { PartitionLog } from '../../src/log/partition-log.js';
import { asLogIndex, asTerm, type Entry, ENTRY_KIND } from '../../src/raft/types.js';
import { decodeRecordBatch } from '../../src/records/batch-decode.js';
import { encodeRecordBatch } from '../../src/records/batch-encode.js';
import { endOffsetOf, readBatchHeader, stampBatch } from '../../src/records/batch-header.js';
import type { StoredRecord } from '../../src/records/log-record.js';
import { asOffset } from '../../src/records/offset.js';
import { compress } from '../../src/server/decompress.js';
import type { GroupLog } from '../../src/storage/raft-log/group-log.js';
import type { Journal } from '../../src/storage/journal/journal.js';
import { recordsPolicy } from '../../src/rpc/convert-records.js';
import { decompressFetched } from '../../src/service/records/decompress-batches.js';
import { gzipBatch } from '../records/compressed-batch.js';
import { decompress } from '../server/test-decompressor.js';
import { type FaultyDisk, settle } from '../storage/faulty-file-system.js';
import { GroupWriter, openJournal } from '../storage/journal-harness.js';

export const SMALL = {
  fileBytes: 20_000,
  segmentBytes: 8_000,
  preallocateBytes: 512,
  cacheBytes: 0,
  checkpointFiles: 1,
};
const COMPACTED = effectiveTopicConfig({
  cleanup_policy: 1,
  min_cleanable_dirty_percent: 0,
  delete_retention_ms: 0,
});
/** Each batch has a value of about so many bytes, so that segments have a few. */
const VALUE_BYTES = 500;

export interface Written {
  readonly key: string;
  /** Undefined for a tombstone. */
  readonly value: string | undefined;
  readonly offset: number;
  readonly index: number;
}

export interface Batch {
  /** A key that ends in "!" is deleted. */
  readonly keys: readonly string[];
  readonly isCompressed: boolean;
}

export class KeyedPartition {
  readonly journal: Journal;
  readonly log: GroupLog;
  readonly partition = new PartitionLog();
  readonly written: Written[];
  /** Its topic is not compacted yet: full files of the journal become segments as they are. */
  keepsFiles = false;
  readonly #writer: GroupWriter;
  #index: number;

  private constructor(journal: Journal, writer: GroupWriter, written: Written[]) {
    this.journal = journal;
    this.#writer = writer;
    this.log = writer.log;
    this.written = written;
    this.#index = writer.log.lastIndex;
  }

  /** Begins anew, or with what the disk has. @param other Another replica, for what is damaged. */
  static async open(
    disk: FaultyDisk,
    written: Written[] = [],
    other?: KeyedPartition,
  ): Promise<KeyedPartition> {
    const { journal, groups } = await openJournal(disk, SMALL);
    const [recovered] = groups.values();
    const writer = new GroupWriter(journal, 1, recovered);
    const opened = new KeyedPartition(journal, writer, written);
    const { partition, log } = opened;
    const repairs = new Repairs({
      self: 'n1',
      transport: {
        readEntries: (_to, _group, from) =>
          other?.log.readEntries(from, asLogIndex(other.log.lastIndex + 1), 3_000) ?? Promise.resolve([]),
      },
      replica: () => ({ log, voters: ['n1', 'n2'], isCompacted: true }),
      canRepairFrom: () => true,
      log: () => undefined,
    });
    journal.listen({
      onDurable: () => undefined,
      onFailed: () => undefined,
      repairSegment: (group, damage) => repairs.repairSegment(group, damage),
      mayKeepFiles: () => opened.keepsFiles,
      machineState: () => partition.checkpoint(log.storedLastIndex, log.segmentStarts),
    });
    if (recovered === undefined) writer.state(1, 'n1');
    let next = Math.max(
      log.firstIndex,
      (recovered?.machine && partition.resumed(recovered.machine.data)) ?? 0,
    );
    if (recovered?.machine !== undefined) next += 1;
    while (next <= log.lastIndex) {
      const entries = log.entries(asLogIndex(next), asLogIndex(log.lastIndex + 1), 10_000);
      for (const entry of entries) partition.appended(entry);
      next += entries.length;
    }
    partition.committedTo(log.lastIndex);
    return opened;
  }

  async write({ keys, isCompressed }: Batch): Promise<void> {
    this.#index += 1;
    const baseOffset = this.partition.logEndOffset;
    const records = keys.map((name, nth) => {
      const key = name.replace('!', '');
      const offset = baseOffset + nth;
      const value = name.endsWith('!') ? undefined : `${key} ${offset} `.padEnd(VALUE_BYTES, '.');
      this.written.push({ key, value, offset, index: this.#index });
      const bytes = new TextEncoder();
      const text = value === undefined ? undefined : bytes.encode(value);
      return { key: bytes.encode(key), value: text, headers: [], timestampMs: offset };
    });
    const payload = isCompressed ? gzipBatch(records) : encodeRecordBatch(records);
    stampBatch(payload, baseOffset, 1);
    await this.append(ENTRY_KIND.RECORD_BATCH, payload);
  }

  async append(kind: Entry['kind'], payload: Uint8Array): Promise<void> {
    const entry = { index: asLogIndex(this.log.lastIndex + 1), term: asTerm(1), kind, payload };
    this.#index = entry.index;
    this.#writer.append(entry);
    this.partition.appended(entry);
    this.partition.committedTo(entry.index);
    this.#writer.state(1, 'n1', entry.index);
    await settle();
  }

  /** Waits until full files of the journal are copied. */
  async rest(): Promise<void> {
    for (let i = 0; i < 80; i++) await settle();
  }

  /** One pass, if there is anything to clean. @param deletedTo Tombstones up to here may go. */
  async clean(deletedTo = 0, keysMax?: number): Promise<void> {
    const { log, partition } = this;
    const plan = cleaningPlan(log.stored?.segments ?? [], log.storedLastIndex, COMPACTED, Date.now());
    if (plan === undefined) return;
    let checks = 0;
    const tools: CleaningTools = {
      decompress,
      compress,
      wallMs: () => Date.now(),
      shouldRest: () => (checks += 1) % 512 === 0,
      rest: settle,
      waitForSpace: settle,
    };
    const host = { log: partition, group: { log, isDropped: false } };
    await new CleaningPass(host, COMPACTED, asLogIndex(deletedTo), tools, keysMax).run(plan);
  }

  /** All records, as a reader gets them that begins at an offset. */
  async read(from = 0): Promise<StoredRecord[]> {
    const { log, partition } = this;
    const found: StoredRecord[] = [];
    for (let offset = asOffset(from); offset < partition.highWatermark;) {
      const first = partition.indexOfOffset(offset);
      if (first === undefined) throw new Error(`offset ${offset} is nowhere`);
      const batches = await readBatches(log, { first, last: log.lastIndex, offset, bytesMax: 2_000 });
      const fetched = { batches, highWatermark: offset, logStartOffset: offset };
      const plain = await decompressFetched({ decompress }, fetched, {
        decompression: recordsPolicy(Infinity),
      });
      for (const batch of plain.batches) {
        found.push(...decodeRecordBatch(batch, offset));
        offset = endOffsetOf(readBatchHeader(batch));
      }
    }
    return found;
  }

  /** What a reader should get: no record of which its segment was compared with a later one of its key. */
  get expected(): Written[] {
    const upTo = ({ index }: Written): number =>
      this.log.stored?.segmentFor(asLogIndex(index))?.cleaned?.upTo ?? 0;
    return this.written.filter(
      (record) =>
        !this.written.some(
          ({ key, offset, index }) => key === record.key && offset > record.offset && index <= upTo(record),
        ),
    );
  }
}

export function textOf(records: readonly StoredRecord[]): Omit<Written, 'index'>[] {
  const text = new TextDecoder();
  return records.map(({ key, value, offset }) => ({
    key: text.decode(key),
    value: value === undefined ? undefined : text.decode(value),
    offset,
  }));
}
