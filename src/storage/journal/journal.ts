/**
 * The journal is the write-ahead log that all Raft groups on a broker share. It is an append-only sequence of files
 * that stores terms, votes and entries in submission order.
 *
 * The journal uses group commit. Only one write batch is written and fsynced at a time. Submissions that arrive
 * during that write form the next batch. After a crash, the journal contains a prefix of the submissions. That
 * prefix includes every submission that was reported as durable.
 */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { invariant } from '../../base/invariant.js';
import type { Snapshot } from '../../raft/log.js';
import { type Entry, type RaftGroupId, type HardState, INITIAL_HARD_STATE } from '../../raft/types.js';
import type { Ballast } from '../space/ballast.js';
import type { EndMarkWriter } from './end-mark-writer.js';
import type { GroupLogContext } from '../raft-log/group-log-context.js';
import { GroupLog } from '../raft-log/group-log.js';
import type { JournalFile } from '../format/journal-file.js';
import { selectLinkingGroups } from './linked-files.js';
import { FRAME_HEADER_BYTES } from '../format/journal-frame.js';
import { type OpenedJournal, openFiles } from './journal-open.js';
import type { JournalListener, JournalOptions } from './journal-options.js';
import type { RecoveredGroup } from './journal-replay.js';
import { JournalWriter, type PlannedWrite } from './journal-writer.js';
import { PayloadCache } from '../raft-log/payload-cache.js';
import { DiskFullRetry } from '../space/disk-full-retry.js';
import { SegmentIndexCache } from '../segments/segment-index-cache.js';
import { Sealer, type SealerOptions } from './sealer.js';
import { SegmentReplacer } from '../segments/segment-replacer.js';
import { attempt } from '../fs/storage-errors.js';
import { type CostedWrite, SubmittedGroup } from './submitted-group.js';
import type { SupersededEntries } from '../segments/superseded-entries.js';

const MEBIBYTE = 1024 * 1024;

const DEFAULT_CHECKPOINT_FILES = 2;
const DEFAULT_CACHE_BYTES = 64 * MEBIBYTE;
const DEFAULT_PENDING_BYTES_MAX = 512 * MEBIBYTE;
/** Maximum size of a write batch. A single submission that exceeds this size is written as its own batch. */
const BATCH_BYTES_MAX = 16 * MEBIBYTE;

/**
 * One update to persist in the journal. The journal keeps a reference to the update, so the caller must not modify
 * it after submission.
 */
export type JournalWrite =
  | { readonly kind: 'hardState'; readonly group: RaftGroupId; readonly state: HardState }
  /**
   * Appends contiguous entries. Existing entries of the Raft group at or after `entries[0].index` are overwritten.
   */
  | { readonly kind: 'entries'; readonly group: RaftGroupId; readonly entries: readonly Entry[] }
  /**
   * A snapshot that becomes the start of the group's log. See `GroupLog.install` for which entries are retained.
   */
  | { readonly kind: 'snapshot'; readonly group: RaftGroupId; readonly snapshot: Snapshot }
  /** Deletes the Raft group and all its data. */
  | { readonly kind: 'dropGroup'; readonly group: RaftGroupId };

interface Submission {
  readonly sequence: number;
  readonly writes: readonly PlannedWrite[];
  readonly bytes: number;
  readonly frameCount: number;
}

export class Journal {
  readonly #writer: JournalWriter;
  readonly #marker: EndMarkWriter;
  readonly #sealer: Sealer;
  readonly #replacer: SegmentReplacer;
  readonly #files: readonly JournalFile[];
  readonly #context: GroupLogContext;
  readonly #pendingBytesMax: number;
  readonly #ballast: Ballast;
  readonly #superseded: SupersededEntries;
  readonly #diskFullRetry: DiskFullRetry;
  readonly #groups = new Map<RaftGroupId, SubmittedGroup>();
  #listener: JournalListener | undefined;
  #queue: Submission[] = [];
  /** Total bytes that are queued or currently being written. */
  #pendingBytes = 0;
  #submittedSequence = 0;
  #durableSequence = 0;
  /** Promise of the write loop, or undefined if the loop is idle. */
  #writing: Promise<void> | undefined;
  /**
   * The fatal storage error, if any. It is never cleared, because a retried fsync can report success even though
   * the kernel dropped the dirty pages (B10).
   */
  #failure: BellwetherError | undefined;
  #closed = false;

