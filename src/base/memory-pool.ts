/**
 * The memory that a broker may use for data in flight. The pool is divided into named budgets with fixed shares, so
 * that one kind of traffic cannot starve another. For example, unread fetch responses never block replication.
 */

export const MEMORY_POOL_BYTES_DEFAULT = 1_073_741_824;
/** Smallest pool in which every budget has space for its largest message. */
export const MEMORY_POOL_BYTES_MIN = 268_435_456;

/** Each budget's share of the pool, in sixteenths. */
const SHARES = {
  /** Partially received client requests, on all listeners. */
  requests: 2,
  /** Produce requests that have been accepted and have no response yet. */
  produce: 2,
  /** Batches that are being decompressed. */
  decompression: 1,
  /** Entries that are waiting to be written to the journal. */
  journal: 4,
  /** Entries that have been read for followers or sent to them, and are not acknowledged yet. */
  replication: 1,
  /** Partially received messages on the peer listener. */
  peer_requests: 1,
  /** Records in fetch responses. */
  fetch: 2,
  /** Records in consume streams. */
  consume: 2,
  /** Responses that clients have not read, on all listeners. */
  responses: 1,
} as const;

const SHARES_TOTAL = Object.values(SHARES).reduce<number>((sum, share) => sum + share, 0);

export type BudgetName = keyof typeof SHARES;

/** One named part of the pool. The budget only counts bytes; its user decides whether to wait, reject or evict. */
export class MemoryBudget {
  readonly limitBytes: number;
  #usedBytes = 0;
  #measure: (() => number) | undefined;

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes + (this.#measure?.() ?? 0);
  }

  /** Remaining bytes. Negative while the budget is exceeded. */
  get freeBytes(): number {
    return this.limitBytes - this.usedBytes;
  }

  /** Returns whether `bytes` more would stay within the limit. An unused budget accepts any size. */
  fits(bytes: number): boolean {
    return bytes <= this.freeBytes || this.usedBytes === 0;
  }

  /** Adds `bytes` to the usage without checking the limit. A negative number releases memory. */
  add(bytes: number): void {
    this.#usedBytes += bytes;
  }

  /** Takes the usage from a component that already counts its own bytes. */
  measureWith(measure: () => number): void {
    this.#measure = measure;
  }
}

export class MemoryPool {
  readonly budgets: Readonly<Record<BudgetName, MemoryBudget>>;

  constructor(totalBytes: number = MEMORY_POOL_BYTES_DEFAULT) {
    const budgets = Object.entries(SHARES).map(([name, share]) => [
      name,
      new MemoryBudget(Math.floor((totalBytes * share) / SHARES_TOTAL)),
    ]);
    this.budgets = Object.fromEntries(budgets) as Record<BudgetName, MemoryBudget>;
  }
}
