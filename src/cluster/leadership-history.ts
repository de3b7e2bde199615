/**
 * The recent leader changes of all Raft groups, in commit order.
 *
 * The history is part of the cluster metadata, so it survives broker failures and is identical on all brokers. A
 * change gets its sequence number when the metadata command is applied. Duplicate reports are ignored.
 */

import { invariant } from '../base/invariant.js';
import type { RaftGroupId } from '../raft/types.js';
import type { FirstWriteReport, LeadershipChange, LeadershipReport } from './leadership-change.js';

/** Maximum number of changes to retain per Raft group and in total. The oldest change is evicted first. */
export interface HistoryBounds {
  readonly perGroupMax: number;
  readonly changesMax: number;
}

export const HISTORY_BOUNDS: HistoryBounds = { perGroupMax: 8, changesMax: 10_000 };

/** Read-only view of the leadership history. */
export type LeadershipHistoryView = Pick<
  LeadershipHistory,
  'lastSequence' | 'trimmedSequence' | 'size' | 'at' | 'ofGroup' | 'newestFirst' | 'find'
>;

/** The serializable contents of a leadership history. */
export interface HistoryParts {
  readonly lastSequence: number;
  readonly trimmedSequence: number;
  /** For each Raft group, the highest term among the changes evicted from the history. */
  readonly floors: Iterable<readonly [RaftGroupId, number]>;
  /** The retained changes in ascending sequence order. */
  readonly changes: Iterable<LeadershipChange>;
}

export class LeadershipHistory {
  readonly #bounds: HistoryBounds;
  #lastSequence = 0;
  #trimmedSequence = 0;
  /** Changes keyed by sequence number. Insertion order is ascending. */
  readonly #changes = new Map<number, LeadershipChange>();
  /**
   * Lower bound of the retained sequence numbers. Cached because finding the first key of a Map requires scanning
   * past deleted entries.
   */
  #firstSequence = 0;
  /** Sequence numbers of each Raft group's changes, in ascending order. */
  readonly #ofGroup = new Map<RaftGroupId, number[]>();
  /**
   * For each Raft group, the highest term among the evicted changes. Reports up to this term are ignored, so that a
   * retried report cannot restore an evicted change.
   */
  readonly #floors = new Map<RaftGroupId, number>();

  constructor(bounds: HistoryBounds = HISTORY_BOUNDS) {
    this.#bounds = bounds;
  }

  static of({ lastSequence, trimmedSequence, floors, changes }: HistoryParts): LeadershipHistory {
    const history = new LeadershipHistory();
    for (const [group, term] of floors) history.#floors.set(group, term);
    for (const change of changes) history.#put(change);
    invariant(
      history.#lastSequence <= lastSequence,
      'a leader change has a sequence number beyond the end of the leadership history',
      { lastSequence },
    );
    history.#lastSequence = lastSequence;
    history.#trimmedSequence = trimmedSequence;
    return history;
  }

  get parts(): HistoryParts {
    return {
      lastSequence: this.#lastSequence,
      trimmedSequence: this.#trimmedSequence,
      floors: this.#floors,
      changes: this.#changes.values(),
    };
  }

  /** Sequence number of the newest change ever recorded, or 0 if there is none. */
  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** The highest sequence number evicted from the history. All later changes are retained, without gaps. */
  get trimmedSequence(): number {
    return this.#trimmedSequence;
  }

  get size(): number {
    return this.#changes.size;
  }

