/**
 * One log compaction pass over a partition. The pass retains the latest record for each key and preserves its
 * offset.
 *
 * Like Kafka's log cleaner, the pass first reads the dirty part of the log to build a map from each key to its
 * latest offset. The pass then rewrites the segments, oldest first, without the superseded records. The work is
 * split into short steps with a pause after each step.
 */

import { isNeeded, isNeededEmpty } from '../../log/needed-entries.js';
import type { PartitionLog } from '../../log/partition-log.js';
import type { TopicConfig } from '../../cluster/topic-config.js';
import { asLogIndex, type Entry, ENTRY_KIND, type LogIndex } from '../../raft/types.js';
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  hasLogAppendTime,
  readBatchHeader,
} from '../../records/batch-header.js';
import { MalformedBytesError } from '../../records/byte-cursor.js';
import { NULL_SIZE, RecordWalk } from '../../records/record-walk.js';
import { concatSpans, type RecordSpan, withRecords } from '../../records/batch-rewrite.js';
import type { Segment } from '../../storage/format/segment.js';
import type { SegmentRewrite } from '../../storage/raft-log/segment-rewrite.js';
import type { EntryRange } from '../../storage/segments/stored-log.js';
import type { Compress, Decompress } from '../base/broker-options.js';
import { isUnreadableBatch } from '../base/errors.js';
import { type CleaningPlan, retainsTombstones, groupSegments } from './cleaning-plan.js';
import { OffsetMap } from './offset-map.js';
import type { RaftGroup } from '../multiraft/raft-group.js';

/**
 * Maximum number of keys in the offset map of one pass. A map of this size uses 24 MiB. Must be at least the
 * maximum number of records in a batch.
 */
const OFFSET_MAP_KEYS_MAX = 786_432;
/** Number of bytes that the log cleaner reads at a time. */
const CLEANER_READ_BYTES = 65_536;

export interface CleaningTools {
  readonly decompress: Decompress;
  readonly compress: Compress | undefined;
  readonly wallMs: () => number;
  /** Returns whether the current step is over, in which case the pass must call `rest`. */
  readonly shouldRest: () => boolean;
  /** Pauses the cleaner so that other work can run. Rejects if the broker stops. */
  readonly rest: () => Promise<void>;
  /** Resolves when there is enough disk space to write `bytes` more bytes. Rejects if the broker stops. */
  readonly waitForSpace: (bytes: number) => Promise<void>;
}

/** The subset of a partition replica that the log cleaner depends on. */
export interface Cleanable {
  readonly log: PartitionLog;
  readonly group: Pick<RaftGroup, 'log' | 'isDropped'>;
}

/** Total size and maximum timestamp of the record batches in a rewritten segment. */
interface RetainedStats {
  bytes: number;
  maxTimestampMs: number;
}

/** The fields of a record that the log cleaner needs. */
interface CleanerRecord {
  readonly key: Uint8Array | undefined;
  readonly isTombstone: boolean;
  readonly offset: number;
  readonly timestampMs: number;
  readonly span: RecordSpan;
}

export class CleaningPass {
  readonly #host: Cleanable;
  readonly #config: TopicConfig;
  readonly #tools: CleaningTools;
  readonly #keys: OffsetMap;
  /** Lowest compacted log index among all replicas. Only tombstones at or below this index may be removed. */
  readonly #deletedTo: LogIndex;

  /** @param keysMax Capacity of the offset map. Must be at least the maximum number of records in a batch. */
  constructor(
    host: Cleanable,
    config: TopicConfig,
    deletedTo: LogIndex,
    tools: CleaningTools,
    keysMax: number = OFFSET_MAP_KEYS_MAX,
  ) {
    this.#host = host;
    this.#config = config;
    this.#deletedTo = deletedTo;
    this.#tools = tools;
    const { highWatermark, firstOffset } = host.log;
    this.#keys = new OffsetMap(Math.min(keysMax, highWatermark - firstOffset + 1));
  }

