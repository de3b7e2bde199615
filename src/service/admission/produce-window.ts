/**
 * Limits the batches that a broker has admitted and not yet committed, at every acks level. The limit follows the
 * commit throughput, so that the queues behind it (journal, replication, followers) stay short.
 *
 * The batches of a stalled partition leave the window, so that they do not delay other partitions. All stalled
 * partitions share a second allowance of the same size.
 */

import { AdaptiveWindow } from '../../base/adaptive-window.js';
import type { Broker } from '../../broker/broker.js';
import type { RaftGroup } from '../../broker/multiraft/raft-group.js';
import type { Term } from '../../raft/types.js';
import { costOf, PRODUCE_LIMITS } from './produce-limits.js';

export type WindowBroker = Pick<Broker, 'clock' | 'cluster' | 'conditions' | 'raftGroup'>;

export interface PartitionBatch {
  readonly topic: string;
  readonly partition: number;
  readonly batch: Uint8Array;
}

/** The client and topic that a batch is accounted to. */
export interface WindowUser {
  /** Total cost of this user's batches in the window. Maintained by the window. */
  windowBytes: number;
  /** Called when `windowBytes` has decreased. Must not admit a batch synchronously. */
  onReleased(): void;
}

/** One admitted batch. */
export interface WindowEntry {
  readonly user: WindowUser;
  readonly load: PartitionLoad;
  readonly bytes: number;
  readonly cost: number;
  readonly admittedMs: number;
  readonly onRemoved: () => void;
  isStalled: boolean;
  /** Set when the batch has been appended to the log. */
  commit: { readonly term: Term; readonly cancel: () => void } | undefined;
}

/** The admitted batches of one partition. Exists only while there is at least one. */
interface PartitionLoad {
  readonly key: string;
  readonly topic: string;
  readonly partition: number;
  /** In admission order. */
  readonly entries: Set<WindowEntry>;
  /** Callbacks of the writes that wait for this partition to commit. */
  readonly waiters: Set<() => void>;
  bytes: number;
  isStalled: boolean;
}

export class ProduceWindow {
  readonly #broker: WindowBroker;
  readonly #window: AdaptiveWindow;
  readonly #loads = new Map<string, PartitionLoad>();
  #bytes = 0;
  #stalledBytes = 0;
  #latencyMs = 0;
  #isCheckScheduled = false;

  constructor(broker: WindowBroker) {
    this.#broker = broker;
    this.#window = new AdaptiveWindow(PRODUCE_LIMITS.windowBytesMin, PRODUCE_LIMITS.windowBytesMax);
  }

  get isFull(): boolean {
    return this.#bytes >= this.#window.bytes;
  }

  /**
   * Returns whether a user may start another batch. A user below its fair share may do so even if the window is full.
   * In particular, a user with nothing in flight never waits.
   *
   * @param share The user's fair share, as a fraction of the window.
   */
  admits(user: WindowUser, share: number): boolean {
    return !this.isFull || user.windowBytes < this.#window.bytes * share;
  }

