/**
 * The ready loop: drives all groups of a broker. One pass takes every group that has something to do,
 * puts all their writes on one journal write, and sends each peer what all groups have for it. Groups
 * with nothing to do cost nothing.
 */

import type { GroupId } from '../../raft/types.js';
import type { Journal, JournalWrite } from '../../storage/journal/journal.js';
import type { Clock } from '../base/clock.js';
import { DeadlineQueue } from './deadline-queue.js';
import type { RaftGroup } from './raft-group.js';
import type { Outbox } from './outbox.js';
import type { DamagedSegmentError } from '../../storage/format/damaged-segment-error.js';

/** How long after its last write a broker counts as idle. */
const IDLE_AFTER_MS = 2_000;
/** Time for which this process was held up that is added to the deadlines of elections: from, and at most. */
const ELECTION_LAG_MS_MIN = 5;
/** Time for which this process was held up that is added to the deadlines of elections: from, and at most. */
const ELECTION_LAG_MS_MAX = 200;
/** A pass of the ready loop that follows another one sooner waits for the rest of the input at hand. */
export const REST_MS = 0.1;
/**
 * Groups that are driven, made, or told of a link in one turn of the event loop. With more of them at a time, heartbeats
 * would wait for so long that peers took the broker for dead.
 */
const GROUPS_PER_TURN_MAX = 256;
/** It counts as over after this time without more; until then the ready loop gathers more input before each pass. */
const HEAVY_PASS_MS = 4;

/** What the loop needs of the journal. */
type WrittenTo = Pick<Journal, 'listen' | 'submit'>;

interface Submitted {
  readonly journalSequence: number;
  readonly atMs: number;
  readonly groups: readonly RaftGroup[];
}

/** Since when releases know segments that are files of the journal (src/base/feature-level.ts). */
const KEPT_FILES_LEVEL = 2;

export interface SchedulerEvents {
  /** A group went through the loop; its role, term or commit index may have changed. */
  groupAdvanced(group: RaftGroup): void;
  /** True while there is so much to do that each pass had better do more. */
  isHeavy(): boolean;
  /** That is in force in the cluster. */
  featureLevel(): number;
  /** As `JournalListener.mend`. */
  mend(group: GroupId, damage: DamagedSegmentError): Promise<void>;
  /** The disk failed, or an invariant is broken: nothing is driven any more. */
  failed(error: unknown): void;
}

export class Scheduler {
  readonly #clock: Clock;
  readonly #journal: WrittenTo;
  readonly #outbox: Outbox;
  readonly #events: SchedulerEvents;
  readonly #groups = new Map<GroupId, RaftGroup>();
  readonly #deadlines = new DeadlineQueue();
  #ready = new Set<RaftGroup>();
  #submitted: Submitted[] = [];
  /** Writes that belong to no group's Ready, such as the end of a group. */
  #extraWrites: JournalWrite[] = [];
  #passPlanned = false;
  /** When a pass was planned last. */
  #plannedMs = -Infinity;
  #stopped = false;
  #timerMs = Infinity;
  #lastWriteMs = -Infinity;
  #cancelTimer: (() => void) | undefined;