  /**
   * Runs the compaction pass. Stops early if the log changes concurrently or the offset map is full. The next pass
   * continues where this pass stopped.
   */
  async run(plan: CleaningPlan): Promise<void> {
    const last = plan.segments.at(-1)?.last ?? plan.cleanedTo;
    const upTo = await this.#buildOffsetMap(plan.cleanedTo, last);
    if (upTo <= plan.cleanedTo) return;
    const nowMs = this.#tools.wallMs();
    for (const old of groupSegments(plan, upTo, this.#config, nowMs)) {
      if (!(await this.#clean(old, upTo, nowMs))) return;
    }
  }

  /** Builds the offset map from the entries after `afterIndex`. Returns the last log index included in the map. */
  async #buildOffsetMap(afterIndex: LogIndex, last: LogIndex): Promise<LogIndex> {
    let upTo = afterIndex;
    for await (const { entries, next } of this.#readChunks(asLogIndex(afterIndex + 1), last)) {
      for (const entry of entries) {
        if (entry.kind !== ENTRY_KIND.RECORD_BATCH) continue;
        const { recordCount } = readBatchHeader(entry.payload);
        if (!this.#keys.hasCapacityFor(recordCount)) return asLogIndex(entry.index - 1);
        await this.#visitRecords(entry, ({ key, offset }) => {
          if (key !== undefined) this.#keys.put(key, offset);
        });
      }
      upTo = asLogIndex(next - 1);
    }
    return upTo;
  }

  /**
   * Rewrites the given segments as one compacted segment. Returns false if the segments were concurrently deleted
   * or truncated.
   */
  async #clean(old: readonly Segment[], upTo: LogIndex, nowMs: number): Promise<boolean> {
    const [first, last] = [old[0], old.at(-1)];
    if (first === undefined || last === undefined) return true;
    await this.#tools.waitForSpace(old.reduce((sum, { bytes }) => sum + bytes, 0));
    if (!this.#containsIndex(last.last) || old.some(({ isRemoved }) => isRemoved)) return false;
    const { log } = this.#host.group;
    const rewrite = log.rewrite(old);
    let isDone = false;
    try {
      const dropsTombstones = old.every((segment) => !retainsTombstones(segment, this.#config, nowMs));
      const retained = await this.#copy(rewrite, first.first, last.last, dropsTombstones);
      const wasCleaned = old.every(({ cleaned, last: end }) => (cleaned?.upTo ?? 0) >= end);
      const sinceMs = wasCleaned ? Math.max(...old.map(({ cleaned }) => cleaned?.sinceMs ?? nowMs)) : nowMs;
      isDone = retained !== undefined && (await rewrite.finish({ upTo, sinceMs }));
      if (isDone && retained !== undefined) this.#host.log.cleaned(first.first, last.last, retained);
    } finally {
      if (!isDone) await rewrite.abandon();
    }
    return isDone;
  }

  /** Copies the retained entries to the new segment. Returns undefined if the log changed in the meantime. */
  async #copy(
    rewrite: SegmentRewrite,
    first: LogIndex,
    last: LogIndex,
    dropsTombstones: boolean,
  ): Promise<RetainedStats | undefined> {
    const retained: RetainedStats = { bytes: 0, maxTimestampMs: -1 };
    let copiedTo = 0;
    for await (const { entries, next } of this.#readChunks(first, last)) {
      for (const entry of entries) {
        const rest = await this.#filterEntry(entry, dropsTombstones && entry.index <= this.#deletedTo);
        if (rest === undefined) continue;
        await rewrite.add(rest);
        if (rest.kind !== ENTRY_KIND.RECORD_BATCH) continue;
        retained.bytes += rest.payload.length;
        retained.maxTimestampMs = Math.max(
          retained.maxTimestampMs,
          readBatchHeader(rest.payload).maxTimestampMs,
        );
      }
      copiedTo = next - 1;
    }
    return copiedTo === last ? retained : undefined;
  }

  /** Returns whether the replica still exists and its log still contains index `last`. */
  #containsIndex(last: LogIndex): boolean {
    const { group } = this.#host;
    return !group.isDropped && group.log.lastIndex >= last && group.log.firstIndex <= last;
  }

  /** Reads the entries from `first` to `last` in chunks. Stops early if the log changes. */
  async *#readChunks(first: LogIndex, last: LogIndex): AsyncGenerator<EntryRange, void, undefined> {
    const { log } = this.#host.group;
    let next = first;
    while (next <= last && this.#containsIndex(last)) {
      const from = asLogIndex(Math.max(next, log.firstIndex));
      const read = await log.readRange(from, asLogIndex(last + 1), CLEANER_READ_BYTES);
      if (read.next === from) return;
      if (this.#tools.shouldRest()) await this.#tools.rest();
      yield read;
      ({ next } = read);
    }
  }

  /** Returns the entry without its obsolete records, or undefined if the whole entry can be removed. */
  async #filterEntry(entry: Entry, dropsTombstones: boolean): Promise<Entry | undefined> {
    if (entry.kind !== ENTRY_KIND.RECORD_BATCH) return isNeeded(this.#host.log, entry) ? entry : undefined;
    const header = readBatchHeader(entry.payload);
    const spans: RecordSpan[] = [];
    let maxTimestampMs = -1;
    const records = await this.#visitRecords(entry, ({ key, offset, isTombstone, timestampMs, span }) => {
      const isGone =
        key !== undefined && ((isTombstone && dropsTombstones) || this.#keys.isSuperseded(key, offset));
      if (isGone) return;
      spans.push(span);
      maxTimestampMs = Math.max(maxTimestampMs, timestampMs);
    });
    if (records === undefined) return entry;
    if (spans.length === 0 && !isNeededEmpty(this.#host.log, header)) return undefined;
    if (spans.length === header.recordCount) return entry;
    const stats = { recordCount: spans.length, maxTimestampMs };
    return {
      ...entry,
      payload: await this.#rebuildBatch(entry.payload, header, concatSpans(records, spans), stats),
    };
  }

  /**
   * Rebuilds a batch from its retained records. If the original batch was compressed, uses compression again unless
   * it does not reduce the size.
   */
  async #rebuildBatch(
    batch: Uint8Array,
    { compression }: BatchHeader,
    records: Uint8Array,
    stats: { readonly recordCount: number; readonly maxTimestampMs: number },
  ): Promise<Uint8Array> {
    const packed = compression === 0 ? undefined : await this.#tools.compress?.(records);
    return packed !== undefined && packed.records.length < records.length
      ? withRecords(batch, packed.records, { ...stats, compression: packed.compression })
      : withRecords(batch, records, { ...stats, compression: 0 });
  }

  /**
   * Calls `visit` for each record of a batch and returns the uncompressed records. If the batch cannot be decoded,
   * returns undefined without calling `visit`. Invalid batches can exist because the first release did not validate
   * compressed batches.
   */
  async #visitRecords(
    { payload }: Entry,
    visit: (record: CleanerRecord) => void,
  ): Promise<Uint8Array | undefined> {
    const header = readBatchHeader(payload);
    try {
      const body = payload.subarray(BATCH_HEADER_BYTES);
      const records =
        header.compression === 0
          ? body
          : await this.#tools.decompress(body, header.compression, { priority: 'maintenance' });
      if (records === undefined) return undefined;
      if (header.compression !== 0) await this.#each(records, header, () => undefined);
      await this.#each(records, header, visit);
      return records;
    } catch (error) {
      if (error instanceof MalformedBytesError || isUnreadableBatch(error)) return undefined;
      throw error;
    }
  }

