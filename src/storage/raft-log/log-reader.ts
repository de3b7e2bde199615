/** Reads a range of a Raft group's log, first from segments and then from the journal tail. */
import { ColdEntries, type SegmentAccess } from './cold-entries.js';
import type { EntrySlot } from './entry-slot.js';
import { EntryAccumulator } from './entry-accumulator.js';
import type { GroupLogContext } from './group-log-context.js';
import type { SegmentRead, RecordTarget, StoredLog, EntryRange } from '../segments/stored-log.js';
import { invariant } from '../../base/invariant.js';
import {
  asLogIndex,
  type Entry,
  ENTRY_KIND,
  type RaftGroupId,
  type LogIndex,
  type Term,
} from '../../raft/types.js';
import { CorruptSegmentError } from '../format/corrupt-segment-error.js';

/** Maximum number of repairs during one read. Each repair covers a range of entries or a segment's index. */
const REPAIRS_MAX = 5;

/**
 * Minimum number of bytes that must remain under the byte limit to justify another disk read. Does not apply while
 * the result is empty.
 */
const MORE_BYTES_MIN = 65_536;

/**
 * Maximum number of entries that one read returns from a compacted log, including placeholders for removed entries.
 */
const CLEANED_ENTRIES_MAX = 8_192;

const EMPTY_PAYLOAD = new Uint8Array(0);

/** An asynchronous read in progress. `truncatedAt` is the lowest truncation index since the read started. */
interface Reader {
  truncatedAt: number;
}

/** The part of `GroupLog` that `LogReader` uses. */
interface ReadableLog {
  readonly group: RaftGroupId;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly stored: StoredLog | undefined;
  readonly storedLastIndex: LogIndex;
  slotsWithin(from: LogIndex, to: LogIndex, bytesMax: number): EntrySlot[];
  termAt(index: LogIndex): Term;
}

/** Implements the read methods of `GroupLog`. See `GroupLog` for their documentation. */
export class LogReader {
  readonly #log: ReadableLog;
  readonly #access: SegmentAccess | undefined;
  readonly #cold: ColdEntries;
  readonly #repairSegment: GroupLogContext['repairSegment'];
  readonly #readers = new Set<Reader>();

  constructor(log: ReadableLog, { segments, onReadFailed, repairSegment }: GroupLogContext) {
    this.#log = log;
    this.#access = segments;
    this.#cold = new ColdEntries(log.group, onReadFailed);
    this.#repairSegment = repairSegment;
  }

