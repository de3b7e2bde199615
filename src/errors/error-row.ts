/** The columns of the error table. */

/** Whether a failed request took effect. */
export type Outcome = 'NOT_APPLIED' | 'UNKNOWN' | 'APPLIED';

/**
 * How a client may retry a failed request.
 * - `never`: a retry fails in the same way until the cause is fixed.
 * - `same_broker`: retry on the same broker after a backoff.
 * - `refresh_metadata`: refresh metadata to find the leader, then retry.
 * - `unknown_outcome`: the request may have been applied, so retry it only if it is idempotent.
 */
export type RetryClass = 'never' | 'same_broker' | 'refresh_metadata' | 'unknown_outcome';

/** The definition of one error reason. */
export interface ErrorRow {
  /** gRPC status code (google.rpc.Code). */
  readonly code: number;
  readonly outcome: Outcome;
  readonly retry: RetryClass;
  /** Description of the error, as a sentence. */
  readonly meaning: string;
  /** Recommended action, as a sentence. */
  readonly action: string;
}