  /**
   * Adds a report to the history and returns the new entry. Returns undefined if the report is a duplicate or is
   * too old to retain.
   *
   * @param exists Returns whether a Raft group still exists. A deleted group sends no more reports.
   */
  record(
    report: LeadershipReport,
    { topic, partition }: { readonly topic: string; readonly partition: number },
    exists: (group: RaftGroupId) => boolean,
  ): LeadershipChange | undefined {
    const { group, term } = report;
    if (term <= (this.#floors.get(group) ?? 0) || this.find(group, term) !== undefined) return undefined;
    // Copy each field explicitly, because parsed JSON lacks the undefined fields. An object spread would also cost
    // 25 us per report, and a batch can contain thousands of reports.
    const change = {
      sequence: this.#lastSequence + 1,
      topic,
      partition,
      group,
      term,
      leader: report.leader,
      previousLeader: report.previousLeader,
      previousTerm: report.previousTerm,
      cause: report.cause,
      changedAtMs: report.changedAtMs,
      detectUs: report.detectUs,
      electUs: report.electUs,
      commitUs: report.commitUs,
      blockedUs: report.blockedUs,
      firstWriteUs: undefined,
    };
    this.#put(change);
    const ofGroup = this.#ofGroup.get(group) ?? [];
    if (ofGroup.length > this.#bounds.perGroupMax) this.#evict(ofGroup[0], exists);
    if (this.#changes.size > this.#bounds.changesMax) this.#evict(this.#oldest(), exists);
    return change;
  }

  /**
   * Sets the first-write latency of a leader change and returns the change. Returns undefined if the latency is
   * already set or the change is not in the history.
   */
  firstWrite({ group, term, firstWriteUs }: FirstWriteReport): LeadershipChange | undefined {
    const known = this.find(group, term);
    if (known === undefined || known.firstWriteUs !== undefined) return undefined;
    const change = { ...known, firstWriteUs };
    this.#changes.set(known.sequence, change);
    return change;
  }

  find(group: RaftGroupId, term: number): LeadershipChange | undefined {
    // Avoid allocating an array. This code runs once per report, and a batch can contain thousands of reports.
    for (const sequence of this.#ofGroup.get(group) ?? []) {
      const change = this.#changes.get(sequence);
      if (change?.term === term) return change;
    }
    return undefined;
  }

  /** Returns the changes of one Raft group, newest first. */
  ofGroup(group: RaftGroupId): LeadershipChange[] {
    const found: LeadershipChange[] = [];
    for (const sequence of this.#ofGroup.get(group) ?? []) {
      const change = this.#changes.get(sequence);
      if (change !== undefined) found.push(change);
    }
    return found.reverse();
  }

  /** Returns the change with this sequence number, or undefined if it was evicted or does not exist yet. */
  at(sequence: number): LeadershipChange | undefined {
    return this.#changes.get(sequence);
  }

  newestFirst(): LeadershipChange[] {
    return [...this.#changes.values()].reverse();
  }

  /**
   * Drops the deduplication state of a deleted Raft group. The group's leader changes remain in the history until
   * they are evicted.
   */
  groupDeleted(group: RaftGroupId): void {
    this.#floors.delete(group);
  }

  #oldest(): number {
    while (!this.#changes.has(this.#firstSequence)) this.#firstSequence += 1;
    return this.#firstSequence;
  }

  #put(change: LeadershipChange): void {
    if (this.#changes.size === 0) this.#firstSequence = change.sequence;
    this.#lastSequence = change.sequence;
    this.#changes.set(change.sequence, change);
    const ofGroup = this.#ofGroup.get(change.group);
    if (ofGroup === undefined) this.#ofGroup.set(change.group, [change.sequence]);
    else ofGroup.push(change.sequence);
  }

  #evict(sequence: number | undefined, exists: (group: RaftGroupId) => boolean): void {
    const change = sequence === undefined ? undefined : this.#changes.get(sequence);
    if (change === undefined) return;
    const { group, term } = change;
    this.#changes.delete(change.sequence);
    const rest = (this.#ofGroup.get(group) ?? []).filter((each) => each !== change.sequence);
    if (rest.length === 0) this.#ofGroup.delete(group);
    else this.#ofGroup.set(group, rest);
    this.#trimmedSequence = Math.max(this.#trimmedSequence, change.sequence);
    if (exists(group)) this.#floors.set(group, Math.max(this.#floors.get(group) ?? 0, term));
  }
}
