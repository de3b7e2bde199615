/** Puts together what is read of one group's log: from segments first, from the tail then. */
import { ColdEntries, type SegmentAccess } from './cold-entries.js';
import type { EntrySlot } from './entry-slot.js';
import { FoundEntries } from './found-entries.js';
import type { GroupLogContext } from './group-log-context.js';
import type { Reading, RecordTarget, StoredLog, Stretch } from '../segments/stored-log.js';
import { invariant } from '../../base/invariant.js';
import {
  asLogIndex,
  type Entry,
  ENTRY_KIND,
  type GroupId,
  type LogIndex,
  type Term,
} from '../../raft/types.js';
import { DamagedSegmentError } from '../format/damaged-segment-error.js';

/** How often one read has damage mended: each time a stretch of what it reads, or the samples. */
const MENDS_MAX = 5;

/** With room for less than this a read that has found something does not go to the disk again. */
const MORE_BYTES_MIN = 65_536;

/** Entries that one read returns at most of a log that was cleaned: those that are gone take a place each. */
const CLEANED_ENTRIES_MAX = 8_192;

const NOTHING = new Uint8Array(0);

/** An asynchronous read that is under way, and from where on the log was cut meanwhile. */
interface Reader {
  cutAt: number;
}

/** What a `GroupLog` shows to its reader. */
interface ReadableLog {
  readonly group: GroupId;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly stored: StoredLog | undefined;
  readonly storedLastIndex: LogIndex;
  slotsWithin(from: LogIndex, to: LogIndex, bytesMax: number): EntrySlot[];
  termAt(index: LogIndex): Term;
}

/** The methods are those of `GroupLog` of the same name. */
export class LogReader {
  readonly #log: ReadableLog;
  readonly #access: SegmentAccess | undefined;
  readonly #cold: ColdEntries;
  readonly #mend: GroupLogContext['mend'];
  readonly #readers = new Set<Reader>();

  constructor(log: ReadableLog, { segments, onReadFailed, mend }: GroupLogContext) {
    this.#log = log;
    this.#access = segments;
    this.#cold = new ColdEntries(log.group, onReadFailed);
    this.#mend = mend;
  }

