/** One replica of one partition on this broker: appends, reads, and waits at the high watermark. */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import type { TopicConfig } from '../../cluster/topic-config.js';
import { encodeDeleteRecords } from '../../log/delete-records.js';
import type { ConsumerGroupOffset } from '../../log/consumer-group-offset.js';
import { PartitionLog } from '../../log/partition-log.js';
import type { SequenceVerdict } from '../../log/producer-state.js';
import type { WriteTimes } from '../../metrics/write-phases.js';
import type { Snapshot } from '../../raft/log.js';
import { type Entry, ENTRY_KIND, type LogIndex } from '../../raft/types.js';
import { type BatchHeader, stampBatch } from '../../records/batch-header.js';
import type { TimedOffset } from '../../records/batch-time.js';
import { asOffset, type Offset } from '../../records/offset.js';
import type { MachineState } from '../../storage/segments/stored-group.js';
import type { Decompress } from '../base/broker-options.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup, GroupMachine } from '../multiraft/raft-group.js';
import { checkSnapshotForm } from '../base/known-forms.js';
import { OffsetCommits, type RequestedCommit } from './offset-commits.js';
import { OffsetPolls } from './offset-polls.js';
import { append, committed, durable, type Proposal } from '../multiraft/proposals.js';
import { readBatches, readFirstAtTime } from './read-batches.js';
import { confirmed } from '../multiraft/reads.js';
import { offsetOutOfRange, refusedSequence, tooManyConsumerGroups } from '../base/errors.js';

/** Bytes that the consumer groups of one partition may take, half a million of them; beyond it none is added. */
export const CONSUMER_GROUP_BYTES_MAX = 33_554_432;

/** How much must have happened before a produce is answered: none, the leader's disk, a quorum. */
export type Acks = 'none' | 'leader' | 'all';

export interface Produced {
  /** Undefined with acks none: nothing is promised. */
  readonly baseOffset: Offset | undefined;
  readonly term: number;
  readonly recordCount: number;
  /** The batch was there already: offset and term are those of the first time. */
  readonly isDuplicate: boolean;
  /** The time that all records of the batch have, where the topic, or the producer, wants that of the broker. */
  readonly appendedMs?: number;
}

export interface ProduceOptions {
  readonly acks: Acks;
  readonly timeoutMs: number;
  readonly times: WriteTimes;
  readonly appended?: (() => void) | undefined;
}

export interface Fetched {
  /** Record batches in offset order; the first may begin below the offset asked for. */
  readonly batches: readonly Uint8Array[];
  readonly highWatermark: Offset;
  readonly logStartOffset: Offset;
}

type Duplicate = Extract<SequenceVerdict, { readonly kind: 'duplicate' }>;
type Refusal = Extract<SequenceVerdict, { readonly kind: 'outOfOrder' | 'fenced' }>;

export class PartitionHost implements GroupMachine {
  /** As the metadata has it now. */
  assignment: PartitionAssignment;
  readonly log = new PartitionLog();
  readonly #clock: Clock;
  readonly #commits: OffsetCommits;
  readonly #polls: OffsetPolls;
  readonly #elsewhere: () => BellwetherError;
  readonly #config: () => TopicConfig;
  #group: RaftGroup | undefined;
  #isDropped = false;

  constructor(
    assignment: PartitionAssignment,
    clock: Clock,
    elsewhere: () => BellwetherError,
    config: () => TopicConfig,
  ) {
    this.assignment = assignment;
    this.#clock = clock;
    this.#commits = new OffsetCommits(clock);
    this.#elsewhere = elsewhere;
    this.#config = config;
    this.#polls = new OffsetPolls(clock);
  }

  /** Called once, when the group of this machine is made. */
  attach(group: RaftGroup): void {
    this.#group = group;
  }

