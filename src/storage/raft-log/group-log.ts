/**
 * The log of one Raft group. It tracks which entries exist and reads them from memory, the journal or segments.
 * Entries are readable before they are durable. `JournalListener.onDurable` reports when they become durable.
 *
 * The oldest entries are stored in segments and use no per-entry memory. The newer entries, called the journal
 * tail, each have an `EntrySlot`.
 */
import { EntrySlot } from './entry-slot.js';
import type { GroupLogContext } from './group-log-context.js';
import type { JournalFile } from '../format/journal-file.js';
import { LogReader } from './log-reader.js';
import { SegmentRepair } from './segment-repair.js';
import type { Segment } from '../format/segment.js';
import { SegmentRewrite } from './segment-rewrite.js';
import type { RecordTarget, StoredLog, EntryRange } from '../segments/stored-log.js';
import type { StoredGroup } from '../segments/stored-group.js';
import { invariant } from '../../base/invariant.js';
import type { Snapshot } from '../../raft/log.js';
import { decodeMembership, sameMembers } from '../../raft/membership.js';
import type { MembershipAt } from '../../raft/memberships.js';
import { type TermRun, Terms } from '../../raft/terms.js';
import {
  asLogIndex,
  asTerm,
  type Entry,
  ENTRY_KIND,
  type RaftGroupId,
  type LogIndex,
  type Term,
} from '../../raft/types.js';

/**
 * Number of bytes that an entry without a payload counts toward a read's byte limit. The value is not zero because
 * a replica of a compacted log can have long runs of empty entries.
 */
const EMPTY_ENTRY_BYTES = 128;

/**
 * A snapshot that is installed but not yet submitted to the journal. Also records whether the snapshot replaced the
 * whole log.
 */
interface Installed {
  readonly snapshot: Snapshot;
  readonly replacedLog: boolean;
}

/** The log of one Raft group. Instances are created by `Journal.createGroupLog` or during recovery. */
export class GroupLog {
  readonly group: RaftGroupId;
  readonly #context: GroupLogContext;
  readonly #reader: LogReader;
  #terms = new Terms(asLogIndex(0), asTerm(0));
  #stored: StoredLog | undefined;
  /** Log index of the last entry that is stored in segments, or `firstIndex - 1` if there is none. */
  #storedLast = asLogIndex(0);
  /** Slots of the journal tail. `#slots[i]` is the entry at log index `#storedLast + 1 + i`. */
  #slots: EntrySlot[] = [];
  #memberships: MembershipAt[] = [];
  #snapshot: Snapshot | undefined;
  /**
   * Entries and snapshots that are not yet submitted to the journal, in order. The queue can include entries that
   * have since been truncated from the log.
   */
  #unsubmitted: (EntrySlot | Installed)[] = [];

  constructor(group: RaftGroupId, context: GroupLogContext) {
    this.group = group;
    this.#context = context;
    this.#reader = new LogReader(this, context);
  }

  /** Creates a log from a Raft group's state in the checkpoint, during recovery. */
  static stored(found: StoredGroup, context: GroupLogContext): GroupLog {
    const log = new GroupLog(found.group, context);
    log.#snapshot = found.snapshot;
    log.#memberships = [...found.memberships];
    log.#terms.recover({ termRuns: found.terms.runs, termAt: () => asTerm(0) }, found.lastIndex);
    log.#stored = found.log;
    log.#storedLast = found.lastIndex;
    return log;
  }

  /** The snapshot at the start of the log, or undefined if the log starts at index 1. */
  get snapshot(): Snapshot | undefined {
    return this.#snapshot;
  }

  /** The memberships in the log's MEMBERSHIP entries, oldest first. */
  get memberships(): readonly MembershipAt[] {
    return this.#memberships;
  }

