/**
 * Tracks superseded journal entries. An entry is superseded when a later durable frame makes it obsolete: either a
 * snapshot that covers the entry, or a DROP_GROUP frame for its Raft group. Recovery always replays the later
 * frame, so a superseded entry is never read again.
 *
 * Superseded entries are not copied into segments. A segment that contains only superseded entries can be truncated
 * before the copier reaches the later frame. Deleting records can therefore free space even when the disk is too
 * full for copying.
 */
import { asLogIndex, type RaftGroupId, type LogIndex } from '../../raft/types.js';

export class SupersededEntries {
  /** Log index of the newest durable snapshot of each Raft group. */
  readonly #snapshots = new Map<RaftGroupId, LogIndex>();
  /** For each Raft group, the number of durable DROP_GROUP frames that the segment copier has not processed yet. */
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
   * Returns the log index of the Raft group's last superseded entry, or Infinity if the group being copied was
   * dropped.
   */
  upTo(group: RaftGroupId): number {
    return this.#dropsAhead.has(group) ? Infinity : (this.#snapshots.get(group) ?? asLogIndex(0));
  }
}
