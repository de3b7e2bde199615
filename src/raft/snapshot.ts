/**
 * Raft snapshot transfer (InstallSnapshot, Raft section 7). A follower receives a snapshot if the leader has
 * already compacted the entries that the follower needs.
 *
 * One chunk is in flight at a time. The first chunk is empty and asks how many bytes the follower already has. A
 * transfer can therefore resume after a disconnect, or under a new leader with the same snapshot. A snapshot
 * contains no records. The records are in the log entries after the snapshot, and AppendEntries replicates those
 * entries.
 */

import { invariant } from '../base/invariant.js';
import { checkOneLeader } from './safety-checks.js';
import type { InstallSnapshot, SnapshotReply } from './messages.js';
import type { Progress } from './progress.js';
import { SnapshotAssembler } from './snapshot-assembler.js';
import { becomeFollower, type RaftState } from './state.js';
import type { BrokerId } from './types.js';

const EMPTY = new Uint8Array(0);

/**
 * Sends the next snapshot chunk to a follower. If no transfer is in progress, starts a transfer of the latest
 * snapshot.
 */
export function sendChunk(state: RaftState, nowMs: number, peer: BrokerId, progress: Progress): void {
  if (progress.sending === undefined) {
    invariant(state.log.snapshot !== undefined, 'a compacted log must have a snapshot (I14)');
    progress.toSnapshot(state.log.snapshot);
  }
  const { sending } = progress;
  invariant(sending !== undefined, 'cannot send a snapshot chunk: no snapshot transfer is in progress');
  const { snapshot, checksum, nextByte } = sending;
  const endByte = (nextByte ?? 0) + state.config.tuning.snapshotChunkBytes;
  const chunk = nextByte === undefined ? EMPTY : snapshot.data.subarray(nextByte, endByte);
  state.messages.push({
    kind: 'installSnapshot',
    from: state.config.id,
    to: peer,
    term: state.term,
    snapshotIndex: snapshot.index,
    snapshotTerm: snapshot.term,
    checksum,
    membership: snapshot.membership,
    totalBytes: snapshot.data.length,
    offset: nextByte ?? 0,
    chunk,
  });
  progress.sentChunk(nowMs, chunk.length);
}

/** Handles a follower's response to a snapshot chunk. */
export function onSnapshotReply(state: RaftState, nowMs: number, reply: SnapshotReply): void {
  if (reply.term > state.term) {
    becomeFollower(state, nowMs, reply.term, undefined);
    return;
  }
  const progress = state.leadership?.progress.get(reply.from);
  if (progress === undefined || reply.term < state.term) return;
  if (reply.installed) progress.installed(reply.snapshotIndex);
  else progress.receivedBytes(nowMs, reply);
}

/** Handles a snapshot chunk. After the last chunk, replaces the log with the snapshot. */
export function onInstallSnapshot(state: RaftState, nowMs: number, chunk: InstallSnapshot): void {
  if (chunk.term < state.term) {
    reply(state, chunk, false);
    return;
  }
  checkOneLeader(state, chunk);
  becomeFollower(state, nowMs, chunk.term, chunk.from);
  const { log } = state;
  if (chunk.snapshotIndex <= log.commitIndex || log.termAt(chunk.snapshotIndex) === chunk.snapshotTerm) {
    // The log already contains the snapshot's last entry and therefore all earlier ones, so keep the log (B19).
    if (log.commitTo(chunk.snapshotIndex) && state.config.persistCommit) state.hardStateDirty = true;
    state.incomingSnapshot = undefined;
    reply(state, chunk, true);
    return;
  }
  if (chunk.totalBytes > state.config.tuning.snapshotBytesMax) return;
  if (state.incomingSnapshot?.matches(chunk) !== true) state.incomingSnapshot = new SnapshotAssembler(chunk);
  state.incomingSnapshot.addChunk(chunk);
  const { data } = state.incomingSnapshot;
  // Discard a snapshot with a bad checksum, so that the leader restarts the transfer.
  if (data === 'damaged') state.incomingSnapshot = undefined;
  if (data === 'damaged' || data === 'incomplete') {
    reply(state, chunk, false);
    return;
  }
  const { snapshotIndex: index, snapshotTerm: term, membership } = chunk;
  state.incomingSnapshot = undefined;
  state.hardStateDirty = true;
  log.restore({ index, term, membership, data });
  reply(state, chunk, true);
}

/** Queues an InstallSnapshot response. The response is sent after the reported state is durable. */
function reply(state: RaftState, chunk: InstallSnapshot, installed: boolean): void {
  const { snapshotIndex, snapshotTerm, checksum } = chunk;
  state.messagesAfterPersist.push({
    kind: 'snapshotReply',
    from: state.config.id,
    to: chunk.from,
    term: state.term,
    snapshotIndex,
    snapshotTerm,
    checksum,
    receivedBytes: state.incomingSnapshot?.matches(chunk) === true ? state.incomingSnapshot.receivedBytes : 0,
    installed,
  });
}
