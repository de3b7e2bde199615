/**
 * This broker's replica of one partition. Handles appends, reads, and long polls that wait for the high watermark
 * to advance.
 */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import type { TopicConfig } from '../../cluster/topic-config.js';
import { encodeDeleteRecords } from '../../log/delete-records.js';
import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import { ShardState } from '../../groups/shard/shard-state.js';
import type { ConsumerGroupOffset, OffsetCommitResult } from '../../log/consumer-group-offset.js';
import { encodeOffsetCommit, type OffsetCommit } from '../../log/offset-commit.js';
import { encodeMigrationStep, type MigrationStep } from '../../log/partition-offsets.js';
import { PartitionLog } from '../../log/partition-log.js';
import type { SequenceCheckResult } from '../../log/producer-state.js';
import type { WriteTimes } from '../../metrics/write-phases.js';
import type { Snapshot } from '../../raft/log.js';
import { type Entry, ENTRY_KIND, type LogIndex } from '../../raft/types.js';
import { type BatchHeader, stampBatch } from '../../records/batch-header.js';
import type { TimedOffset } from '../../records/batch-time.js';
import { asOffset, type Offset } from '../../records/offset.js';
import type { MachineState } from '../../storage/segments/stored-group.js';
import type { Decompress } from '../base/broker-options.js';
import { type Clock, wallTimestampMs } from '../base/clock.js';
import type { RaftGroup, StateMachine } from '../multiraft/raft-group.js';
import { checkSnapshotFormat } from '../base/format-checks.js';
import { EntryResults } from './entry-results.js';
import { OffsetPolls } from './offset-polls.js';
import { append, type ProposalTarget, committed, durable, type Proposal } from '../multiraft/proposals.js';
import { readBatches, readFirstAtTime } from './read-batches.js';
import { confirmed, type Read } from '../multiraft/reads.js';
import {
  fencedGeneration,
  offsetOutOfRange,
  offsetsMigrating,
  sequenceRejected,
  tooManyConsumerGroups,
} from '../base/errors.js';

/**
 * Maximum total size of the committed offsets in one partition below feature level 3. The limit allows about 500,000 consumer groups. At
 * this limit, commits from new groups are rejected.
 */
export const CONSUMER_GROUP_BYTES_MAX = 33_554_432;

/**
 * The acks level of a produce request. 'none' responds immediately, 'leader' responds after the leader's fsync, and
 * 'all' responds after a quorum has fsynced.
 */
export type Acks = 'none' | 'leader' | 'all';

/** An offset commit below feature level 3. The leader assigns the timestamp, except in a deletion that has one. */
export type RequestedCommit = Omit<OffsetCommit, 'committedAtMs'> &
  Partial<Pick<OffsetCommit, 'committedAtMs'>>;

export interface Produced {
  /** Offset of the batch's first record. Undefined with acks=0. */
  readonly baseOffset: Offset | undefined;
  readonly term: number;
  readonly recordCount: number;
  /**
   * Whether the batch is a duplicate of a batch in the log. For a duplicate, the offset and term refer to the
   * original batch.
   */
  readonly isDuplicate: boolean;
  /**
   * Timestamp that the broker assigned to all records in the batch. Set only if the topic or the producer uses log
   * append time.
   */
  readonly appendedMs?: number;
  /** Log start offset of the partition when the write was acknowledged. Set by the produce service. */
  readonly logStartOffset?: Offset;
}

export interface ProduceOptions {
  readonly acks: Acks;
  readonly timeoutMs: number;
  readonly times: WriteTimes;
  readonly appended?: (() => void) | undefined;
}

export interface Fetched {
  /** Record batches in offset order. The first batch may start before the requested offset. */
  readonly batches: readonly Uint8Array[];
  readonly highWatermark: Offset;
  readonly logStartOffset: Offset;
}

type Duplicate = Extract<SequenceCheckResult, { readonly kind: 'duplicate' }>;
type SequenceRejection = Extract<SequenceCheckResult, { readonly kind: 'outOfOrder' | 'fenced' }>;

export class PartitionHost implements StateMachine {
  /** The partition's replica assignment in the current cluster metadata. */
  assignment: PartitionAssignment;
  readonly log: PartitionLog;
  /** Creates the error for a request that needs the leader. */
  readonly notLeaderError: () => BellwetherError;
  readonly #clock: Clock;
  readonly #results: EntryResults;
  readonly #polls: OffsetPolls;
  readonly #config: () => TopicConfig;
  #group: RaftGroup | undefined;
  #isDropped = false;