  /** Log index of the oldest entry, or of the next entry if the log is empty. */
  get firstIndex(): LogIndex {
    return asLogIndex((this.#snapshot?.index ?? 0) + 1);
  }

  /** Log index of the newest entry. If the log is empty, this is the snapshot index, or 0 without a snapshot. */
  get lastIndex(): LogIndex {
    return asLogIndex(this.#storedLast + this.#slots.length);
  }

  /**
   * The log's segments, or undefined if there are none. Segments can still contain entries that were discarded from
   * the log.
   */
  get stored(): StoredLog | undefined {
    return this.#stored;
  }

  /** Log index of the last entry that is stored in segments, or `firstIndex - 1` if there is none. */
  get storedLastIndex(): LogIndex {
    return this.#storedLast;
  }

  /** First log index of each segment, in ascending order. The first segment can start before `firstIndex`. */
  get segmentStarts(): readonly LogIndex[] {
    return this.#stored?.segments.map(({ first }) => first) ?? [];
  }

  /** The terms of all entries, run-length encoded as in `Terms.runs`. */
  get termRuns(): readonly TermRun[] {
    return this.#terms.runs;
  }

  /**
   * Returns the term at `index`, which must be in [firstIndex - 1, lastIndex]. For `firstIndex - 1`, returns the
   * snapshot's term, or 0 if there is no snapshot.
   */
  termAt(index: LogIndex): Term {
    const term = index > this.lastIndex ? undefined : this.#terms.at(index);
    invariant(term !== undefined, 'cannot look up the term: the log index is out of range', {
      index,
      first: this.firstIndex,
      last: this.lastIndex,
    });
    return term;
  }

  /**
   * Appends contiguous entries. Any existing entries at or after `entries[0].index` are truncated first.
   *
   * The entries are readable immediately. The caller must then pass the same entries to `Journal.submit`, in the
   * same order.
   */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    this.#truncateFrom(first.index);
    for (const entry of entries) {
      const slot = EntrySlot.held(entry);
      this.#push(entry.index, slot, entry.payload);
      this.#unsubmitted.push(slot);
    }
  }

  /**
   * Installs `snapshot` as the start of the log. If the log has an entry with the snapshot's index and term, the
   * entries up to that index are discarded and later entries are retained. Otherwise the log conflicts with the
   * snapshot and is discarded entirely (B19).
   *
   * The caller must then pass the same snapshot to `Journal.submit`, in the same order relative to appended
   * entries.
   */
  install(snapshot: Snapshot): void {
    this.#unsubmitted.push({ snapshot, replacedLog: this.#applySnapshot(snapshot) });
  }

  /** Returns the reason why `snapshot` cannot be installed, or undefined if it can. */
  snapshotConflict({ index, term, membership }: Snapshot): string | undefined {
    const present = this.firstIndex - 1;
    if (index === 0 || term === 0)
      return `the snapshot has index ${index} and term ${term}, but both must be positive`;
    if (index < present) return `the snapshot index decreases from ${present} to ${index}`;
    if (!this.#holds(index, term)) {
      return index === present
        ? `the snapshot at index ${index} has a different term than the existing snapshot`
        : undefined;
    }
    const active = this.#memberships.findLast((logged) => logged.index <= index)?.membership;
    const known = active ?? this.#snapshot?.membership;
    if (known === undefined || sameMembers(known, membership)) return undefined;
    return `the snapshot at index ${index} has a different Raft membership than the log has at that index`;
  }

  /**
   * Returns the entries in [from, to). The range must be within the log. The result is limited to `bytesMax`
   * payload bytes, but contains at least one entry unless the range is empty. Entries removed by log compaction are
   * returned as no-ops. Uncached entries are read from disk synchronously.
   *
   * @throws CorruptSegmentError if a segment is corrupt. A repair starts in the background.
   * @throws STORAGE_FAILED or STORAGE_CORRUPT for other read errors. These errors also stop the journal.
   */
  entries(from: LogIndex, to: LogIndex, bytesMax: number): Entry[] {
    return this.#reader.entries(from, to, bytesMax);
  }

  /** Returns whether the entry can be read without disk I/O. An entry after the end of the log has not been written yet. */
  isInMemory(index: LogIndex): boolean {
    return index > this.lastIndex || this.#slots[index - this.#storedLast - 1]?.entry !== undefined;
  }

  /** Returns the same entries as `entries`, but stops at the first entry that is not in memory. */
  entriesInMemory(from: LogIndex, to: LogIndex, bytesMax: number): Entry[] {
    const entries: Entry[] = [];
    for (const { entry } of from > this.#storedLast ? this.slotsWithin(from, to, bytesMax) : []) {
      if (entry === undefined) break;
      entries.push(entry);
    }
    return entries;
  }

  /**
   * Asynchronous version of `entries`.
   *
   * If the log is truncated or replaced during the read, the result ends before the truncation point and may be
   * empty. A snapshot can also discard entries during the read. Discarded entries in the journal are still
   * returned, because committed entries never change. Discarded entries in segments may be omitted.
   *
   * @param repairsEntries Whether to repair corrupt entries from other replicas before returning. If false, or if
   * the repair fails, the read is rejected with the corruption error.
   */
  readEntries(from: LogIndex, to: LogIndex, bytesMax: number, repairsEntries = true): Promise<Entry[]> {
    return this.#reader.readEntries(from, to, bytesMax, repairsEntries);
  }

  /**
   * Reads entries like `readEntries`, but omits the no-op placeholders for entries removed by log compaction. Use
   * this method to read records.
   *
   * @returns The range that was read. Its `next` equals `from` if the entries were truncated, replaced or discarded
   * during the read.
   */
  readRange(from: LogIndex, to: LogIndex, bytesMax: number): Promise<EntryRange> {
    return this.#reader.readRange(from, to, bytesMax, true);
  }

  /** Starts writing a new segment that will replace the consecutive segments in `old`. */
  rewrite(old: readonly Segment[]): SegmentRewrite {
    const { segments } = this.#context;
    invariant(
      this.#stored !== undefined && segments !== undefined,
      'cannot rewrite segments: the log has no segment files',
    );
    return new SegmentRewrite(segments, this.#stored, old);
  }

  /** A `SegmentRepair` for the log's segments, or undefined if the log has no segments. */
  get repair(): SegmentRepair | undefined {
    const { segments } = this.#context;
    return this.#stored && segments && new SegmentRepair(segments, this.#stored);
  }

  /**
   * Returns the log index where a scan for a record should start. The index points to the batch that contains the
   * record, or to an entry shortly before that batch.
   *
   * @param index Log index of an entry at or before that batch. If the batch is in a segment, the entry must be in
   * the same segment.
   */
  locate(index: LogIndex, target: RecordTarget): Promise<LogIndex> {
    return this.#reader.locate(index, target);
  }

  /**
   * Removes the slots of `entries` from the unsubmitted queue and returns them. The entries must be at the head of
   * the queue. Called by the journal on submission.
   */
  takeUnsubmitted(entries: readonly Entry[]): EntrySlot[] {
    const taken = this.#unsubmitted.splice(0, entries.length);
    return entries.map((entry, i) => {
      const slot = taken[i];
      invariant(
        slot instanceof EntrySlot && slot.entry === entry,
        'entries must be submitted in the order they were appended',
        { group: this.group, index: entry.index },
      );
      return slot;
    });
  }

  /** Dequeues the snapshot being submitted and returns whether it replaced the whole log. Called by the journal. */
  takeUnsubmittedSnapshot(snapshot: Snapshot): boolean {
    const installed = this.#unsubmitted.shift();
    invariant(
      installed !== undefined && !(installed instanceof EntrySlot) && installed.snapshot === snapshot,
      'entries and snapshots must be submitted to the journal in log order',
      { group: this.group, index: snapshot.index },
    );
    return installed.replacedLog;
  }

  /**
   * Releases the slots of all entries in the journal files up to `sequence`. Later reads of those entries use the
   * segments in `stored`. Called by the journal.
   */
  moveToSegments(sequence: number, stored: StoredLog): void {
    const count = this.#slots.findIndex(({ file }) => file === undefined || file.sequence > sequence);
    const moved = this.#slots.slice(0, count < 0 ? this.#slots.length : count);
    if (moved.length === 0) return;
    this.#slots = this.#slots.slice(moved.length);
    this.#stored = stored;
    this.#storedLast = asLogIndex(this.#storedLast + moved.length);
    this.#release(moved);
  }

  /** Returns the count and total payload size of the entries that are stored only in the given journal file. */
  usageIn(file: JournalFile): { readonly entries: number; readonly bytes: number } {
    const slots = this.#slots.filter((slot) => slot.file === file);
    return { entries: slots.length, bytes: slots.reduce((sum, slot) => sum + slot.payloadBytes, 0) };
  }

  /**
   * Adds an entry found in the journal during recovery. Any existing entries at or after `index` are truncated
   * first.
   */
  restore(index: LogIndex, slot: EntrySlot, payload: Uint8Array): void {
    this.#truncateFrom(index);
    this.#push(index, slot, payload);
  }

  /** Installs a snapshot found in the journal during recovery. Returns whether it replaced the whole log. */
  restoreSnapshot(snapshot: Snapshot): boolean {
    return this.#applySnapshot(snapshot);
  }

  /** Clears the log when its Raft group is dropped. Called by the journal. */
  drop(): void {
    this.#truncateFrom(this.firstIndex);
    this.#snapshot = undefined;
    this.#terms = new Terms(asLogIndex(0), asTerm(0));
    this.#storedLast = asLogIndex(0);
    this.#unsubmitted = [];
  }

  /** Makes `snapshot` the start of the log. Returns whether the whole log was replaced. */
  #applySnapshot(snapshot: Snapshot): boolean {
    const conflict = this.snapshotConflict(snapshot);
    invariant(conflict === undefined, 'cannot install the snapshot: it conflicts with the log', {
      group: this.group,
      objection: conflict,
    });
    const { index, term } = snapshot;
    const keepsRest = this.#holds(index, term);
    if (keepsRest) {
      this.#release(this.#slots.splice(0, Math.max(0, index - this.#storedLast)));
      this.#memberships = this.#memberships.filter((logged) => logged.index > index);
      this.#terms.compactTo(index, term);
      this.#storedLast = asLogIndex(Math.max(this.#storedLast, index));
    } else {
      this.#truncateFrom(this.firstIndex);
      this.#terms = new Terms(index, term);
      this.#storedLast = index;
    }
    this.#snapshot = snapshot;
    return !keepsRest;
  }

  /** Returns whether the entry or snapshot at `index` has the given term. */
  #holds(index: LogIndex, term: Term): boolean {
    return index >= this.firstIndex - 1 && index <= this.lastIndex && this.termAt(index) === term;
  }

  #push(index: LogIndex, slot: EntrySlot, payload: Uint8Array): void {
    const last = this.lastIndex;
    invariant(index === last + 1, 'log entries must be contiguous', { group: this.group, index, last });
    invariant(slot.term >= this.termAt(last), 'terms must not decrease within a log', {
      group: this.group,
      index,
    });
    if (slot.kind === ENTRY_KIND.MEMBERSHIP) {
      this.#memberships.push({ index, membership: decodeMembership(payload) });
    }
    this.#slots.push(slot);
    this.#terms.push(index, slot.term);
  }

