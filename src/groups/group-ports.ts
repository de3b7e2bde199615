/** What a consumer group needs of its coordinator. */

import type { GroupMetadata } from './membership.js';

export interface GroupClock {
  monotonicMs(): number;
  /** The returned function cancels. */
  schedule(delayMs: number, callback: () => void): () => void;
  newUuid(): string;
}

export interface GroupPorts {
  readonly clock: GroupClock;
  /**
   * Stores the next generation: one that the group never had. Rejects when that is not certain. `wishes` are what the
   * members have said of what they want, each in each way in which it could be assigned. Undefined when the group has had
   * the last one.
   */
  nextGeneration(subscriptions: readonly Uint8Array[]): Promise<number | undefined>;
  /**
   * Keeps what the members have in a generation, for the next coordinator; undefined once there is nothing to keep. Nobody
   * waits for it: a coordinator that finds nothing has all members join anew.
   */
  storeMetadata(generation: number, group: GroupMetadata | undefined): void;
  /** Resolves once it is certain that nobody else coordinates the group yet; else rejects. */
  confirm(): Promise<void>;
  /** The group cannot go on here, and has sent its members away. */
  failed(): void;
}