  constructor(
    assignment: PartitionAssignment,
    clock: Clock,
    notLeaderError: () => BellwetherError,
    config: () => TopicConfig,
  ) {
    this.assignment = assignment;
    this.#clock = clock;
    this.log = new PartitionLog(assignment.topic === GROUPS_TOPIC ? new ShardState() : undefined);
    this.#results = new EntryResults(clock);
    this.notLeaderError = notLeaderError;
    this.#config = config;
    this.#polls = new OffsetPolls(clock);
  }

  /** Connects this state machine to its Raft group. Called once, when the group is created. */
  attach(group: RaftGroup): void {
    this.#group = group;
  }

  get group(): RaftGroup {
    if (this.#group === undefined) throw this.notLeaderError();
    return this.#group;
  }

  get segmentBytes(): number {
    return this.#config().segment_bytes;
  }

  /**
   * Whether journal files may be reused as segments. False for compacted topics, because the log cleaner needs
   * dedicated segment files to rewrite.
   */
  get mayKeepFiles(): boolean {
    return this.#config().cleanup_policy === 0;
  }

  get leads(): boolean {
    return this.group.raft.role === 'leader';
  }

  appended(entry: Entry): void {
    this.log.appended(entry);
  }

  truncatedFrom(index: LogIndex): void {
    this.log.truncatedFrom(index);
  }

  /** @throws UnsupportedFormatError if the snapshot has a format from a newer release. */
  restored(snapshot: Snapshot): void {
    checkSnapshotFormat(this.assignment.group, snapshot.data);
    this.log.restored(snapshot);
    this.#polls.wakeBelow(this.log.highWatermark);
  }

  checkpoint(storedTo: LogIndex, segmentStarts: readonly LogIndex[]): MachineState | undefined {
    return this.log.checkpoint(storedTo, segmentStarts);
  }

  resumed(state: MachineState): LogIndex {
    return this.log.resumed(state.data);
  }

  /**
   * Marks the replica as removed and completes all pending requests, so that clients retry on another broker (I19).
   */
  dropped(): void {
    this.#isDropped = true;
    this.#group?.dropped();
    this.endPolls();
  }

  /** Completes all pending long polls with no records. */
  endPolls(): void {
    this.#polls.wakeAll();
  }

  compactable(): LogIndex {
    return this.log.compactable();
  }

  snapshot(appliedIndex: LogIndex): Uint8Array {
    return this.log.snapshot(appliedIndex);
  }

  compactedTo(index: LogIndex): void {
    this.log.compactedTo(index);
  }

  committedTo(index: LogIndex): void {
    if (this.log.committedTo(index, this.#results.settled)) this.#polls.wakeBelow(this.log.highWatermark);
  }

  /**
   * Appends one validated batch. The leader writes the base offset and term into the batch in place. A duplicate
   * batch from an idempotent producer is not appended again. The duplicate is acknowledged with the original
   * offset, but only after the original batch meets the acks level.
   *
   * `appended` is called when the batch has been appended to the log. `times` receives the timestamp of each write
   * phase.
   */
  async produce(
    batch: Uint8Array,
    header: BatchHeader,
    { acks, timeoutMs, times, appended }: ProduceOptions,
  ): Promise<Produced> {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    let verdict = this.#sequenceOf(header);
    if (isRejection(verdict)) {
      // Confirm leadership first. A stale leader must not return a fatal error for a batch that the current leader
      // would accept.
      await this.confirmLeadership(timeoutMs);
      verdict = this.#sequenceOf(header);
      if (isRejection(verdict)) throw sequenceRejected(verdict, header, this.assignment);
    }
    const leftMs = deadlineMs - this.#clock.monotonicMs();
    if (verdict.kind === 'duplicate') return this.#acknowledgeDuplicate(verdict, header, acks, leftMs);
    // Do not await between the sequence check and the append, so that in-flight batches stay in order.
    const baseOffset = this.log.logEndOffset;
    stampBatch(batch, baseOffset, this.group.raft.term);
    const proposal = this.#proposal(ENTRY_KIND.RECORD_BATCH, batch);
    const place = append(proposal);
    times.appendedMs = this.#clock.monotonicMs();
    appended?.();
    const { recordCount } = header;
    const { term } = place;
    if (acks === 'none') return { baseOffset: undefined, term, recordCount, isDuplicate: false };
    if (acks === 'all') {
      times.durableMs = await committed(this.#clock, proposal, place, leftMs);
      times.replicatedMs = this.#clock.monotonicMs();
    } else {
      await durable(this.#clock, proposal, place, leftMs);
      times.durableMs = this.#clock.monotonicMs();
    }
    return { baseOffset, term, recordCount, isDuplicate: false };
  }

  #sequenceOf(header: BatchHeader): SequenceCheckResult {
    return header.producerId < 0 ? { kind: 'next' } : this.log.producers.check(header);
  }

  /** Acknowledges a duplicate batch after the original batch has met the requested acks level. */
  async #acknowledgeDuplicate(
    { batch, index }: Duplicate,
    { recordCount }: BatchHeader,
    acks: Acks,
    timeoutMs: number,
  ): Promise<Produced> {
    const { baseOffset, term } = batch;
    if (acks === 'none') return { baseOffset: undefined, term, recordCount, isDuplicate: true };
    const { group } = this;
    const isAcknowledged = index === undefined || (acks === 'leader' && index <= group.raft.durableIndex);
    if (!isAcknowledged) {
      const proposal: ProposalTarget = {
        group,
        subject: this.assignment,
        notLeaderError: this.notLeaderError,
      };
      const wait = acks === 'all' ? committed : durable;
      await wait(this.#clock, proposal, { index, term }, timeoutMs);
    }
    return { baseOffset, term, recordCount, isDuplicate: true };
  }

  /** Appends an entry without records, and resolves with the result of applying it. See `EntryResults.apply`. */
  async applyEntry<Result>(kind: Proposal['kind'], payload: Uint8Array, timeoutMs: number): Promise<Result> {
    return (await this.#results.apply(this.#proposal(kind, payload), timeoutMs)).result as Result;
  }

  /**
   * Commits or deletes a consumer group's offset below feature level 3. Resolves with the entry's log index after the
   * entry has been applied.
   *
   * @throws BellwetherError FENCED_GENERATION, TOO_MANY_CONSUMER_GROUPS, NO_LEADER if the partition is sealed, or any
   * error of `EntryResults.apply`.
   */
  async commitOffset(commit: RequestedCommit, timeoutMs: number): Promise<LogIndex> {
    const { offsets } = this.log;
    if (offsets.isSealed) throw offsetsMigrating(this.assignment);
    const isNew = commit.deletes !== true && !offsets.byGroup.has(commit.group);
    if (isNew && offsets.bytes >= CONSUMER_GROUP_BYTES_MAX) throw tooManyConsumerGroups(this.assignment);
    const committedAtMs =
      (commit.deletes === true ? commit.committedAtMs : undefined) ?? wallTimestampMs(this.#clock);
    const proposal = this.#proposal(
      ENTRY_KIND.COMMIT_OFFSETS,
      encodeOffsetCommit({ ...commit, committedAtMs }),
    );
    const { index, result: applied } = await this.#results.apply(proposal, timeoutMs);
    const result = applied as OffsetCommitResult;
    if (result.isSealed) throw offsetsMigrating(this.assignment);
    if (result.fencedBy !== undefined) throw fencedGeneration(this.assignment, commit, result.fencedBy);
    return index;
  }

  /**
   * Returns a consumer group's committed offset below feature level 3, with a linearizable read.
   *
   * @throws BellwetherError NO_LEADER if the partition is sealed, because the coordinator may have a newer offset.
   */
  async committedOffset(consumerGroup: string, timeoutMs: number): Promise<ConsumerGroupOffset | undefined> {
    await this.confirmLeadership(timeoutMs);
    if (this.log.offsets.isSealed) throw offsetsMigrating(this.assignment);
    return this.log.offsets.byGroup.get(consumerGroup);
  }

  /** Resolves after the step has been applied. */
  async migrateOffsets(step: MigrationStep, timeoutMs: number): Promise<void> {
    const proposal = this.#proposal(ENTRY_KIND.MIGRATE_OFFSETS, encodeMigrationStep(step));
    await committed(this.#clock, proposal, append(proposal), timeoutMs);
  }

  /**
   * Deletes all records below offset `before`. If `before` is 'all', deletes up to the high watermark. Resolves
   * with the new log start offset after the deletion is committed. Does nothing if the log start offset is already
   * at or above `before`.
   *
   * @throws BellwetherError OFFSET_OUT_OF_RANGE if `before` is above the high watermark, because only committed
   * records can be deleted.
   */
  async deleteRecords(before: Offset | 'all', timeoutMs: number): Promise<Offset> {
    const { highWatermark, logStartOffset } = this.log;
    const offset = before === 'all' ? highWatermark : before;
    if (offset > highWatermark) throw this.#outOfRange(offset, highWatermark);
    if (offset <= logStartOffset) return logStartOffset;
    const payload = encodeDeleteRecords({ beforeOffset: offset });
    const proposal = this.#proposal(ENTRY_KIND.DELETE_RECORDS, payload);
    const appended = append(proposal);
    await committed(this.#clock, proposal, appended, timeoutMs);
    return asOffset(Math.max(offset, this.log.logStartOffset));
  }

  /**
   * Performs a ReadIndex check: resolves after a quorum has confirmed that this replica is the leader. The log then
   * contains every write that was acknowledged before this call. Throws the same errors as `confirmed` in reads.ts.
   */
  confirmLeadership(timeoutMs: number): Promise<void> {
    const { group, assignment } = this;
    const read: Read = { group, subject: assignment, notLeaderError: this.notLeaderError };
    return confirmed(this.#clock, read, timeoutMs);
  }

  /**
   * Waits up to `waitMs` for a committed record at `offset`, or until `signal` is aborted.
   *
   * @throws BellwetherError OFFSET_OUT_OF_RANGE
   */
  async poll(offset: number, waitMs: number, signal?: AbortSignal): Promise<void> {
    this.checkOffset(offset);
    if (offset >= this.log.highWatermark && waitMs > 0)
      await this.#polls.reached(asOffset(offset), waitMs, signal);
  }

  /**
   * Reads up to `bytesMax` bytes of committed batches, starting at `offset`. The first batch is returned even if it
   * exceeds `bytesMax`.
   *
   * @throws BellwetherError OFFSET_OUT_OF_RANGE if `offset` is below the log start offset or above the log end
   * offset.
   */
  async fetch(offset: number, bytesMax: number): Promise<Fetched> {
    if (this.#isDropped) throw this.notLeaderError();
    this.checkOffset(offset);
    const from = asOffset(offset);
    const first = this.log.indexOfOffset(from);
    const { highWatermark, logStartOffset } = this.log;
    if (first === undefined) return { batches: [], highWatermark, logStartOffset };
    const { log, appliedIndex } = this.group;
    const batches = await readBatches(log, { first, last: appliedIndex, offset: from, bytesMax });
    return { batches, highWatermark, logStartOffset };
  }

  /**
   * Returns the committed record with the lowest offset whose timestamp is at least `timestampMs`. Returns
   * undefined if no record matches.
   */
  async firstAtTime(timestampMs: number, decompress: Decompress): Promise<TimedOffset | undefined> {
    const { log, appliedIndex } = this.group;
    const found = await readFirstAtTime(log, this.log, appliedIndex, { timestampMs, decompress });
    if (this.#isDropped || found === 'gone') throw this.notLeaderError();
    return found;
  }

  /**
   * Waits up to `waitMs` for the high watermark to advance. Returns true if the high watermark advanced. Returns
   * false immediately if too many long polls are waiting.
   */
  async advanced(waitMs: number): Promise<boolean> {
    const { highWatermark } = this.log;
    await this.#polls.reached(highWatermark, waitMs);
    return !this.#isDropped && this.log.highWatermark > highWatermark;
  }

  /**
   * Registers a callback that runs when records may be available at `offset`, or when the replica is removed. The
   * callback runs immediately if either condition already holds. Returns a function that cancels the wait. The
   * caller must limit the number of waiters.
   */
  onReached(offset: number, woken: () => void): () => void {
    if (this.#isDropped || offset < this.log.highWatermark) woken();
    return this.#polls.add(asOffset(offset), woken);
  }

  /** Like `onReached`, but the callback runs each time that the high watermark advances. */
  onChanged(woken: () => void): () => void {
    return this.#polls.add(asOffset(0), woken);
  }

  /**
   * @throws BellwetherError OFFSET_OUT_OF_RANGE if `offset` is below the log start offset. The leader also throws
   * this error if `offset` is above the log end offset.
   */
  checkOffset(offset: number): void {
    const { logStartOffset, logEndOffset } = this.log;
    // Skip the upper bound check on a follower. A consumer that has read from the leader may be ahead of the
    // follower.
    const end = this.leads ? logEndOffset : Infinity;
    if (offset >= logStartOffset && offset <= end) return;
    throw this.#outOfRange(offset, logEndOffset);
  }

  #proposal(kind: Proposal['kind'], payload: Uint8Array): Proposal {
    return {
      group: this.group,
      subject: this.assignment,
      kind,
      payload,
      notLeaderError: this.notLeaderError,
    };
  }

  #outOfRange(offset: number, end: Offset): BellwetherError {
    return offsetOutOfRange(this.assignment, this.log, offset, end);
  }
}

function isRejection(verdict: SequenceCheckResult): verdict is SequenceRejection {
  return verdict.kind === 'outOfOrder' || verdict.kind === 'fenced';
}
