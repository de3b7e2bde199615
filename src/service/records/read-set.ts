/**
 * The partitions that a Kafka client fetches, kept from one request to the next. The set watches each partition, so
 * that a fetch examines only the partitions that have changed.
 */

import type { Clock } from '../../broker/base/clock.js';
import type { LeaderTable } from '../../broker/base/leader-table.js';
import type { Fetched, PartitionHost } from '../../broker/partition/partition-host.js';
import type { MemoryBudget } from '../../base/memory-pool.js';
import type { Caller, PartitionRef } from '../call/operation.js';

/** Estimated memory of one cursor and its watchers. */
const CURSOR_BYTES = 1_024;

/** A partition to fetch. If the topic is identified only by its ID, `topic` is empty. */
export interface FetchedPartition extends PartitionRef {
  readonly offset: number;
  /** Maximum bytes to return for this partition (`max.partition.fetch.bytes`). The first batch may exceed it. */
  readonly bytesMax: number;
  /** The client's current leader epoch, or undefined if the client did not send one. */
  readonly term?: number | undefined;
}

export interface Cursor {
  request: FetchedPartition;
  /** Position in the last request that listed the partition. Later requests have higher positions. */
  position: number;
  /** The leader replica that the cursor watches. Undefined until the first fetch, and after an error. */
  replica: PartitionHost | undefined;
  unwatch: (() => void) | undefined;
  /** The offsets in the last response for this partition. Undefined if that response was an error. */
  reported: Omit<Fetched, 'batches'> | undefined;
}

export class ReadSet {
  /** Cursors that may have records, an error or a new high watermark. Every other cursor has a valid `replica`. */
  readonly changed = new Set<Cursor>();
  /** Cursors by topic name or topic ID, and by partition. */
  readonly #topics = new Map<string, Map<number, Cursor>>();
  readonly #cursors = new Set<Cursor>();
  #position = 0;
  #checked: { readonly caller: Caller; readonly metadataIndex: number } | undefined;
  #reserved: { readonly budget: MemoryBudget; readonly bytes: number } | undefined;
  #wake: (() => void) | undefined;
  #isClosed = false;

  get size(): number {
    return this.#cursors.size;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The position that the next listed partition gets. */
  get nextPosition(): number {
    return this.#position;
  }

  /** Adds a partition or updates its cursor. Returns undefined if it was already listed at or after position `since`. */
  list(request: FetchedPartition, since: number): Cursor | undefined {
    const key = keyOf(request);
    const partitions = this.#topics.get(key) ?? new Map<number, Cursor>();
    const position = this.#position++;
    const known = partitions.get(request.partition);
    if (known === undefined) {
      const cursor = { request, position, replica: undefined, unwatch: undefined, reported: undefined };
      this.#topics.set(key, partitions.set(request.partition, cursor));
      this.#cursors.add(cursor);
      this.changed.add(cursor);
      return cursor;
    }
    if (known.position >= since) return undefined;
    known.position = position;
    const { offset, bytesMax, term } = known.request;
    if (offset !== request.offset || bytesMax !== request.bytesMax || term !== request.term) {
      known.request = request;
      this.changed.add(known);
    }
    return known;
  }

  forget(ref: PartitionRef): void {
    const partitions = this.#topics.get(keyOf(ref));
    const cursor = partitions?.get(ref.partition);
    if (partitions === undefined || cursor === undefined) return;
    partitions.delete(ref.partition);
    if (partitions.size === 0) this.#topics.delete(keyOf(ref));
    this.#cursors.delete(cursor);
    this.changed.delete(cursor);
    this.unwatch(cursor);
  }

  /** Removes the partitions that were last listed before position `since`. */
  forgetUnlisted(since: number): void {
    for (const { position, request } of this.#cursors) if (position < since) this.forget(request);
  }

  /** Marks all cursors as changed if the caller or the metadata differs, because topics or permissions may be gone. */
  revalidate(caller: Caller, metadataIndex: number): void {
    if (this.#checked?.caller === caller && this.#checked.metadataIndex === metadataIndex) return;
    this.#checked = { caller, metadataIndex };
    for (const cursor of this.#cursors) this.changed.add(cursor);
  }

  /** Marks the cursor as changed whenever the leader replica commits records, is deleted or loses its leadership. */
  watch(cursor: Cursor, replica: PartitionHost, table: LeaderTable): void {
    if (cursor.replica === replica) return;
    this.unwatch(cursor);
    cursor.replica = replica;
    if (this.#isClosed) return;
    const touch = (): void => {
      this.changed.add(cursor);
      this.#wake?.();
    };
    const { raft, id } = replica.group;
    let { term } = raft;
    const unwatchLog = replica.onChanged(touch);
    const unwatchLeader = table.watch(id, () => {
      if (raft.role === 'leader' && raft.term === term) return;
      ({ term } = raft);
      touch();
    });
    cursor.unwatch = () => {
      unwatchLog();
      unwatchLeader();
    };
  }

  unwatch(cursor: Cursor): void {
    cursor.unwatch?.();
    cursor.unwatch = undefined;
    cursor.replica = undefined;
  }

  /** Resolves when a partition changes, when `signal` is aborted, or after `waitMs`. */
  waitForChange(clock: Clock, waitMs: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        this.#wake = undefined;
        cancel();
        signal?.removeEventListener('abort', finish);
        resolve();
      };
      const cancel = clock.schedule(waitMs, finish);
      signal?.addEventListener('abort', finish);
      this.#wake = finish;
    });
  }

  /** Reserves the memory to keep the set until the next request. Closes the set if the budget is exhausted. */
  retain(budget: MemoryBudget): void {
    this.#release();
    const bytes = (this.size + 1) * CURSOR_BYTES;
    if (this.#isClosed || bytes > budget.freeBytes) this.close();
    else {
      budget.add(bytes);
      this.#reserved = { budget, bytes };
    }
  }

  /** Stops watching the partitions. A fetch that is in progress still completes. */
  close(): void {
    this.#isClosed = true;
    this.#release();
    for (const cursor of this.#cursors) {
      cursor.unwatch?.();
      cursor.unwatch = undefined;
    }
    this.#wake?.();
  }

  #release(): void {
    this.#reserved?.budget.add(-this.#reserved.bytes);
    this.#reserved = undefined;
  }
}

function keyOf({ topic, topicId = '' }: PartitionRef): string {
  // A topic name cannot contain a slash.
  return topic === '' ? `/${topicId}` : topic;
}
