/**
 * `Ready`, the batch of work that the Raft core returns to its caller.
 *
 * The caller must process each `Ready` in this order:
 * 1. Make `entries` readable through the `EntrySource`. Write `hardState`, `snapshot` and `entries`, in that order,
 *    after all earlier writes. If the log contains the snapshot's index and term, the snapshot replaces the entries
 *    up to that index. Otherwise, it replaces the whole log. An entry at an existing index replaces that entry and
 *    all later ones.
 * 2. Send `messages` immediately. They do not depend on the write.
 * 3. After all writes up to `sequence` are durable, send `messagesAfterPersist` and call `persisted(sequence)`. If
 *    those writes are already durable, send the messages immediately.
 * 4. Apply the committed entries up to `commitIndex`.
 * 5. Serve `confirmedReads` from the applied state, and fail `rejectedReads`.
 *
 * The caller can take another `Ready` before an earlier write completes. Writes must complete in order.
 */

import type { Snapshot } from './log.js';
import type { Message } from './messages.js';
import type { ConfirmedRead, RaftState, ReadId } from './state.js';
import { asLogIndex, type Entry, type HardState, type LogIndex } from './types.js';

export interface Ready {
  /**
   * Sequence number of the latest storage write, including the write in this `Ready`, if any. The value is 0 before
   * the first write.
   */
  readonly sequence: number;
  /**
   * The hard state to persist, or undefined if there is nothing to write. Its commit index covers only entries from
   * earlier writes, so a torn write cannot leave the commit index ahead of the log.
   */
  readonly hardState: HardState | undefined;
  /** A new snapshot to persist, created by local compaction or received from the leader. */
  readonly snapshot: Snapshot | undefined;
  readonly entries: readonly Entry[];
  readonly messages: readonly Message[];
  readonly messagesAfterPersist: readonly Message[];
  /** The commit index (inclusive). */
  readonly commitIndex: LogIndex;
  /** Reads that a quorum has confirmed. Their read indexes are at most `commitIndex`. */
  readonly confirmedReads: readonly ConfirmedRead[];
  /** Reads that were pending when this replica lost leadership. */
  readonly rejectedReads: readonly ReadId[];
}

/**
 * Returns whether a separate write is needed to persist the commit index. The commit index in a write never covers
 * the entries in that same write.
 *
 * The commit index must be persisted when the active membership commits. Otherwise, a restarted replica could wait
 * for votes from removed voters. With `persistCommit`, every change of the commit index must be persisted.
 */
function needsCommitWrite({ config, log, commitWritten }: RaftState): boolean {
  const { membershipIndex, commitIndex, submittedIndex } = log;
  const known = Math.min(commitIndex, submittedIndex);
  if (config.persistCommit) return known > commitWritten;
  return membershipIndex > commitWritten && membershipIndex <= known;
}

/** Records that the current write persists the commit index `commit`. */
function recordCommitWrite(state: RaftState, commit: LogIndex): void {
  const { membershipIndex } = state.log;
  if (state.commitWritten < membershipIndex && membershipIndex <= commit) {
    state.membershipSequence = state.writeSequence;
  }
  if (commit > state.commitWritten) state.commitWritten = commit;
}

/** Builds a `Ready` from the pending work in `state` and clears that work. */
export function takeReady(state: RaftState): Ready {
  const { log } = state;
  const writes = state.hardStateDirty || log.hasUnwritten || needsCommitWrite(state);
  if (writes) state.writeSequence += 1;
  const writtenBefore = log.submittedIndex;
  const { snapshot, entries } = log.takeUnwritten(state.writeSequence);
  const commit = asLogIndex(Math.min(log.commitIndex, writtenBefore));
  if (writes) recordCommitWrite(state, asLogIndex(Math.max(commit, snapshot?.index ?? 0)));
  const ready: Ready = {
    sequence: state.writeSequence,
    hardState: writes ? { term: state.term, votedFor: state.votedFor, commit } : undefined,
    snapshot,
    entries,
    messages: state.messages,
    messagesAfterPersist: state.messagesAfterPersist,
    commitIndex: log.commitIndex,
    confirmedReads: state.confirmedReads,
    rejectedReads: state.rejectedReads,
  };
  state.hardStateDirty = false;
  state.messages = [];
  state.messagesAfterPersist = [];
  state.confirmedReads = [];
  state.rejectedReads = [];
  return ready;
}