  private constructor(opened: OpenedJournal, context: GroupLogContext, options: JournalOptions) {
    const { files, end, marker, groups, writerOptions, ballast } = opened;
    this.#writer = new JournalWriter(writerOptions, files, end, marker);
    this.#marker = marker;
    this.#files = files;
    this.#context = context;
    this.#pendingBytesMax = options.pendingBytesMax ?? DEFAULT_PENDING_BYTES_MAX;
    this.#ballast = ballast;
    this.#superseded = opened.superseded;
    const { spares } = writerOptions;
    const release = async (bytes: number): Promise<boolean> =>
      (await spares.clear()) > 0 || ballast.release(bytes);
    this.#diskFullRetry = new DiskFullRetry({ release }, options.roomRetry);
    for (const [group, { hardState, log }] of groups) {
      this.#groups.set(group, new SubmittedGroup(log, hardState));
    }
    const checkpointFiles = options.checkpointFiles ?? DEFAULT_CHECKPOINT_FILES;
    this.#replacer = new SegmentReplacer(opened.copier);
    const sealing: SealerOptions = {
      ...opened.place,
      checkpointFiles,
      ballast,
      spares,
      replacer: this.#replacer,
      scheduling: options.scheduling,
    };
    this.#sealer = new Sealer(sealing, opened.copier, files, {
      copied: (sequence, { group, log }) => this.#groups.get(group)?.log.moveToSegments(sequence, log),
      machineState: (group) => this.#listener?.machineState?.(group),
      wantedBytes: (file, without) => {
        let bytes = 0;
        for (const [group, { log }] of this.#groups)
          if (!without.has(group)) bytes += log.usageIn(file).bytes;
        return bytes;
      },
      linkingGroups: (file) => {
        const logs = [...this.#groups].map(([group, { log }]) => ({ group, log }));
        return selectLinkingGroups(file, logs, this.#listener ?? {});
      },
      failed: (error) => {
        this.#fail(error);
      },
    });
  }

  /**
   * Opens and recovers the journal, or creates an empty one. All recovered data is durable when this method
   * resolves.
   *
   * @throws DATA_DIRECTORY_UNUSABLE if the directory is not writable or contains an unsupported format. Nothing has
   * been modified in that case.
   * @throws STORAGE_CORRUPT, with the file and position, if fsynced data is corrupt or missing.
   * @throws STORAGE_FAILED, with the file and errno.
   */
  static async open(
    options: JournalOptions,
  ): Promise<{ readonly journal: Journal; readonly groups: Map<RaftGroupId, RecoveredGroup> }> {
    const context: GroupLogContext = {
      cache: new PayloadCache(options.cacheBytes ?? DEFAULT_CACHE_BYTES),
      segments: {
        fileSystem: options.fileSystem,
        indexCache: new SegmentIndexCache(),
        replacer: () => journal.#replacer,
        scheduling: options.scheduling,
      },
      onReadFailed: (error) => {
        journal.#fail(error);
      },
      repairSegment: async (group, corruption) => {
        const repairing = journal.#listener?.repairSegment?.(group, corruption);
        if (repairing === undefined) throw corruption;
        await repairing;
      },
    };
    const segmentBytes = (group: RaftGroupId): number | undefined => journal.#listener?.segmentBytes?.(group);
    const opened = await openFiles(options, context, segmentBytes);
    const journal = new Journal(opened, context, options);
    journal.#sealer.poll();
    return { journal, groups: opened.groups };
  }

  /** Sequence number of the last durable submission. All earlier submissions are also durable. Initially 0. */
  get durableSequence(): number {
    return this.#durableSequence;
  }

  /** Bytes that are submitted but not yet durable. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /**
   * Whether the disk is full. True if a write is waiting for disk space, or if any write has waited since the last
   * call to `reportFreeSpace`.
   */
  get isFull(): boolean {
    return this.#diskFullRetry.isFull;
  }

  /** The target size of the ballast file minus its current size, in bytes. */
  get ballastMissing(): number {
    return this.#ballast.missingBytes;
  }

  /**
   * Total size of the segments that were replaced by rewrites. These segments are deleted after the next
   * checkpoint.
   */
  get replacedBytes(): number {
    return this.#replacer.replacedBytes;
  }

  /** The fatal error that stopped the journal, if any. */
  get failure(): BellwetherError | undefined {
    return this.#failure;
  }

  /** Registers the listener. Can be called only once. */
  listen(listener: JournalListener): void {
    invariant(this.#listener === undefined, 'a journal must have only one listener');
    this.#listener = listener;
  }

  /** Creates an empty log for a Raft group that is not yet in the journal. Does not write to disk. */
  createGroupLog(group: RaftGroupId): GroupLog {
    invariant(!this.#groups.has(group), 'a log already exists for this Raft group', { group });
    const log = new GroupLog(group, this.#context);
    this.#groups.set(group, new SubmittedGroup(log, INITIAL_HARD_STATE));
    return log;
  }

  /**
   * Queues writes after all earlier submissions. A Raft group's term must be submitted before any entry or snapshot
   * with that term. Add entries and snapshots to the group's `GroupLog` first, and then submit them in the same
   * order.
   *
   * Callers must apply backpressure to limit the bytes that are not yet durable. Exceeding `pendingBytesMax` is an
   * invariant violation.
   *
   * @returns The sequence number of the submission. Sequence numbers start at 1 and are consecutive.
   * @throws The error passed to `onFailed`, if the journal has failed.
   */
  submit(writes: readonly JournalWrite[]): number {
    if (this.#failure !== undefined) throw this.#failure;
    invariant(!this.#closed, 'writes must not be submitted to a closed journal');
    const planned: PlannedWrite[] = [];
    let bytes = 0;
    let frameCount = 0;
    for (const write of writes) {
      const costed = this.#plan(write);
      planned.push(costed.write);
      bytes += costed.bytes;
      frameCount += costed.frameCount;
    }
    this.#pendingBytes += bytes;
    invariant(
      this.#pendingBytes <= this.#pendingBytesMax,
      'pending journal bytes must not exceed the limit',
      {
        pendingBytes: this.#pendingBytes,
        pendingBytesMax: this.#pendingBytesMax,
      },
    );
    this.#submittedSequence += 1;
    this.#queue.push({ sequence: this.#submittedSequence, writes: planned, bytes, frameCount });
    this.#writing ??= this.#writeQueue();
    return this.#submittedSequence;
  }

  /**
   * Notifies the journal of the free disk space. Pass the number of free bytes if space is low, and undefined
   * otherwise. The journal deletes obsolete files sooner when space is low.
   */
  reportFreeSpace(freeBytes: number | undefined): void {
    this.#diskFullRetry.freeSpaceChecked();
    this.#sealer.reportFreeSpace(freeBytes);
  }

  /**
   * Grows the ballast file by one increment, up to its target size. Call this only when there is enough free disk
   * space.
   */
  growBallast(): void {
    if (this.#failure !== undefined || this.#closed) return;
    this.#ballast.grow().catch((error: unknown) => {
      if (!(error instanceof BellwetherError)) throw error;
      this.#fail(error);
    });
  }

  /**
   * Rolls to a new journal file, so that the current file can be copied into segments and deleted. This reclaims
   * the disk space of deleted records. Call this when the disk is nearly full.
   */
  reclaimSpace(): void {
    if (this.#failure !== undefined || this.#closed) return;
    this.#writer.requestRoll();
    this.submit([]);
  }

  /**
   * Flushes pending submissions if disk space allows, then closes the files. No writes or reads are allowed
   * afterwards.
   */
  async close(): Promise<void> {
    invariant(!this.#closed, 'a journal must be closed only once');
    this.#closed = true;
    await this.#writing;
    await this.#replacer.ended();
    await this.#sealer.stop();
    await this.#ballast.close();
    await this.#marker.close(this.#failure === undefined);
    for (const file of this.#files) await attempt('close', file.path, () => file.storage.close());
  }

  #plan(write: JournalWrite): CostedWrite {
    const group = this.#groups.get(write.group);
    invariant(group !== undefined, 'no log exists for this Raft group', {
      group: write.group,
    });
    if (write.kind === 'hardState') return group.planHardState(write.state);
    if (write.kind === 'entries') return group.planEntries(write.entries);
    if (write.kind === 'snapshot') return group.planSnapshot(write.snapshot);
    group.log.drop();
    this.#groups.delete(write.group);
    return { write, bytes: FRAME_HEADER_BYTES, frameCount: 1 };
  }

  /**
   * Runs the journal's single write loop. The loop writes batches until the queue is empty or a disk error occurs.
   */
  async #writeQueue(): Promise<void> {
    // Yield once so that other submissions from the same event loop iteration join the first write batch.
    await Promise.resolve();
    while (this.#queue.length > 0 && this.#failure === undefined) {
      const batch = this.#takeBatch();
      const writes = batch.flatMap((submission) => submission.writes);
      const frameCount = batch.reduce((sum, submission) => sum + submission.frameCount, 0);
      const bytes = batch.reduce((sum, submission) => sum + submission.bytes, 0);
      await this.#sealer.throttle(bytes);
      try {
        const isAborted = (): boolean => this.#closed || this.#failure !== undefined;
        await this.#diskFullRetry.write(bytes, () => this.#writer.write(writes, frameCount), isAborted);
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        this.#fail(error);
      }
      if (this.#failure === undefined) this.#onWritten(batch, writes);
    }
    this.#writing = undefined;
  }

  #takeBatch(): Submission[] {
    let count = 0;
    let bytes = 0;
    for (const submission of this.#queue) {
      bytes += submission.bytes;
      if (count > 0 && bytes > BATCH_BYTES_MAX) break;
      count += 1;
    }
    return this.#queue.splice(0, count);
  }

  #onWritten(batch: readonly Submission[], writes: readonly PlannedWrite[]): void {
    for (const write of writes) {
      if (write.kind === 'snapshot') this.#superseded.installed(write.group, write.index);
      else if (write.kind === 'dropGroup') this.#superseded.dropped(write.group);
      else if (write.kind === 'entries') {
        for (const slot of write.slots) if (slot.live) this.#context.cache.add(slot);
      }
    }
    for (const submission of batch) {
      this.#pendingBytes -= submission.bytes;
      this.#durableSequence = submission.sequence;
    }
    this.#listener?.onDurable(this.#durableSequence);
    this.#sealer.poll();
  }

  /**
   * Stops the journal after a fatal error. The listener is notified in a microtask to avoid reentrancy, because a
   * failed read calls this method synchronously.
   */
  #fail(error: BellwetherError): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#queue = [];
    this.#pendingBytes = 0;
    queueMicrotask(() => {
      this.#listener?.onFailed(error);
    });
  }
}
