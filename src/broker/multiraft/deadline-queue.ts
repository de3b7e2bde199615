/**
 * A binary min-heap of Raft group deadlines. Groups without a deadline have no entry. Postponing a deadline does
 * not update the heap. Instead, the group is checked at the old deadline and then queued again.
 */

import type { RaftGroupId } from '../../raft/types.js';

interface Item {
  readonly group: RaftGroupId;
  readonly atMs: number;
}

export class DeadlineQueue {
  readonly #heap: Item[] = [];
  readonly #queuedAtMs = new Map<RaftGroupId, number>();

  /** The earliest deadline, or Infinity if the queue is empty. */
  get firstMs(): number {
    return this.#heap[0]?.atMs ?? Infinity;
  }

  /** Schedules `group` for `atMs`. Does nothing if the group is already scheduled at or before that time. */
  schedule(group: RaftGroupId, atMs: number): void {
    if (atMs === Infinity || (this.#queuedAtMs.get(group) ?? Infinity) <= atMs) return;
    this.#queuedAtMs.set(group, atMs);
    this.#heap.push({ group, atMs });
    this.#up(this.#heap.length - 1);
  }

  /** Removes and returns up to `max` groups whose deadline has passed, earliest first. */
  takeDue(nowMs: number, max: number): RaftGroupId[] {
    const due: RaftGroupId[] = [];
    while (this.firstMs <= nowMs && due.length < max) {
      const item = this.#pop();
      if (item === undefined) break;
      // Skip a stale entry that was superseded by an earlier deadline.
      if (this.#queuedAtMs.get(item.group) !== item.atMs) continue;
      this.#queuedAtMs.delete(item.group);
      due.push(item.group);
    }
    return due;
  }

  #pop(): Item | undefined {
    const first = this.#heap[0];
    const last = this.#heap.pop();
    if (last !== undefined && this.#heap.length > 0) {
      this.#heap[0] = last;
      this.#down();
    }
    return first;
  }

  #up(from: number): void {
    for (let at = from; at > 0;) {
      const parent = (at - 1) >> 1;
      if (!this.#swapIfEarlier(at, parent)) return;
      at = parent;
    }
  }

  #down(): void {
    for (let at = 0; ;) {
      const left = 2 * at + 1;
      const right = left + 1;
      const child = this.#atMs(right) < this.#atMs(left) ? right : left;
      if (!this.#swapIfEarlier(child, at)) return;
      at = child;
    }
  }

  #atMs(position: number): number {
    return this.#heap[position]?.atMs ?? Infinity;
  }

  #swapIfEarlier(child: number, parent: number): boolean {
    const a = this.#heap[child];
    const b = this.#heap[parent];
    if (a === undefined || b === undefined || a.atMs >= b.atMs) return false;
    this.#heap[child] = b;
    this.#heap[parent] = a;
    return true;
  }
}