  async #each(
    records: Uint8Array,
    header: BatchHeader,
    visit: (record: CleanerRecord) => void,
  ): Promise<void> {
    for (const record of recordsOf(records, header)) {
      visit(record);
      if (this.#tools.shouldRest()) await this.#tools.rest();
    }
  }
}

function* recordsOf(records: Uint8Array, header: BatchHeader): Generator<CleanerRecord, void, undefined> {
  const { baseOffset, recordCount, baseTimestampMs, lastOffsetDelta } = header;
  const isDense = recordCount === lastOffsetDelta + 1;
  const appendedAtMs = hasLogAppendTime(header) ? header.maxTimestampMs : undefined;
  const walk = new RecordWalk(records, 0);
  let start = 0;
  for (let nth = 0; nth < recordCount; nth++) {
    walk.next();
    const end = records.length - walk.remainingBytes;
    const { keyStart, keySize, valueSize } = walk;
    yield {
      key: keySize === NULL_SIZE ? undefined : records.subarray(keyStart, keyStart + keySize),
      isTombstone: valueSize === NULL_SIZE,
      offset: baseOffset + (isDense ? nth : walk.offsetDelta),
      timestampMs: appendedAtMs ?? baseTimestampMs + walk.timestampDeltaMs,
      span: { start, end },
    };
    start = end;
  }
}
