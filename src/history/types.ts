/**
 * Types for a history of client operations: sends, polls and their results. A history contains no broker-internal
 * state.
 */

/** Fields common to all operations. */
interface OperationBase {
  /**
   * ID of the client (a Jepsen process) that performed the operation. A process runs one operation at a time, and
   * the history lists its operations in execution order. Operations of different processes can be interleaved
   * arbitrarily.
   */
  readonly process: number;
  /** Name of the partition that the operation used. The recorder chooses the naming scheme. */
  readonly key: string;
  /** Start time in milliseconds on a shared clock. Informational only, because the checker uses history order. */
  readonly invokedAtMs: number;
}

/**
 * The outcome of a send as observed by the client.
 * - `ok`: acknowledged. The value is permanently in the log.
 * - `failed`: rejected. The value was not appended and never will be.
 * - `unknown`: the value may or may not be appended, now or later. Causes include a timeout, a lost connection, and
 *   a send that was still in flight when the history ended.
 */
export type SendOutcome = 'ok' | 'failed' | 'unknown';

/** An attempt to append one value. Values must be unique within a key. */
export interface Send extends OperationBase {
  readonly kind: 'send';
  /** Completion time, or undefined if no response was received. */
  readonly completedAtMs: number | undefined;
  readonly outcome: SendOutcome;
  readonly value: number;
  /** The acknowledged offset, or undefined if the client did not receive one. */
  readonly offset?: number | undefined;
}

/** An offset and the value read at that offset. */
export type ReadRecord = readonly [offset: number, value: number];

/**
 * A read of consecutive records. The next poll by the same process on the same key continues after the last record.
 */
export interface Poll extends OperationBase {
  readonly kind: 'poll';
  readonly completedAtMs: number;
  /** Whether the poll succeeded. A failed poll returns no records and does not change the position. */
  readonly outcome: 'ok' | 'failed';
  /** The requested start offset (inclusive). */
  readonly from: number;
  /**
   * The records in the order returned. Can be empty, because a poll is not guaranteed to see the latest records.
   */
  readonly records: readonly ReadRecord[];
}

/**
 * Resets a process's read position for `key`, like a consumer's `assign` call. The next poll by the process can
 * start at any offset.
 */
export interface Assign extends OperationBase {
  readonly kind: 'assign';
  readonly completedAtMs: number;
}

export type Operation = Send | Poll | Assign;