  /**
   * Returns undefined if the partition accepts another batch. Otherwise calls `resume` once when it does, and returns
   * a function that cancels the wait.
   */
  waitForPartition(write: PartitionBatch, resume: () => void): (() => void) | undefined {
    const load = this.#loads.get(keyOf(write));
    if (load === undefined || !this.#isBlocked(load) || this.#leaderTerm(load) === undefined)
      return undefined;
    load.waiters.add(resume);
    return () => {
      load.waiters.delete(resume);
    };
  }

  add(write: PartitionBatch, user: WindowUser, onRemoved: () => void): WindowEntry {
    const load = this.#loadOf(write);
    const entry: WindowEntry = {
      user,
      load,
      bytes: write.batch.length,
      cost: costOf(write.batch),
      admittedMs: this.#broker.clock.monotonicMs(),
      onRemoved,
      isStalled: load.isStalled,
      commit: undefined,
    };
    load.entries.add(entry);
    load.bytes += entry.bytes;
    this.#count(entry, 1);
    this.#scheduleCheck();
    return entry;
  }

  /** Keeps the entry in the window until the last entry of the group's log is committed. */
  removeOnCommit(entry: WindowEntry, group: RaftGroup): void {
    const { lastIndex, term } = group.raft;
    const cancel = group.onCommitted(lastIndex, term, (outcome) => {
      if (outcome === 'committed') {
        this.#window.recordCompleted(this.#broker.clock.monotonicMs(), entry.cost, this.#latencyMs);
      }
      this.remove(entry);
    });
    entry.commit = { term, cancel };
  }

  remove(entry: WindowEntry): void {
    const { load } = entry;
    if (!load.entries.delete(entry)) return;
    load.bytes -= entry.bytes;
    this.#count(entry, -1);
    if (load.entries.size === 0) {
      this.#loads.delete(load.key);
      load.isStalled = false;
    }
    this.#resumeWaiters(load);
    entry.user.onReleased();
    entry.onRemoved();
  }

  #loadOf(write: PartitionBatch): PartitionLoad {
    const key = keyOf(write);
    let load = this.#loads.get(key);
    if (load === undefined) {
      const { topic, partition } = write;
      load = { key, topic, partition, entries: new Set(), waiters: new Set(), bytes: 0, isStalled: false };
      this.#loads.set(key, load);
    }
    return load;
  }

  #count({ cost, user, isStalled }: WindowEntry, sign: 1 | -1): void {
    if (isStalled) {
      this.#stalledBytes += sign * cost;
      return;
    }
    this.#bytes += sign * cost;
    user.windowBytes += sign * cost;
  }

  #isBlocked({ bytes, isStalled }: PartitionLoad): boolean {
    return (
      bytes > PRODUCE_LIMITS.partitionBytesMax || (isStalled && this.#stalledBytes >= this.#window.bytes)
    );
  }

  #resumeWaiters(load: PartitionLoad): void {
    if (load.waiters.size === 0 || this.#isBlocked(load)) return;
    const waiters = [...load.waiters];
    load.waiters.clear();
    for (const resume of waiters) resume();
  }

  /** Returns the partition's term if this broker is the leader. */
  #leaderTerm({ topic, partition }: PartitionLoad): Term | undefined {
    const assignment = this.#broker.cluster.state.partition(topic, partition);
    const raft = assignment && this.#broker.raftGroup(assignment.group)?.raft;
    return raft?.role === 'leader' ? raft.term : undefined;
  }

  #scheduleCheck(): void {
    if (this.#isCheckScheduled || this.#loads.size === 0) return;
    this.#isCheckScheduled = true;
    const { clock, conditions } = this.#broker;
    this.#latencyMs = conditions.baseCommitLatencyMs;
    clock.schedule(PRODUCE_LIMITS.checkIntervalMs, () => {
      this.#isCheckScheduled = false;
      const stallMs = PRODUCE_LIMITS.stallMsMin + PRODUCE_LIMITS.stallLatencyFactor * this.#latencyMs;
      const stalledBeforeMs = clock.monotonicMs() - stallMs;
      for (const load of this.#loads.values()) this.#check(load, stalledBeforeMs);
      this.#scheduleCheck();
    });
  }

  #check(load: PartitionLoad, stalledBeforeMs: number): void {
    // After a leader change, this replica may never commit an entry at the batch's index.
    const term = this.#leaderTerm(load);
    for (const entry of load.entries) {
      if (term !== undefined && (entry.commit?.term ?? term) === term) continue;
      entry.commit?.cancel();
      this.remove(entry);
    }
    const [oldest] = load.entries;
    load.isStalled = oldest !== undefined && oldest.admittedMs <= stalledBeforeMs;
    for (const entry of load.isStalled ? load.entries : []) {
      if (entry.isStalled) continue;
      this.#count(entry, -1);
      entry.isStalled = true;
      this.#count(entry, 1);
      entry.user.onReleased();
    }
    this.#resumeWaiters(load);
  }
}

function keyOf({ topic, partition }: PartitionBatch): string {
  return `${topic}/${String(partition)}`;
}
