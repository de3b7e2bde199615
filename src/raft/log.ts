/**
 * The Raft log of one replica: the term of each entry, the commit index and the durable index.
 *
 * All indexes are inclusive, with base <= commit <= last and durable <= last. `base` is the last entry covered by
 * the snapshot. `durable` can be lower than `commit` if a quorum of other replicas has the entries. Entries stay in
 * memory until `takeUnwritten` passes them to storage. After that, entries are read through the `EntrySource`.
 */

import { invariant } from '../base/invariant.js';
import { DurabilityTracker } from './durability-tracker.js';
import { decodeMembership, type Membership } from './membership.js';
import { type MembershipAt, Memberships } from './memberships.js';
import { type RecoveredTerms, Terms } from './terms.js';
import { asLogIndex, asTerm, type Entry, ENTRY_KIND, type LogIndex, type Term } from './types.js';

/** A snapshot, which replaces a prefix of the log. */
export interface Snapshot {
  /** Index of the last entry that the snapshot covers. `term` is the term of that entry. */
  readonly index: LogIndex;
  readonly term: Term;
  /** The membership that was active at `index`. */
  readonly membership: Membership;
  /** Serialized state machine data, opaque to Raft. */
  readonly data: Uint8Array;
}

/** Reads entries that have been passed to storage. */
export interface EntrySource {
  /**
   * Returns entries in [from, to), limited to `bytesMax` payload bytes. The first entry is returned even if it
   * exceeds the limit. If the entries are temporarily unreadable, returns an empty list and the leader retries
   * later.
   */
  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[];
}

/**
 * Observer that is notified of every log change synchronously and in order, before the change is durable. Observers
 * keep derived state, such as offsets and pending commands, consistent with the in-memory log.
 */
export interface LogObserver {
  appended(entry: Entry): void;
  /** Called when the entries at `index` and above are truncated. */
  truncatedFrom(index: LogIndex): void;
  /**
   * Called when a newer snapshot replaces the whole log. The observer must replace all state derived from the log.
   */
  restored(snapshot: Snapshot): void;
}

/** The log state recovered from disk on restart. */
export interface RecoveredLog extends RecoveredTerms {
  /** The latest snapshot, or undefined if the log was never compacted. */
  readonly snapshot: Snapshot | undefined;
  /** The membership entries in the log, in ascending index order. */
  readonly memberships: readonly MembershipAt[];
  readonly lastIndex: LogIndex;
}

/** Data that has not been passed to storage yet: new entries, optionally preceded by a new snapshot. */
export interface Unwritten {
  readonly snapshot: Snapshot | undefined;
  readonly entries: readonly Entry[];
}

const ZERO_TERM = asTerm(0);
const BEFORE_FIRST = asLogIndex(0);

export class RaftLog {
  readonly #source: EntrySource;
  readonly #observer: LogObserver | undefined;
  readonly #terms: Terms;
  #memberships: Memberships;
  #snapshot: Snapshot | undefined;
  /** Whether the snapshot has yet to be passed to storage. */
  #snapshotUnwritten = false;
  #unwritten: Entry[] = [];
  readonly #durable: DurabilityTracker;
  #last: LogIndex;
  #commit: LogIndex;

