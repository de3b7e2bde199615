/**
 * This broker's replica of one Raft group: the Raft core, its log, its state machine, and the requests that wait
 * for entries to become durable or committed. It has no timers of its own. The scheduler drives it, and callers
 * must call `wake` after passing input to the core.
 */

import { invariant } from '../../base/invariant.js';
import type { LogObserver, Snapshot } from '../../raft/log.js';
import type { Message } from '../../raft/messages.js';
import type { ProposeResult } from '../../raft/leader.js';
import type { Raft } from '../../raft/raft.js';
import type { ReadRejection } from '../../raft/reads.js';
import type { Ready } from '../../raft/ready.js';
import type { ReadId } from '../../raft/state.js';
import {
  asLogIndex,
  ENTRY_KIND,
  type EntryKind,
  type RaftGroupId,
  type LogIndex,
  type Term,
} from '../../raft/types.js';
import type { GroupLog } from '../../storage/raft-log/group-log.js';
import type { JournalWrite } from '../../storage/journal/journal.js';
import type { MachineState } from '../../storage/segments/stored-group.js';
import type { Outbox } from './outbox.js';

/** The state machine of a Raft group. */
export interface StateMachine extends LogObserver {
  /** Applies the entries up to `index`, which are now committed. Called with increasing indexes. */
  committedTo(index: LogIndex): void;
  /** Returns the highest committed index up to which a snapshot may replace the log, or 0 if there is none. */
  compactable(): LogIndex;
  /**
   * Serializes the state as of `appliedIndex`, the last applied entry. Any replica can load the result with
   * `restored`.
   */
  snapshot(appliedIndex: LogIndex): Uint8Array;
  /** Called after the entries up to `index` have been removed from the log. */
  compactedTo(index: LogIndex): void;
  /**
   * Returns the state to store in a checkpoint. The state covers the log up to a committed entry at or before
   * `storedTo`, the last index that is stored in segments. If the method is absent or returns undefined, a restart
   * replays all entries.
   */
  checkpoint?(storedTo: LogIndex, segmentStarts: readonly LogIndex[]): MachineState | undefined;
  /** Target segment size. Defaults to 64 MiB. */
  readonly segmentBytes?: number;
  /** Whether full journal files may be adopted as this group's segments without copying. Defaults to false. */
  readonly mayKeepFiles?: boolean;
  /** Loads a state that `checkpoint` returned. Returns the log index after which replay must resume. */
  resumed?(state: MachineState): LogIndex;
}

/**
 * The outcome of a proposed entry: it was committed, another entry was committed at its index, or the replica was
 * removed before the outcome was known.
 */
export type CommitOutcome = 'committed' | 'superseded' | 'dropped';

/**
 * The outcome of a linearizable read: either it may be served from the current state machine, or the replica lost
 * leadership before a quorum confirmed the read.
 */
export type ReadOutcome = 'confirmed' | 'refused';

/**
 * The result of requesting a linearizable read: a handle that cancels the wait, or the reason for the rejection.
 */
export type ReadTicket =
  | { readonly ok: true; stop(): void }
  | { readonly ok: false; readonly reason: ReadRejection };

interface CommitWaiter {
  readonly term: Term;
  /** Time at which the entry became durable on this replica. Undefined until then. */
  durableMs: number | undefined;
  settle(outcome: CommitOutcome, durableMs: number | undefined): void;
}

interface Unsent {
  readonly sequence: number;
  readonly messages: readonly Message[];
}

/** Sequence number of the Raft core's last collected write, or undefined if there is nothing to write. */
type Collected = { readonly raftSequence: number } | undefined;

interface Write {
  readonly journalSequence: number;
  readonly raftSequence: number;
}

export class RaftGroup {
  readonly id: RaftGroupId;
  readonly raft: Raft;
  readonly log: GroupLog;
  /** Time of the last append to the log, not counting the no-op entry that starts a term. */
  writtenMs = -Infinity;
  readonly #machine: StateMachine;
  /** Messages that must not be sent until a write is durable, in write order. */
  #unsent: Unsent[] = [];
  #writes: Write[] = [];
  #persistedSequence = 0;
  #appliedIndex: LogIndex;
  #isDropped = false;
  #wake: () => void = () => undefined;
  readonly #commitWaiters = new Map<LogIndex, Set<CommitWaiter>>();
  readonly #durableWaiters = new Map<LogIndex, Set<() => void>>();
  readonly #readWaiters = new Map<ReadId, (outcome: ReadOutcome) => void>();