  constructor(clock: Clock, journal: WrittenTo, outbox: Outbox, events: SchedulerEvents) {
    this.#clock = clock;
    this.#journal = journal;
    this.#outbox = outbox;
    this.#events = events;
    journal.listen({
      onDurable: (sequence) => {
        this.#guarded(() => {
          this.#durable(sequence);
        });
      },
      onFailed: (error) => {
        this.#fail(error);
      },
      mend: (group, damage) => this.#events.mend(group, damage),
      machineState: (group) => this.#groups.get(group)?.machineState(),
      segmentBytes: (group) => this.#groups.get(group)?.segmentBytes,
      mayKeepFiles: (group) =>
        this.#events.featureLevel() >= KEPT_FILES_LEVEL && this.#groups.get(group)?.mayKeepFiles === true,
    });
  }

  get groups(): ReadonlyMap<GroupId, RaftGroup> {
    return this.#groups;
  }

  /** When the oldest write that the disk has not confirmed was submitted; Infinity for none. */
  get oldestWriteMs(): number {
    return this.#submitted[0]?.atMs ?? Infinity;
  }

  /** True once nothing was written for a while. */
  get isIdle(): boolean {
    return this.#clock.monotonicMs() - this.#lastWriteMs > IDLE_AFTER_MS;
  }

  add(group: RaftGroup): void {
    this.#groups.set(group.id, group);
    group.drivenBy(() => {
      this.#ready.add(group);
      this.#plan();
    });
    group.wake();
  }

  /** Drops a group, here or only on disk, and all it has there. */
  remove(id: GroupId): void {
    const group = this.#groups.get(id);
    if (group !== undefined) this.#ready.delete(group);
    this.#groups.delete(id);
    this.#extraWrites.push({ kind: 'dropGroup', group: id });
    this.#plan();
  }

  /** Drives a group no more; all it has on disk stays. */
  leave(group: RaftGroup): void {
    this.#ready.delete(group);
    this.#groups.delete(group.id);
  }

  /** Has what the outbox holds sent with the next pass. */
  wakeOutbox(): void {
    this.#plan();
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelTimer?.();
  }

  #plan(): void {
    if (this.#passPlanned || this.#stopped) return;
    this.#passPlanned = true;
    const pass = (): void => {
      this.#passPlanned = false;
      this.#guarded(() => {
        this.#pass();
      });
    };
    const nowMs = this.#clock.monotonicMs();
    if (this.#events.isHeavy()) {
      this.#clock.schedule(HEAVY_PASS_MS, pass);
      return;
    }
    const hasRested = nowMs - this.#plannedMs >= REST_MS;
    this.#plannedMs = nowMs;
    // Nothing is gained by waiting then: what comes while this is written shares the next write. A turn of the event
    // loop, and with it another one before the sockets are written to, is a good part of what a record alone takes.
    if (hasRested && this.#submitted.length === 0) this.#clock.soon(pass);
    else this.#clock.defer(pass);
  }

  #guarded(act: () => void): void {
    if (this.#stopped) return;
    try {
      act();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.stop();
    this.#events.failed(error);
  }

  #pass(): void {
    const nowMs = this.#clock.monotonicMs();
    const ready = this.#takeReady();
    // A group that was dropped may be made anew in this pass: the end of the old one goes first.
    this.#submitExtra();
    const writes: JournalWrite[] = [];
    const wrote: { group: RaftGroup; raftSequence: number }[] = [];
    for (const group of ready) {
      if (this.#groups.get(group.id) !== group) continue;
      const write = group.collect(nowMs, writes, this.#outbox);
      if (write !== undefined) wrote.push({ group, raftSequence: write.raftSequence });
      this.#deadlines.note(group.id, group.raft.deadlineMs);
      this.#events.groupAdvanced(group);
    }
    if (writes.length > 0) {
      const journalSequence = this.#journal.submit(writes);
      for (const { group, raftSequence } of wrote) group.submitted(journalSequence, raftSequence);
      this.#lastWriteMs = nowMs;
      this.#submitted.push({ journalSequence, atMs: nowMs, groups: wrote.map(({ group }) => group) });
    }
    // And behind what was written for it in this pass.
    this.#submitExtra();
    this.#outbox.flush();
    this.#armTimer(nowMs);
    if (this.#ready.size > 0) this.#plan();
  }

  #takeReady(): Iterable<RaftGroup> {
    const ready = this.#ready;
    if (ready.size <= GROUPS_PER_TURN_MAX) {
      this.#ready = new Set();
      return ready;
    }
    const taken: RaftGroup[] = [];
    for (const group of ready) {
      if (taken.length === GROUPS_PER_TURN_MAX) break;
      taken.push(group);
      ready.delete(group);
    }
    return taken;
  }

  #submitExtra(): void {
    if (this.#extraWrites.length === 0) return;
    this.#journal.submit(this.#extraWrites);
    this.#extraWrites = [];
  }

  /** Goes on in the same turn: what waited for the disk must not wait for the loop as well. */
  #durable(sequence: number): void {
    const nowMs = this.#clock.monotonicMs();
    let done = 0;
    for (const { journalSequence, groups } of this.#submitted) {
      if (journalSequence > sequence) break;
      for (const group of groups) {
        // What a dropped replica had says nothing any more.
        if (this.#groups.get(group.id) !== group) continue;
        group.persisted(nowMs, sequence, this.#outbox);
        this.#ready.add(group);
      }
      done += 1;
    }
    if (done > 0) this.#submitted = this.#submitted.slice(done);
    this.#pass();
  }

  #armTimer(nowMs: number): void {
    const firstMs = this.#deadlines.firstMs;
    if (firstMs === this.#timerMs) return;
    this.#cancelTimer?.();
    this.#timerMs = firstMs;
    if (firstMs === Infinity) return;
    this.#cancelTimer = this.#clock.schedule(firstMs - nowMs, () => {
      this.#timerMs = Infinity;
      const lateMs = this.#clock.monotonicMs() - firstMs;
      // What peers have sent meanwhile is taken in first: it may be the answer that is waited for.
      this.#clock.defer(() => {
        this.#guarded(() => {
          this.#tickDue(lateMs);
        });
      });
    });
  }

  /**
   * If this event loop was late, as when all groups of a broker elect, its peers were probably late too. Election
   * deadlines move back by the same time, or hundreds of votes split.
   */
  #tickDue(lateMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    for (const id of this.#deadlines.takeDue(nowMs, GROUPS_PER_TURN_MAX)) {
      const group = this.#groups.get(id);
      if (group === undefined) continue;
      const { role, deadlineMs } = group.raft;
      if (deadlineMs === Infinity) continue;
      const overdueMs = nowMs - deadlineMs;
      if (
        role !== 'leader' &&
        lateMs >= ELECTION_LAG_MS_MIN &&
        overdueMs >= 0 &&
        overdueMs < ELECTION_LAG_MS_MAX
      ) {
        this.#deadlines.note(id, nowMs + Math.min(lateMs, ELECTION_LAG_MS_MAX));
        continue;
      }
      group.raft.tick(nowMs);
      this.#ready.add(group);
    }
    this.#pass();
  }
}