  get group(): RaftGroup {
    if (this.#group === undefined) throw this.#elsewhere();
    return this.#group;
  }

  get segmentBytes(): number {
    return this.#config().segment_bytes;
  }

  /** What is compacted needs segments of its own. */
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

  /** @throws UnknownFormError for a snapshot of a later release. */
  restored(snapshot: Snapshot): void {
    checkSnapshotForm(this.assignment.group, snapshot.data);
    this.log.restored(snapshot);
    this.#polls.wakeBelow(this.log.highWatermark);
  }

  checkpoint(storedTo: LogIndex, segmentStarts: readonly LogIndex[]): MachineState | undefined {
    return this.log.checkpoint(storedTo, segmentStarts);
  }

  resumed(state: MachineState): LogIndex {
    return this.log.resumed(state.data);
  }

  /** Nothing more happens here: whoever waits is sent elsewhere (I19). */
  dropped(): void {
    this.#isDropped = true;
    this.#group?.dropped();
    this.endPolls();
  }

  /** Answers whoever waits for a record with none. */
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
    if (this.log.committedTo(index, this.#commits.settled)) this.#polls.wakeBelow(this.log.highWatermark);
  }

  /**
   * Appends one validated batch; the leader stamps offset and term into it in place. A batch of an
   * idempotent producer that is in the log already is not appended again, but acknowledged as the first
   * one is: never before that one is.
   *
   * `appended` is called once the batch has its place in the log. `times` gets what comes about here.
   */
  async produce(
    batch: Uint8Array,
    header: BatchHeader,
    { acks, timeoutMs, times, appended }: ProduceOptions,
  ): Promise<Produced> {
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    let verdict = this.#sequenceOf(header);
    if (isRefusal(verdict)) {
      // One that was deposed and does not know it must not refuse for good what its successor would take.
      await this.confirmLeadership(timeoutMs);
      verdict = this.#sequenceOf(header);
      if (isRefusal(verdict)) throw refusedSequence(verdict, header, this.assignment);
    }
    const leftMs = deadlineMs - this.#clock.monotonicMs();
    if (verdict.kind === 'duplicate') return this.#acknowledgeAgain(verdict, header, acks, leftMs);
    // No wait from the look at the sequence to the append: batches in flight follow each other.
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

  #sequenceOf(header: BatchHeader): SequenceVerdict {
    return header.producerId < 0 ? { kind: 'next' } : this.log.producers.check(header);
  }

  /** Answers a batch that is in the log as the one that came first is answered, and no earlier. */
  async #acknowledgeAgain(
    { batch, index }: Duplicate,
    { recordCount }: BatchHeader,
    acks: Acks,
    timeoutMs: number,
  ): Promise<Produced> {
    const { baseOffset, term } = batch;
    if (acks === 'none') return { baseOffset: undefined, term, recordCount, isDuplicate: true };
    const { group } = this;
    const isThere = index === undefined || (acks === 'leader' && index <= group.raft.durableIndex);
    if (!isThere) {
      const proposal = { group, subject: this.assignment, elsewhere: this.#elsewhere };
      const wait = acks === 'all' ? committed : durable;
      await wait(this.#clock, proposal, { index, term }, timeoutMs);
    }
    return { baseOffset, term, recordCount, isDuplicate: true };
  }

  /**
   * Stores a consumer group's offset, or deletes it; resolves with the entry's index once it took effect.
   *
   * @throws BellwetherError TOO_MANY_CONSUMER_GROUPS for a new group, or as OffsetCommits.commit.
   */
  async commitOffset(commit: RequestedCommit, timeoutMs: number): Promise<LogIndex> {
    const isNew = commit.deletes !== true && this.log.committedOffset(commit.group) === undefined;
    if (isNew && this.log.consumerGroupBytes >= CONSUMER_GROUP_BYTES_MAX) {
      throw tooManyConsumerGroups(this.assignment);
    }
    return this.#commits.commit((...entry) => this.#proposal(...entry), commit, timeoutMs);
  }

  /**
   * What a consumer group has committed, once a quorum has confirmed that this replica leads: one that was deposed and
   * does not know it would tell an older offset.
   */
  async committedOffset(consumerGroup: string, timeoutMs: number): Promise<ConsumerGroupOffset | undefined> {
    await this.confirmLeadership(timeoutMs);
    return this.log.committedOffset(consumerGroup);
  }

  /**
   * Deletes all records below `before`, or all committed ones; resolves with the log start offset once that
   * is committed. Nothing is left to do when the log begins there already.
   *
   * @throws BellwetherError OFFSET_OUT_OF_RANGE beyond the high watermark: only what is committed may go.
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
   * Resolves once a quorum has confirmed that this replica leads: the log then has all that was
   * acknowledged before the call. Fails as `confirmed` of reads.ts.
   */
  confirmLeadership(timeoutMs: number): Promise<void> {
    const { group, assignment } = this;
    const read = { group, subject: assignment, elsewhere: this.#elsewhere };
    return confirmed(this.#clock, read, timeoutMs);
  }

  /** Waits up to `waitMs` for a committed record at `offset`, or until `signal` is aborted. @throws As `checkOffset` */
  async poll(offset: number, waitMs: number, signal?: AbortSignal): Promise<void> {
    this.checkOffset(offset);
    if (offset >= this.log.highWatermark && waitMs > 0)
      await this.#polls.reached(asOffset(offset), waitMs, signal);
  }

  /**
   * Reads committed batches from `offset` on, up to `bytesMax` (the first batch always).
   *
   * @throws BellwetherError OFFSET_OUT_OF_RANGE below the log start or beyond the log end.
   */
  async fetch(offset: number, bytesMax: number): Promise<Fetched> {
    if (this.#isDropped) throw this.#elsewhere();
    this.checkOffset(offset);
    const from = asOffset(offset);
    const first = this.log.indexOfOffset(from);
    const { highWatermark, logStartOffset } = this.log;
    if (first === undefined) return { batches: [], highWatermark, logStartOffset };
    const { log, appliedIndex } = this.group;
    const batches = await readBatches(log, { first, last: appliedIndex, offset: from, bytesMax });
    return { batches, highWatermark, logStartOffset };
  }

  /** The first committed record with at least this timestamp, in offset order; undefined when there is none. */
  async firstAtTime(timestampMs: number, decompress: Decompress): Promise<TimedOffset | undefined> {
    const { log, appliedIndex } = this.group;
    const found = await readFirstAtTime(log, this.log, appliedIndex, { timestampMs, decompress });
    if (this.#isDropped || found === 'gone') throw this.#elsewhere();
    return found;
  }

  /** True once the high watermark has moved; false when it does not within `waitMs`, or nothing may wait. */
  async advanced(waitMs: number): Promise<boolean> {
    const { highWatermark } = this.log;
    await this.#polls.reached(highWatermark, waitMs);
    return !this.#isDropped && this.log.highWatermark > highWatermark;
  }

  /**
   * Calls back once there may be something to read at `offset`: records, or the end of this replica. At once when
   * there is already. The returned function stops waiting. The caller bounds how many wait.
   */
  onReached(offset: number, woken: () => void): () => void {
    if (this.#isDropped || offset < this.log.highWatermark) woken();
    return this.#polls.add(asOffset(offset), woken);
  }

  /** @throws BellwetherError OFFSET_OUT_OF_RANGE below the log start or, where this replica leads, beyond the log end */
  checkOffset(offset: number): void {
    const { logStartOffset, logEndOffset } = this.log;
    // A follower may not have heard yet of records that a reader has seen at the leader.
    const end = this.leads ? logEndOffset : Infinity;
    if (offset >= logStartOffset && offset <= end) return;
    throw this.#outOfRange(offset, logEndOffset);
  }

  #proposal(kind: Proposal['kind'], payload: Uint8Array): Proposal {
    return { group: this.group, subject: this.assignment, kind, payload, elsewhere: this.#elsewhere };
  }

  #outOfRange(offset: number, end: Offset): BellwetherError {
    return offsetOutOfRange(this.assignment, this.log, offset, end);
  }
}

function isRefusal(verdict: SequenceVerdict): verdict is Refusal {
  return verdict.kind === 'outOfOrder' || verdict.kind === 'fenced';
}