  /**
   * @param appliedIndex Last index that the state machine has already applied, if it was loaded from a checkpoint
   * newer than the log's snapshot.
   */
  constructor(id: RaftGroupId, raft: Raft, log: GroupLog, machine: StateMachine, appliedIndex = 0) {
    this.id = id;
    this.raft = raft;
    this.log = log;
    this.#machine = machine;
    // The entries that the snapshot covers were applied when the state machine loaded the snapshot.
    this.#appliedIndex = asLogIndex(Math.max(log.snapshot?.index ?? 0, appliedIndex));
  }

  /** Index of the last entry that was applied to the state machine. */
  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  /** Whether this replica has been deleted or taken offline. */
  get isDropped(): boolean {
    return this.#isDropped;
  }

  /** Sets the scheduler callback that `wake` invokes. */
  drivenBy(wake: () => void): void {
    this.#wake = wake;
  }

  /** Schedules the Raft group for the next ready loop pass. Call it after passing input to the Raft core. */
  wake(): void {
    this.#wake();
  }

  propose(kind: EntryKind, payload: Uint8Array): ProposeResult {
    const result = this.raft.propose(kind, payload);
    if (result.ok) this.#wake();
    return result;
  }

  /**
   * Registers a callback that runs when an entry is committed at `index`. That may happen long after this replica
   * loses leadership, or never. Returns a function that cancels the wait.
   *
   * A local truncation does not settle the wait, because another replica that has the entry may become the leader
   * and commit it (figure 8 in the Raft paper).
   */
  onCommitted(index: LogIndex, term: Term, settle: CommitWaiter['settle']): () => void {
    invariant(index > this.#appliedIndex, 'a commit waiter must wait for an index that is not applied yet', {
      index,
    });
    return addTo(this.#commitWaiters, index, { term, durableMs: undefined, settle });
  }