  entries(from: LogIndex, to: LogIndex, bytesMax: number): Entry[] {
    const found = new FoundEntries(from, bytesMax);
    this.#checkRange(from, to);
    const last = this.#lastOf(from, to);
    while (found.next < last && found.hasRoom) {
      if (found.next > this.#log.storedLastIndex) {
        const slots = this.#log.slotsWithin(found.next, last, found.bytesLeft);
        found.add(stretchOf(this.#cold.slotsSync(slots, found.next), found.next));
        break;
      }
      const { access, stored, end } = this.#storedPart(last);
      const reading = stored.entries(found.next, end, found.bytesLeft, access.samples);
      try {
        found.add(this.#cold.segmentsSync(access, reading));
      } catch (error) {
        if (error instanceof DamagedSegmentError) this.#mend(this.#log.group, error).catch(() => undefined);
        throw error;
      }
    }
    return this.#filled(from, found);
  }

  async readEntries(from: LogIndex, to: LogIndex, bytesMax: number, mendsEntries: boolean): Promise<Entry[]> {
    return this.#filled(from, await this.readStretch(from, this.#lastOf(from, to), bytesMax, mendsEntries));
  }

  /** Where a read of all entries in [from, to) has to end, so that it is not made of what is gone. */
  #lastOf(from: LogIndex, to: LogIndex): LogIndex {
    const { stored, storedLastIndex } = this.#log;
    if (from > storedLastIndex || stored?.isCleaned !== true) return to;
    return asLogIndex(Math.min(to, from + CLEANED_ENTRIES_MAX));
  }

  /** Each entry that was cleaned away becomes a no-op of its term: so a log has no gaps for those who follow it. */
  #filled(from: LogIndex, { entries, next }: Stretch): Entry[] {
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
      // Shed meanwhile.
      if (index < this.#log.firstIndex) break;
      filled.push({ index, term: this.#log.termAt(index), kind: ENTRY_KIND.NOOP, payload: NOTHING });
    }
    return filled;
  }

  async readStretch(from: LogIndex, to: LogIndex, bytesMax: number, mendsEntries: boolean): Promise<Stretch> {
    this.#checkRange(from, to);
    const reader: Reader = { cutAt: Infinity };
    this.#readers.add(reader);
    try {
      const { entries, next } = await this.#read(reader, to, new FoundEntries(from, bytesMax), mendsEntries);
      if (next <= reader.cutAt) return { entries, next };
      const left = entries.filter(({ index }) => index < reader.cutAt);
      return { entries: left, next: asLogIndex(Math.max(from, reader.cutAt)) };
    } finally {
      this.#readers.delete(reader);
    }
  }

  async locate(index: LogIndex, target: RecordTarget): Promise<LogIndex> {
    if (index > this.#log.storedLastIndex || index < this.#log.firstIndex) return index;
    const { access, stored } = this.#storedPart(index);
    const found = await this.#segments(access, () => stored.locate(index, target, access.samples));
    return found ?? index;
  }

  /** Entries at `index` and behind are gone from the log: whoever is reading them must not return them. */
  cutFrom(index: LogIndex): void {
    for (const reader of this.#readers) reader.cutAt = Math.min(reader.cutAt, index);
  }

  /** What a reading of segments comes to, once what is damaged there has been mended. */
  async #segments<T>(
    access: SegmentAccess,
    reading: () => Reading<T>,
    mendsEntries = true,
  ): Promise<T | undefined> {
    for (let mends = 0; ; mends++) {
      try {
        return await this.#cold.segments(access, reading());
      } catch (error) {
        if (!(error instanceof DamagedSegmentError) || mends === MENDS_MAX) throw error;
        if (error.place !== undefined && !mendsEntries) throw error;
        await this.#mend(this.#log.group, error);
      }
    }
  }

  async #read(reader: Reader, to: LogIndex, found: FoundEntries, mendsEntries: boolean): Promise<Stretch> {
    const log = this.#log;
    const isThere = (): boolean => found.next < reader.cutAt && found.next >= log.firstIndex;
    const isWorthIt = (): boolean => found.entries.length === 0 || found.bytesLeft >= MORE_BYTES_MIN;
    while (found.next < to && found.hasRoom && isThere() && isWorthIt()) {
      if (found.next > log.storedLastIndex) {
        const slots = log.slotsWithin(found.next, to, found.bytesLeft);
        found.add(stretchOf(await this.#cold.slots(slots, found.next), found.next));
        break;
      }
      const { access, stored, end } = this.#storedPart(to);
      const reading = () => stored.entries(found.next, end, found.bytesLeft, access.samples);
      const read = await this.#segments(access, reading, mendsEntries);
      // Its segment went while it was read: with the entries, or as another one took its place.
      if (read !== undefined) found.add(read);
    }
    return found;
  }

  #checkRange(from: LogIndex, to: LogIndex): void {
    const { group, firstIndex, lastIndex } = this.#log;
    const isInside = from >= firstIndex && from <= to && to <= lastIndex + 1;
    invariant(isInside, 'reading inside the log', { group, from, to, last: lastIndex });
  }

  /** How to read entries before `to` that are in segments. */
  #storedPart(to: LogIndex): {
    readonly access: SegmentAccess;
    readonly stored: StoredLog;
    readonly end: LogIndex;
  } {
    const { stored, storedLastIndex } = this.#log;
    invariant(stored !== undefined && this.#access !== undefined, 'what is in segments can be read');
    return { access: this.#access, stored, end: asLogIndex(Math.min(to, storedLastIndex + 1)) };
  }
}

/** Entries without a gap. */
function stretchOf(entries: readonly Entry[], from: LogIndex): Stretch {
  return { entries, next: asLogIndex(from + entries.length) };
}
