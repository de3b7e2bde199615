/**
 * Charges the buffered requests and unread responses of one Kafka listener to the broker's `requests` and `responses`
 * budgets, and closes connections when a budget is exceeded.
 */

import type { MemoryBudget, MemoryPool } from '../../base/memory-pool.js';
import { LIMITS } from '../../broker/base/limits.js';

/**
 * Part of the `requests` budget that a listener may use even if the budget is exceeded. A broker has at most four
 * client listeners, so one of them is then above this share, and only that listener closes connections.
 */
const GUARANTEED_SHARE = 1 / 4;

export interface BufferingConnection {
  /** Time since the client last read response bytes, or since its unread responses were written. */
  unreadMs(nowMs: number): number;
  destroy(): void;
}

/** Bytes by connection. The connection that started buffering earliest comes first. */
class Usage extends Map<BufferingConnection, number> {
  readonly #budget: MemoryBudget | undefined;
  bytes = 0;

  constructor(budget?: MemoryBudget) {
    super();
    this.#budget = budget;
  }

  update(connection: BufferingConnection, bytes: number): void {
    const change = bytes - (this.get(connection) ?? 0);
    if (change === 0) return;
    this.bytes += change;
    this.#budget?.add(change);
    if (bytes === 0) this.delete(connection);
    else this.set(connection, bytes);
  }
}

export class ConnectionMemory {
  readonly #budgets: MemoryPool['budgets'];
  readonly #requests: Usage;
  readonly #responses: Usage;
  /** The part of `#responses` that is not also limited by the `fetch` budget. */
  readonly #otherResponses = new Usage();

  constructor({ budgets }: MemoryPool) {
    this.#budgets = budgets;
    this.#requests = new Usage(budgets.requests);
    this.#responses = new Usage(budgets.responses);
  }

  /** Records the number of request bytes that a connection has received and not started to process. */
  setBuffered(connection: BufferingConnection, bytes: number): void {
    this.#requests.update(connection, bytes);
    if (bytes > 0) this.#limitRequests();
  }

  /**
   * Records the number of response bytes that a client has not read. If responses without records alone exceed the
   * budget, closes the connections with the oldest ones immediately, because nothing else limits their total size.
   */
  setUnread(connection: BufferingConnection, bytes: number, hasRecords: boolean): void {
    const others = this.#otherResponses;
    this.#responses.update(connection, bytes);
    others.update(connection, hasRecords ? 0 : bytes);
    for (const oldest of others.keys()) {
      if (others.bytes <= this.#budgets.responses.limitBytes || others.size === 1) return;
      this.#close(oldest);
    }
  }

  release(connection: BufferingConnection): void {
    for (const usage of [this.#requests, this.#responses, this.#otherResponses]) usage.update(connection, 0);
  }

  /** Enforces both budgets, which other listeners may have filled. Closes only stalled clients for unread responses. */
  check(nowMs: number): void {
    this.#limitRequests();
    for (const connection of this.#responses.keys()) {
      if (this.#budgets.responses.freeBytes >= 0) return;
      if (connection.unreadMs(nowMs) >= LIMITS.unreadStallMsMax) this.#close(connection);
    }
  }

  #limitRequests(): void {
    const budget = this.#budgets.requests;
    for (const [oldest, bytes] of this.#requests) {
      if (budget.freeBytes >= 0 || this.#requests.bytes <= GUARANTEED_SHARE * budget.limitBytes) return;
      // As in `MemoryBudget.fits`, the only user of a budget may exceed it.
      if (bytes === budget.usedBytes) return;
      this.#close(oldest);
    }
  }

  #close(connection: BufferingConnection): void {
    this.release(connection);
    connection.destroy();
  }
}
