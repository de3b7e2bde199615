/**
 * Tracks journal entries that are superseded by a later durable frame: a snapshot that covers them, or the deletion
 * of their Raft group. Recovery always replays that frame, so these entries are never read again.
 *
 * Superseded entries do not need to be copied into segments, and a segment that contains only such entries can be
 * truncated before the copier reaches the superseding frame. Record deletion can therefore free space even when the
 * disk is too full for copying.
 */
import { asLogIndex, type RaftGroupId, type LogIndex } from '../../raft/types.js';

export class SupersededEntries {
  /** Log index of the newest durable snapshot of each Raft group. */
  readonly #snapshots = new Map<RaftGroupId, LogIndex>();
  /** Number of durable DROP_GROUP frames per Raft group that the copier has not reached yet. */
  readonly #dropsAhead = new Map<RaftGroupId, number>();

  /** Records that a Raft group has a durable snapshot at `index`. Snapshot indexes never decrease. */
  installed(group: RaftGroupId, index: LogIndex): void {
    this.#snapshots.set(group, index);
  }

  /** Records that a Raft group was durably dropped. A new group can reuse its ID. */
  dropped(group: RaftGroupId): void {
    this.#snapshots.delete(group);
    this.#dropsAhead.set(group, (this.#dropsAhead.get(group) ?? 0) + 1);
  }

  /** Records that the copier reached a DROP_GROUP frame. Later frames with this ID belong to a new Raft group. */
  dropTaken(group: RaftGroupId): void {
    const left = (this.#dropsAhead.get(group) ?? 0) - 1;
    if (left > 0) this.#dropsAhead.set(group, left);
    else this.#dropsAhead.delete(group);
  }

  /**
   * Returns the log index up to which the entries being copied are superseded, or Infinity if the Raft group was
   * dropped.
   */
  upTo(group: RaftGroupId): number {
    return this.#dropsAhead.has(group) ? Infinity : (this.#snapshots.get(group) ?? asLogIndex(0));
  }
}
