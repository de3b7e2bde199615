/**
 * Cleans the segments of one partition once: of the records with the same key the last one stays, at its offset.
 *
 * As Kafka's cleaner it reads what is new first, and notes the last offset of each key there. Then it writes all segments anew,
 * the oldest first, without the records that have a later one. It works in small pieces and rests after each.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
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
import { joined, type RecordSpan, withRecords } from '../../records/remaining-records.js';
import type { Segment } from '../../storage/format/segment.js';
import type { SegmentRewrite } from '../../storage/raft-log/segment-rewrite.js';
import type { Stretch } from '../../storage/segments/stored-log.js';
import type { Compress, Decompress } from '../base/broker-options.js';
import { type CleaningPlan, isRetained, joinedSegments } from './cleaning-plan.js';
import { KeyOffsets } from './key-offsets.js';
import type { RaftGroup } from '../multiraft/raft-group.js';

/** Keys that one pass of the log cleaner tells apart, in 24 MiB. No less than a batch may have records. */
const CLEANED_KEYS_MAX = 786_432;
/** Bytes that it reads at a time, and records that it looks at in one turn of the event loop. */
const CLEANING_PIECE_BYTES = 65_536;
/** Bytes that it reads at a time, and records that it looks at in one turn of the event loop. */
const CLEANING_TURN_RECORDS = 512;

export interface CleaningTools {
  readonly decompress: Decompress;
  readonly compress: Compress | undefined;
  readonly wallMs: () => number;
  /** Lets others have their turn; rejects when the broker stops. */
  readonly rest: () => Promise<void>;
  /** Resolves once this many more bytes may be written; rejects when the broker stops. */
  readonly room: (bytes: number) => Promise<void>;
}

/** A replica of a partition, as far as it matters here. */
export interface Cleanable {
  readonly log: PartitionLog;
  readonly group: Pick<RaftGroup, 'log' | 'isDropped'>;
}

/** What stays of some entries. */
interface Left {
  bytes: number;
  maxTimestampMs: number;
}

/** A record in a batch. */
interface Seen {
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
  readonly #keys: KeyOffsets;
  /** Tombstones up to here are needed by no replica. */
  readonly #deletedTo: LogIndex;

  /** @param keysMax No less than a batch may have records. */
  constructor(
    host: Cleanable,
    config: TopicConfig,
    deletedTo: LogIndex,
    tools: CleaningTools,
    keysMax: number = CLEANED_KEYS_MAX,
  ) {
    this.#host = host;
    this.#config = config;
    this.#deletedTo = deletedTo;
    this.#tools = tools;
    const { highWatermark, firstOffset } = host.log;
    this.#keys = new KeyOffsets(Math.min(keysMax, highWatermark - firstOffset + 1));
  }

  /** Ends early when the log changes under it, or when it knows as many keys as it may: the next pass goes on. */
  async run(plan: CleaningPlan): Promise<void> {
    const last = plan.segments.at(-1)?.last ?? plan.cleanedTo;
    const upTo = await this.#readKeys(plan.cleanedTo, last);
    if (upTo <= plan.cleanedTo) return;
    const nowMs = this.#tools.wallMs();
    for (const old of joinedSegments(plan, upTo, this.#config, nowMs)) {
      if (!(await this.#clean(old, upTo, nowMs))) return;
    }
  }

  /** Notes the last offset of each key behind an entry. Returns up to which one it knows them. */
  async #readKeys(behind: LogIndex, last: LogIndex): Promise<LogIndex> {
    let upTo = behind;
    for await (const { entries, next } of this.#pieces(asLogIndex(behind + 1), last)) {
      for (const entry of entries) {
        if (entry.kind !== ENTRY_KIND.RECORD_BATCH) continue;
        const { recordCount } = readBatchHeader(entry.payload);
        if (!this.#keys.hasRoomFor(recordCount)) return asLogIndex(entry.index - 1);
        await this.#look(entry, ({ key, offset }) => {
          if (key !== undefined) this.#keys.put(key, offset);
        });
      }
      upTo = asLogIndex(next - 1);
    }
    return upTo;
  }

  /** Writes segments anew, as one. False when they are gone, or were cut, meanwhile. */
  async #clean(old: readonly Segment[], upTo: LogIndex, nowMs: number): Promise<boolean> {
    const [first, last] = [old[0], old.at(-1)];
    if (first === undefined || last === undefined) return true;
    await this.#tools.room(old.reduce((sum, { bytes }) => sum + bytes, 0));
    if (!this.#isWhole(last.last) || old.some(({ isRemoved }) => isRemoved)) return false;
    const { log } = this.#host.group;
    const rewrite = log.rewrite(old);
    let isDone = false;
    try {
      const dropsTombstones = old.every((segment) => !isRetained(segment, this.#config, nowMs));
      const left = await this.#copy(rewrite, first.first, last.last, dropsTombstones);
      const wasCleaned = old.every(({ cleaned, last: end }) => (cleaned?.upTo ?? 0) >= end);
      const sinceMs = wasCleaned ? Math.max(...old.map(({ cleaned }) => cleaned?.sinceMs ?? nowMs)) : nowMs;
      isDone = left !== undefined && (await rewrite.finish({ upTo, sinceMs }));
      if (isDone && left !== undefined) this.#host.log.cleaned(first.first, last.last, left);
    } finally {
      if (!isDone) await rewrite.abandon();
    }
    return isDone;
  }

  /** Copies what stays. Undefined when the log changed meanwhile. */
  async #copy(
    rewrite: SegmentRewrite,
    first: LogIndex,
    last: LogIndex,
    dropsTombstones: boolean,
  ): Promise<Left | undefined> {
    const left: Left = { bytes: 0, maxTimestampMs: -1 };
    let copiedTo = 0;
    for await (const { entries, next } of this.#pieces(first, last)) {
      for (const entry of entries) {
        const rest = await this.#restOf(entry, dropsTombstones && entry.index <= this.#deletedTo);
        if (rest === undefined) continue;
        await rewrite.add(rest);
        if (rest.kind !== ENTRY_KIND.RECORD_BATCH) continue;
        left.bytes += rest.payload.length;
        left.maxTimestampMs = Math.max(left.maxTimestampMs, readBatchHeader(rest.payload).maxTimestampMs);
      }
      copiedTo = next - 1;
    }
    return copiedTo === last ? left : undefined;
  }

  /** Whether the log still has what was committed up to this entry. */
  #isWhole(last: LogIndex): boolean {
    const { group } = this.#host;
    return !group.isDropped && group.log.lastIndex >= last && group.log.firstIndex <= last;
  }

  /** The entries that there are from `first` to `last`, or until the log changes, a few at a time, with a rest after each. */
  async *#pieces(first: LogIndex, last: LogIndex): AsyncGenerator<Stretch, void, undefined> {
    const { log } = this.#host.group;
    let next = first;
    while (next <= last && this.#isWhole(last)) {
      const from = asLogIndex(Math.max(next, log.firstIndex));
      const read = await log.readStretch(from, asLogIndex(last + 1), CLEANING_PIECE_BYTES);
      if (read.next === from) return;
      yield read;
      ({ next } = read);
      await this.#tools.rest();
    }
  }