  /**
   * Registers a callback that runs when the local log is durable up to `index`. Returns a function that cancels the
   * wait.
   */
  onDurable(index: LogIndex, settle: () => void): () => void {
    return addTo(this.#durableWaiters, index, settle);
  }

  /**
   * Requests a linearizable read and calls `settle` in the ready loop pass that decides it. If the read is
   * confirmed, the state machine includes every write that was acknowledged before this call.
   */
  requestRead(settle: (outcome: ReadOutcome) => void): ReadTicket {
    const asked = this.raft.requestRead();
    if (!asked.ok) return asked;
    this.#readWaiters.set(asked.id, settle);
    this.#wake();
    return {
      ok: true,
      stop: () => {
        this.#readWaiters.delete(asked.id);
      },
    };
  }

  /**
   * Processes the Raft core's `Ready`: makes new entries readable, adds them to `writes`, and adds outgoing
   * messages to `outbox`.
   */
  collect(nowMs: number, writes: JournalWrite[], outbox: Outbox): Collected {
    const collected = this.#collect(nowMs, writes, outbox);
    if (!this.#compact()) return collected;
    return this.#collect(nowMs, writes, outbox) ?? collected;
  }

  #collect(nowMs: number, writes: JournalWrite[], outbox: Outbox): Collected {
    const ready = this.raft.ready(nowMs);
    if (ready.hardState !== undefined) {
      writes.push({ kind: 'hardState', group: this.id, state: ready.hardState });
    }
    if (ready.snapshot !== undefined) this.#install(ready.snapshot, writes);
    if (ready.entries.length > 0) {
      this.log.append(ready.entries);
      writes.push({ kind: 'entries', group: this.id, entries: ready.entries });
      if (ready.entries.at(-1)?.kind !== ENTRY_KIND.NOOP) this.writtenMs = nowMs;
    }
    for (const message of ready.messages) outbox.add(this.id, message);
    if (ready.messagesAfterPersist.length > 0) {
      this.#unsent.push({ sequence: ready.sequence, messages: ready.messagesAfterPersist });
      this.#sendDurable(outbox);
    }
    this.#apply(ready.commitIndex);
    this.#settleReads(ready);
    return ready.hardState === undefined ? undefined : { raftSequence: ready.sequence };
  }

  get segmentBytes(): number | undefined {
    return this.#machine.segmentBytes;
  }

  get mayKeepFiles(): boolean {
    return this.#machine.mayKeepFiles === true;
  }

  /** Returns the state machine's state for a checkpoint. */
  machineState(): MachineState | undefined {
    return this.#machine.checkpoint?.(this.log.storedLastIndex, this.log.segmentStarts);
  }

  /** Records which journal write contains the last `Ready`. */
  submitted(journalSequence: number, raftSequence: number): void {
    this.#writes.push({ journalSequence, raftSequence });
  }

  /** Handles the notification that the journal is durable up to `journalSequence`. */
  persisted(nowMs: number, journalSequence: number, outbox: Outbox): void {
    let done = 0;
    for (const write of this.#writes) {
      if (write.journalSequence > journalSequence) break;
      this.#persistedSequence = write.raftSequence;
      done += 1;
    }
    if (done === 0) return;
    this.#writes = this.#writes.slice(done);
    const before = this.raft.durableIndex;
    this.raft.persisted(nowMs, this.#persistedSequence);
    this.#sendDurable(outbox);
    const { durableIndex } = this.raft;
    if (this.#commitWaiters.size > 0) this.#recordDurableTime(nowMs, before, durableIndex);
    for (const [index, waiters] of this.#durableWaiters) {
      if (index > durableIndex) continue;
      this.#durableWaiters.delete(index);
      for (const settle of waiters) settle();
    }
  }

  #recordDurableTime(nowMs: number, before: LogIndex, durableIndex: LogIndex): void {
    for (let index = before + 1; index <= durableIndex; index++) {
      for (const waiter of this.#commitWaiters.get(asLogIndex(index)) ?? []) waiter.durableMs = nowMs;
    }
  }

  /** Marks the replica as removed and fails all pending waits, which would otherwise never complete (I19). */
  dropped(): void {
    this.#isDropped = true;
    for (const waiters of this.#commitWaiters.values()) {
      for (const waiter of waiters) waiter.settle('dropped', undefined);
    }
    for (const waiters of this.#durableWaiters.values()) for (const settle of waiters) settle();
    for (const id of [...this.#readWaiters.keys()]) this.#settleRead(id, 'refused');
    this.#commitWaiters.clear();
    this.#durableWaiters.clear();
  }

  /** Installs a snapshot, either created locally or received from the leader, as the new start of the log. */
  #install(snapshot: Snapshot, writes: JournalWrite[]): void {
    this.log.install(snapshot);
    writes.push({ kind: 'snapshot', group: this.id, snapshot });
    if (snapshot.index > this.#appliedIndex) this.#appliedIndex = snapshot.index;
  }

  /**
   * Replaces the durable entries that the state machine no longer needs with a snapshot. Returns whether the log
   * was compacted.
   */
  #compact(): boolean {
    const index = this.#machine.compactable();
    if (index === 0 || index > this.raft.durableIndex) return false;
    this.raft.compact(index, this.#machine.snapshot(this.#appliedIndex));
    this.#machine.compactedTo(index);
    return true;
  }

  #sendDurable(outbox: Outbox): void {
    let done = 0;
    for (const { sequence, messages } of this.#unsent) {
      if (sequence > this.#persistedSequence) break;
      for (const message of messages) outbox.add(this.id, message);
      done += 1;
    }
    if (done > 0) this.#unsent = this.#unsent.slice(done);
  }

  #settleReads({ confirmedReads, rejectedReads }: Ready): void {
    for (const { id, index } of confirmedReads) {
      invariant(index <= this.#appliedIndex, 'the index of a confirmed read must already be applied (I18)', {
        index,
      });
      this.#settleRead(id, 'confirmed');
    }
    for (const id of rejectedReads) this.#settleRead(id, 'refused');
  }

  #settleRead(id: ReadId, outcome: ReadOutcome): void {
    const settle = this.#readWaiters.get(id);
    this.#readWaiters.delete(id);
    settle?.(outcome);
  }

  #apply(commitIndex: LogIndex): void {
    if (commitIndex <= this.#appliedIndex) return;
    const from = this.#appliedIndex + 1;
    this.#machine.committedTo(commitIndex);
    this.#appliedIndex = commitIndex;
    if (this.#commitWaiters.size === 0) return;
    for (let index = from; index <= commitIndex; index++) {
      const at = asLogIndex(index);
      const waiters = this.#commitWaiters.get(at);
      if (waiters === undefined) continue;
      this.#commitWaiters.delete(at);
      const term = this.raft.termAt(at);
      for (const waiter of waiters) {
        waiter.settle(waiter.term === term ? 'committed' : 'superseded', waiter.durableMs);
      }
    }
  }
}

function addTo<W>(map: Map<LogIndex, Set<W>>, index: LogIndex, waiter: W): () => void {
  const waiters = map.get(index) ?? new Set<W>();
  waiters.add(waiter);
  map.set(index, waiters);
  return () => {
    waiters.delete(waiter);
    if (waiters.size === 0 && map.get(index) === waiters) map.delete(index);
  };
}
