/**
 * The state machine of the metadata group. Buffers appended commands and applies each command after Raft commits
 * it. Also decides when to take a snapshot.
 */

import { invariant } from '../base/invariant.js';
import type { Snapshot } from '../raft/log.js';
import { decodeMembership, type Membership } from '../raft/membership.js';
import { asLogIndex, type Entry, ENTRY_KIND, type LogIndex } from '../raft/types.js';
import { decodeClusterSnapshot, encodeClusterSnapshot } from './cluster-snapshot.js';
import { ClusterState } from './cluster-state.js';
import type { ClusterChange } from './cluster-types.js';
import { type ClusterCommand, type CommandResult, decodeCommand } from './commands.js';

/** Thresholds that control how often the metadata group takes a snapshot. */
export interface SnapshotPolicy {
  /**
   * Number of entries to retain after the snapshot index, so that a slightly lagging broker can catch up without a
   * snapshot.
   */
  readonly retainedEntries: number;
  /** A snapshot is taken after this many entries have been applied since the last snapshot. */
  readonly intervalEntries: number;
  /**
   * A snapshot is taken after this many bytes of commands have been applied since the last snapshot, regardless of
   * the entry count.
   */
  readonly intervalBytes: number;
}

/**
 * Default snapshot thresholds. Each snapshot contains the full state, which for 1,000 partitions is about as large
 * as `intervalEntries` log entries. Replaying that many entries on restart takes milliseconds.
 */
const DEFAULT_SNAPSHOT_POLICY: SnapshotPolicy = {
  retainedEntries: 256,
  intervalEntries: 1_024,
  intervalBytes: 8_388_608,
};

/** An uncommitted entry: a metadata command or a membership change of the metadata group. */
type Pending = { readonly index: LogIndex; readonly bytes: number } & (
  | { readonly command: ClusterCommand }
  | { readonly membership: Membership }
);

/** The result of applying one entry. */
export interface Applied {
  readonly index: LogIndex;
  readonly result: CommandResult;
  readonly changes: readonly ClusterChange[];
}

export class ClusterLog {
  readonly #policy: SnapshotPolicy;
  #state = new ClusterState();
  #pending: Pending[] = [];
  #committedIndex = asLogIndex(0);
  /**
   * Index of the last entry reflected in the state. It can exceed the commit index after a snapshot is restored.
   */
  #stateIndex = asLogIndex(0);
  /** Index of the last entry discarded by Raft log compaction. */
  #compactedIndex = asLogIndex(0);
  /** Total size of the entries applied since the last snapshot. */
  #bytesApplied = 0;

  constructor(policy: SnapshotPolicy = DEFAULT_SNAPSHOT_POLICY) {
    this.#policy = policy;
  }

  /**
   * The current cluster metadata. `committedTo` mutates the returned object. `restored` replaces the object when it
   * loads a newer snapshot.
   */
  get state(): ClusterState {
    return this.#state;
  }

  appended({ index, kind, payload }: Entry): void {
    invariant(
      index > this.#compactedIndex,
      'the index of an appended entry must be greater than the snapshot index',
      { index },
    );
    if (index <= this.#stateIndex) return;
    const bytes = payload.length;
    if (kind === ENTRY_KIND.CLUSTER_COMMAND) {
      this.#pending.push({ index, bytes, command: decodeCommand(payload) });
    }
    if (kind === ENTRY_KIND.MEMBERSHIP) {
      this.#pending.push({ index, bytes, membership: decodeMembership(payload) });
    }
  }

  truncatedFrom(index: LogIndex): void {
    this.#pending = this.#pending.filter((pending) => pending.index < index);
  }

  /** Applies every entry up to `index`, in order. */
  committedTo(index: LogIndex): readonly Applied[] {
    const due = this.#pending.filter((pending) => pending.index <= index);
    this.#pending = this.#pending.slice(due.length);
    const applied = due.map((pending) => this.#apply(pending));
    if (index > this.#committedIndex) this.#committedIndex = index;
    if (index > this.#stateIndex) this.#stateIndex = index;
    return applied;
  }

  /** Returns the log index for the next snapshot, or 0 if no snapshot is due. */
  compactable(): LogIndex {
    const { retainedEntries, intervalEntries, intervalBytes } = this.#policy;
    const behind = this.#committedIndex - this.#compactedIndex - retainedEntries;
    const due = behind > intervalEntries || (behind > 0 && this.#bytesApplied > intervalBytes);
    return asLogIndex(due ? this.#committedIndex - retainedEntries : 0);
  }

  /**
   * Serializes the current state. The result is valid as snapshot data for any applied index.
   *
   * @param appliedIndex The index last passed to `committedTo`.
   */
  snapshot(appliedIndex: LogIndex): Uint8Array {
    invariant(appliedIndex === this.#committedIndex, 'a snapshot must be taken at the applied index', {
      appliedIndex,
      committedIndex: this.#committedIndex,
    });
    return encodeClusterSnapshot({ appliedIndex: this.#stateIndex, state: this.#state });
  }

  /**
   * Restores the state from a snapshot. The entries after the snapshot index are then appended again. Entries that
   * the state already includes are not applied or reported a second time.
   *
   * The leader's snapshot can be older than this broker's current state. In that case the current state is kept,
   * because a rollback would make the broker recreate deleted topics.
   */
  restored({ index, data }: Snapshot): void {
    const { appliedIndex, state } = decodeClusterSnapshot(data);
    invariant(
      appliedIndex >= index,
      'invalid snapshot: the applied index in the snapshot data is less than the snapshot index (I14)',
      {
        appliedIndex,
        index,
      },
    );
    invariant(index >= this.#committedIndex, 'the applied index must not decrease (I13)', { index });
    if (appliedIndex > this.#stateIndex) {
      this.#state = state;
      this.#stateIndex = appliedIndex;
    }
    this.#pending = [];
    this.#committedIndex = index;
    this.#compactedIndex = index;
    this.#bytesApplied = 0;
  }

  /** Records that a local snapshot has replaced the entries up to `index`. */
  compactedTo(index: LogIndex): void {
    invariant(index <= this.#committedIndex, 'only committed entries may be compacted', { index });
    if (index <= this.#compactedIndex) return;
    this.#compactedIndex = index;
    this.#bytesApplied = 0;
  }

  #apply(pending: Pending): Applied {
    const { index } = pending;
    this.#bytesApplied += pending.bytes;
    if ('command' in pending) return { index, ...this.#state.apply(pending.command) };
    const changes = this.#state.clusterMembershipCommitted(index, pending.membership);
    return { index, result: { ok: true }, changes };
  }
}