  /** What stays of an entry; undefined for nothing. */
  async #restOf(entry: Entry, dropsTombstones: boolean): Promise<Entry | undefined> {
    if (entry.kind !== ENTRY_KIND.RECORD_BATCH) return isNeeded(this.#host.log, entry) ? entry : undefined;
    const header = readBatchHeader(entry.payload);
    const spans: RecordSpan[] = [];
    let maxTimestampMs = -1;
    const records = await this.#look(entry, ({ key, offset, isTombstone, timestampMs, span }) => {
      const isGone =
        key !== undefined && ((isTombstone && dropsTombstones) || this.#keys.isLater(key, offset));
      if (isGone) return;
      spans.push(span);
      maxTimestampMs = Math.max(maxTimestampMs, timestampMs);
    });
    if (records === undefined) return entry;
    if (spans.length === 0 && !isNeededEmpty(this.#host.log, header)) return undefined;
    if (spans.length === header.recordCount) return entry;
    const facts = { recordCount: spans.length, maxTimestampMs };
    return { ...entry, payload: await this.#packed(entry.payload, header, joined(records, spans), facts) };
  }

  /** The rest of a batch that was compressed is compressed again, where that makes it smaller. */
  async #packed(
    batch: Uint8Array,
    { compression }: BatchHeader,
    records: Uint8Array,
    facts: { readonly recordCount: number; readonly maxTimestampMs: number },
  ): Promise<Uint8Array> {
    const packed = compression === 0 ? undefined : await this.#tools.compress?.(records);
    return packed !== undefined && packed.records.length < records.length
      ? withRecords(batch, packed.records, { ...facts, compression: packed.compression })
      : withRecords(batch, records, { ...facts, compression: 0 });
  }

  /**
   * Tells of each record of a batch, some at a time. Returns the records as they stand uncompressed; undefined for a batch that
   * cannot be read, of which it tells nothing: the first release took any bytes that said they were compressed.
   */
  async #look({ payload }: Entry, see: (record: Seen) => void): Promise<Uint8Array | undefined> {
    const header = readBatchHeader(payload);
    try {
      const body = payload.subarray(BATCH_HEADER_BYTES);
      const records =
        header.compression === 0 ? body : await this.#tools.decompress(body, header.compression);
      if (records === undefined) return undefined;
      if (header.compression !== 0) await this.#each(records, header, () => undefined);
      await this.#each(records, header, see);
      return records;
    } catch (error) {
      if (error instanceof MalformedBytesError || error instanceof BellwetherError) return undefined;
      throw error;
    }
  }

  async #each(records: Uint8Array, header: BatchHeader, see: (record: Seen) => void): Promise<void> {
    let nth = 0;
    for (const record of recordsOf(records, header)) {
      see(record);
      nth += 1;
      if (nth % CLEANING_TURN_RECORDS === 0) await this.#tools.rest();
    }
  }
}

function* recordsOf(records: Uint8Array, header: BatchHeader): Generator<Seen, void, undefined> {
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