  entries(from: LogIndex, to: LogIndex, bytesMax: number): Entry[] {
    const found = new EntryAccumulator(from, bytesMax);
    this.#checkRange(from, to);
    const last = this.#lastOf(from, to);
    while (found.next < last && found.hasCapacity) {
      if (found.next > this.#log.storedLastIndex) {
        const slots = this.#log.slotsWithin(found.next, last, found.bytesLeft);
        found.add(rangeOf(this.#cold.slotsSync(slots, found.next), found.next));
        break;
      }
      const { access, stored, end } = this.#storedPart(last);
      const reading = stored.entries(found.next, end, found.bytesLeft, access.indexCache);
      try {
        found.add(this.#cold.segmentsSync(access, reading));
      } catch (error) {
        if (error instanceof CorruptSegmentError)
          this.#repairSegment(this.#log.group, error).catch(() => undefined);
        throw error;
      }
    }
    return this.#fillGaps(from, found);
  }

  async readEntries(
    from: LogIndex,
    to: LogIndex,
    bytesMax: number,
    repairsEntries: boolean,
  ): Promise<Entry[]> {
    return this.#fillGaps(from, await this.readRange(from, this.#lastOf(from, to), bytesMax, repairsEntries));
  }

  /**
   * Returns the exclusive end of a read of [from, to). The range is capped in a compacted log to limit the number
   * of placeholder entries.
   */
  #lastOf(from: LogIndex, to: LogIndex): LogIndex {
    const { stored, storedLastIndex } = this.#log;
    if (from > storedLastIndex || stored?.isCleaned !== true) return to;
    return asLogIndex(Math.min(to, from + CLEANED_ENTRIES_MAX));
  }

  /**
   * Fills the gaps left by log compaction, so that followers receive a contiguous log. Each removed entry is
   * replaced by a no-op entry with the same term.
   */
  #fillGaps(from: LogIndex, { entries, next }: EntryRange): Entry[] {
    if (entries.length === next - from) return [...entries];
    const filled: Entry[] = [];
    let nth = 0;
    for (let index = from; index < next; index = asLogIndex(index + 1)) {
      const entry = entries[nth];
      if (entry?.index === index) {
        filled.push(entry);
        nth += 1;
        continue;
      }
      // A snapshot discarded the entry during the read.
      if (index < this.#log.firstIndex) break;
      filled.push({ index, term: this.#log.termAt(index), kind: ENTRY_KIND.NOOP, payload: EMPTY_PAYLOAD });
    }
    return filled;
  }

  async readRange(
    from: LogIndex,
    to: LogIndex,
    bytesMax: number,
    repairsEntries: boolean,
  ): Promise<EntryRange> {
    this.#checkRange(from, to);
    const reader: Reader = { truncatedAt: Infinity };
    this.#readers.add(reader);
    try {
      const { entries, next } = await this.#read(
        reader,
        to,
        new EntryAccumulator(from, bytesMax),
        repairsEntries,
      );
      if (next <= reader.truncatedAt) return { entries, next };
      const left = entries.filter(({ index }) => index < reader.truncatedAt);
      return { entries: left, next: asLogIndex(Math.max(from, reader.truncatedAt)) };
    } finally {
      this.#readers.delete(reader);
    }
  }

  async locate(index: LogIndex, target: RecordTarget): Promise<LogIndex> {
    if (index > this.#log.storedLastIndex || index < this.#log.firstIndex) return index;
    const { access, stored } = this.#storedPart(index);
    const found = await this.#segments(access, () => stored.locate(index, target, access.indexCache));
    return found ?? index;
  }

  /** Notifies reads in progress that the entries at and after `index` were truncated and must not be returned. */
  truncatedFrom(index: LogIndex): void {
    for (const reader of this.#readers) reader.truncatedAt = Math.min(reader.truncatedAt, index);
  }

  /** Runs a segment read. If the segment is corrupt, repairs the segment and retries the read. */
  async #segments<T>(
    access: SegmentAccess,
    reading: () => SegmentRead<T>,
    repairsEntries = true,
  ): Promise<T | undefined> {
    for (let repairs = 0; ; repairs++) {
      try {
        return await this.#cold.segments(access, reading());
      } catch (error) {
        if (!(error instanceof CorruptSegmentError) || repairs === REPAIRS_MAX) throw error;
        if (error.place !== undefined && !repairsEntries) throw error;
        await this.#repairSegment(this.#log.group, error);
      }
    }
  }

  async #read(
    reader: Reader,
    to: LogIndex,
    found: EntryAccumulator,
    repairsEntries: boolean,
  ): Promise<EntryRange> {
    const log = this.#log;
    const isThere = (): boolean => found.next < reader.truncatedAt && found.next >= log.firstIndex;
    const isWorthIt = (): boolean => found.entries.length === 0 || found.bytesLeft >= MORE_BYTES_MIN;
    while (found.next < to && found.hasCapacity && isThere() && isWorthIt()) {
      if (found.next > log.storedLastIndex) {
        const slots = log.slotsWithin(found.next, to, found.bytesLeft);
        found.add(rangeOf(await this.#cold.slots(slots, found.next), found.next));
        break;
      }
      const { access, stored, end } = this.#storedPart(to);
      const reading = () => stored.entries(found.next, end, found.bytesLeft, access.indexCache);
      const read = await this.#segments(access, reading, repairsEntries);
      // The result is undefined if the segment was deleted or replaced during the read.
      if (read !== undefined) found.add(read);
    }
    return found;
  }

  #checkRange(from: LogIndex, to: LogIndex): void {
    const { group, firstIndex, lastIndex } = this.#log;
    const isInside = from >= firstIndex && from <= to && to <= lastIndex + 1;
    invariant(isInside, 'cannot read log entries: the index range is out of bounds', {
      group,
      from,
      to,
      last: lastIndex,
    });
  }

  /**
   * Returns what a segment read needs: the `StoredLog`, the `SegmentAccess` and the exclusive end index. The end
   * index is at most `to`.
   */
  #storedPart(to: LogIndex): {
    readonly access: SegmentAccess;
    readonly stored: StoredLog;
    readonly end: LogIndex;
  } {
    const { stored, storedLastIndex } = this.#log;
    invariant(
      stored !== undefined && this.#access !== undefined,
      'cannot read log entries from disk: no segment storage is available',
    );
    return { access: this.#access, stored, end: asLogIndex(Math.min(to, storedLastIndex + 1)) };
  }
}

/** Wraps contiguous entries in an `EntryRange`. */
function rangeOf(entries: readonly Entry[], from: LogIndex): EntryRange {
  return { entries, next: asLogIndex(from + entries.length) };
}