  /** @param initial The membership that applies before the first membership entry. */
  constructor(
    source: EntrySource,
    initial: Membership,
    recovered: RecoveredLog | undefined,
    commit: LogIndex,
    observer?: LogObserver,
  ) {
    this.#source = source;
    this.#observer = observer;
    const snapshot = recovered?.snapshot;
    const base = snapshot?.index ?? BEFORE_FIRST;
    this.#snapshot = snapshot;
    this.#terms = new Terms(base, snapshot?.term ?? ZERO_TERM);
    this.#memberships = new Memberships(
      { index: base, membership: snapshot?.membership ?? initial },
      recovered?.memberships ?? [],
    );
    this.#last = recovered?.lastIndex ?? BEFORE_FIRST;
    if (recovered !== undefined) this.#terms.recover(recovered, this.#last);
    this.#durable = new DurabilityTracker(this.#last);
    invariant(
      base <= this.#last && commit <= this.#last,
      'the snapshot index and the commit index must not exceed the last log index (I14)',
      {
        base,
        commit,
        last: this.#last,
      },
    );
    this.#commit = asLogIndex(Math.max(commit, base));
  }

  /** Index of the last entry covered by the snapshot, or 0 if there is no snapshot. */
  get baseIndex(): LogIndex {
    return this.#snapshot?.index ?? BEFORE_FIRST;
  }

  /** The latest snapshot, or undefined if the log was never compacted. */
  get snapshot(): Snapshot | undefined {
    return this.#snapshot;
  }

  /** The active membership: the latest membership that is known to be committed. */
  get membership(): Membership {
    return this.#memberships.active(this.#commit).membership;
  }

  /** Log index of the active membership, or 0 for the initial membership. */
  get membershipIndex(): LogIndex {
    return this.#memberships.active(this.#commit).index;
  }

  /** The latest membership in the log, whether or not it is committed. */
  get newestMembership(): MembershipAt {
    return this.#memberships.newest;
  }

  get lastIndex(): LogIndex {
    return this.#last;
  }

  get lastTerm(): Term {
    return this.termAt(this.#last) ?? ZERO_TERM;
  }

  /** Highest log index that is durable on this replica. */
  get durableIndex(): LogIndex {
    return this.#durable.index;
  }

  /** Highest log index that has been submitted to storage. */
  get submittedIndex(): LogIndex {
    return this.#durable.submittedIndex;
  }

  get commitIndex(): LogIndex {
    return this.#commit;
  }

  /**
   * Returns the term of the entry at `index`. Index 0 has term 0. Returns undefined if `index` is below the
   * snapshot index or above the last index.
   */
  termAt(index: LogIndex): Term | undefined {
    return index > this.#last ? undefined : this.#terms.at(index);
  }

  /** Returns whether a candidate's log is at least as up to date as this log (Raft section 5.4.1). */
  isUpToDate(lastIndex: LogIndex, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.#last);
  }

  /** Appends one entry at the end of the log. */
  append(entry: Entry): void {
    invariant(entry.index === this.#last + 1, 'log indexes must be contiguous', {
      index: entry.index,
      last: this.#last,
    });
    invariant(entry.term >= this.lastTerm, 'entry terms must not decrease');
    this.#terms.push(entry.index, entry.term);
    if (entry.kind === ENTRY_KIND.MEMBERSHIP) {
      this.#memberships.push(entry.index, decodeMembership(entry.payload));
    }
    this.#unwritten.push(entry);
    this.#last = entry.index;
    this.#observer?.appended(entry);
  }

  /**
   * Appends entries from the leader after the matching index `prev` (Raft section 5.3).
   *
   * Entries that are already in the log are skipped, so a delayed or duplicate request never truncates the log.
   * Only an entry with a conflicting term causes truncation. Committed entries are never truncated (I7).
   *
   * @returns The index of the last entry in `entries`, or `prev` if `entries` is empty.
   */
  appendAfter(prev: LogIndex, entries: readonly Entry[]): LogIndex {
    let skipped = 0;
    for (const entry of entries) {
      if (this.termAt(entry.index) !== entry.term) break;
      skipped += 1;
    }
    const fresh = entries.slice(skipped);
    const first = fresh[0];
    if (first !== undefined) {
      if (first.index <= this.#last) this.#truncateFrom(first.index);
      for (const entry of fresh) this.append(entry);
    }
    return asLogIndex(prev + entries.length);
  }

  /**
   * Returns entries starting at `from`, limited to `bytesMax` payload bytes. The first entry is returned even if it
   * exceeds the limit. Returns an empty list if the entries are temporarily unreadable.
   */
  entries(from: LogIndex, bytesMax: number): readonly Entry[] {
    invariant(
      from > this.baseIndex && from <= this.#last,
      'cannot read log entries: the start index is out of range',
      {
        from,
        base: this.baseIndex,
        last: this.#last,
      },
    );
    const firstUnwritten = this.#unwritten[0]?.index ?? this.#last + 1;
    if (from < firstUnwritten) return this.#source.entries(from, asLogIndex(firstUnwritten), bytesMax);
    const result: Entry[] = [];
    let bytes = 0;
    for (let i = from - firstUnwritten; i < this.#unwritten.length; i++) {
      const entry = this.#unwritten[i];
      if (entry === undefined) break;
      bytes += entry.payload.length;
      if (result.length > 0 && bytes > bytesMax) break;
      result.push(entry);
    }
    return result;
  }

  /**
   * Returns the highest index at or below `index` whose term is at most `term`. If another log has `term` at
   * `index`, the two logs cannot match beyond the returned index. This search limits log backtracking to one probe
   * per term (etcd/raft, `findConflictByTerm`).
   */
  findConflictByTerm(index: LogIndex, term: Term): LogIndex {
    return this.#terms.lastNotAbove(asLogIndex(Math.min(index, this.#last)), term);
  }

  /**
   * Advances the commit index to `index`. The commit index never decreases. Returns whether the commit index
   * changed.
   */
  commitTo(index: LogIndex): boolean {
    if (index <= this.#commit) return false;
    invariant(index <= this.#last, 'the commit index must not exceed the last index', {
      index,
      last: this.#last,
    });
    this.#commit = index;
    return true;
  }

  /**
   * Returns the snapshot and entries that have not been passed to storage, and marks them as submitted. `sequence`
   * identifies the storage write.
   */
  takeUnwritten(sequence: number): Unwritten {
    const entries = this.#unwritten;
    const snapshot = this.#snapshotUnwritten ? this.#snapshot : undefined;
    if (this.hasUnwritten) this.#durable.submitted(sequence, this.#last);
    this.#unwritten = [];
    this.#snapshotUnwritten = false;
    return { snapshot, entries };
  }

  get hasUnwritten(): boolean {
    return this.#unwritten.length > 0 || this.#snapshotUnwritten;
  }

  /**
   * Replaces the entries up to `index` with the state machine snapshot `data`. The entries must be committed and
   * durable.
   */
  compact(index: LogIndex, data: Uint8Array): void {
    const term = this.termAt(index);
    const known = index > this.baseIndex && index <= Math.min(this.#commit, this.durableIndex);
    invariant(
      known && term !== undefined,
      'only entries that are both committed and durable may be compacted (I14)',
      {
        index,
        base: this.baseIndex,
        commit: this.#commit,
        durable: this.durableIndex,
      },
    );
    this.#memberships.compactTo(index);
    const { membership } = this.#memberships.at(index);
    this.#setSnapshot({ index, term, membership, data });
  }

  /**
   * Replaces the whole log with a snapshot from the leader (Raft section 7). The committed prefix of the old log
   * still counts as durable, because the snapshot covers it.
   */
  restore(snapshot: Snapshot): void {
    invariant(
      snapshot.index > this.#commit,
      'the index of a restored snapshot must be greater than the commit index (I14)',
      {
        index: snapshot.index,
        commit: this.#commit,
      },
    );
    this.#durable.truncateTo(this.#commit);
    this.#unwritten = [];
    this.#terms.truncateFrom(BEFORE_FIRST);
    this.#memberships = new Memberships(snapshot, []);
    this.#setSnapshot(snapshot);
    this.#last = snapshot.index;
    this.#commit = snapshot.index;
    this.#observer?.restored(snapshot);
  }

  #setSnapshot(snapshot: Snapshot): void {
    this.#terms.compactTo(snapshot.index, snapshot.term);
    this.#snapshot = snapshot;
    this.#snapshotUnwritten = true;
  }

  /** Records that all writes up to `sequence` are durable. */
  persisted(sequence: number): void {
    this.#durable.persisted(sequence);
    invariant(this.durableIndex <= this.#last, 'the durable index must not exceed the last index');
  }

  #truncateFrom(index: LogIndex): void {
    invariant(index > this.#commit, 'a committed entry must not be truncated (I7)', {
      index,
      commit: this.#commit,
    });
    const last = asLogIndex(index - 1);
    this.#terms.truncateFrom(index);
    this.#memberships.truncateFrom(index);
    const firstUnwritten = this.#unwritten[0]?.index;
    if (firstUnwritten !== undefined) this.#unwritten.length = Math.max(0, index - firstUnwritten);
    this.#durable.truncateTo(last);
    this.#last = last;
    this.#observer?.truncatedFrom(index);
  }
}