  #truncateFrom(index: LogIndex): void {
    invariant(index >= this.firstIndex, 'cannot truncate the log: the index is below the first log index', {
      group: this.group,
      index,
    });
    const gone = this.#slots.splice(Math.max(0, index - this.#storedLast - 1));
    this.#release(gone);
    if (index <= this.#storedLast) this.#storedLast = asLogIndex(index - 1);
    if (index <= this.lastIndex + gone.length) this.#terms.truncateFrom(index);
    this.#reader.truncatedFrom(index);
    while ((this.#memberships.at(-1)?.index ?? -1) >= index) this.#memberships.pop();
  }

  #release(slots: readonly EntrySlot[]): void {
    for (const slot of slots) {
      slot.live = false;
      this.#context.cache.remove(slot);
    }
  }

  /**
   * Returns the slots in [from, to), with the same byte limit as `entries`. `from` must be greater than
   * `storedLastIndex`.
   */
  slotsWithin(from: LogIndex, to: LogIndex, bytesMax: number): EntrySlot[] {
    const start = from - this.#storedLast - 1;
    const stop = Math.min(to, this.lastIndex + 1) - this.#storedLast - 1;
    let end = start;
    let bytes = 0;
    for (; end < stop; end++) {
      bytes += this.#slots[end]?.payloadBytes || EMPTY_ENTRY_BYTES;
      if (end > start && bytes > bytesMax) break;
    }
    return this.#slots.slice(start, end);
  }
}
