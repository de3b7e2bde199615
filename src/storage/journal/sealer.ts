/**
 * The sealer is a background task that copies or hard-links full journal files into segments. It periodically
 * fsyncs the segments, writes a checkpoint and deletes the journal files that the checkpoint covers.
 *
 * The sealer's disk operations are small, and its work on the event loop runs in steps of the `TaskScheduler`, so
 * it delays acknowledgements only briefly.
 */
import type { Ballast } from '../space/ballast.js';
import { type CheckpointLocation, writeCheckpoint } from '../segments/checkpoint.js';
import { CopySpaceBudget, isRetryableDiskFull } from '../space/copy-space-budget.js';
import {
  decodeFrameHeader,
  emptyFrameHeader,
  FRAME_HEADER_BYTES,
  frameBytes,
} from '../format/journal-frame.js';
import { FILE_HEADER_BYTES, type JournalFile, readJournalFile, type Seal } from '../format/journal-file.js';
import { indexPath, segmentPath } from '../format/segment.js';
import type { SegmentCopier } from '../segments/segment-copier.js';
import { removeSegments, syncFile } from '../segments/segment-files.js';
import type { SegmentReplacer } from '../segments/segment-replacer.js';
import type { SpareFiles } from '../space/spare-files.js';
import { attempt, storageCorrupt } from '../fs/storage-errors.js';
import type { MachineState, StoredGroup } from '../segments/stored-group.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { invariant } from '../../base/invariant.js';
import { type Scheduling, TaskSteps } from '../../base/task-steps.js';
import { asRaftGroupId, type RaftGroupId } from '../../raft/types.js';

/** Size of each read from a journal file. */
const WINDOW_BYTES = 1_048_576;
/**
 * Read size to use after skipping `SKIPPED_BYTES_MIN` or more payload bytes in a hard-linked file. The next frame
 * is probably also large, and only its headers need to be read.
 */
const SKIP_WINDOW_BYTES = 4_096;
const SKIPPED_BYTES_MIN = 65_536;
/**
 * Maximum backlog of full journal files waiting to be copied. Above this limit, journal writes are throttled to the
 * copy rate.
 */
const BACKLOG_FILES_MAX = 4;
/**
 * Maximum number of bytes to buffer before writing to segments. With many Raft groups, a larger buffer results in
 * fewer and larger writes.
 */
const BUFFERED_BYTES_MAX = 8_388_608;
/**
 * Threshold for an early checkpoint. When the replaced segments reach this total size, a checkpoint is written as
 * soon as one journal file has been copied.
 */
const REPLACED_BYTES_MAX = 67_108_864;
/** Number of journal writes to wait before retrying a copy that failed because the disk is full. */
const RETRY_AFTER_WRITES = 64;

export interface SealerOptions extends CheckpointLocation {
  /**
   * Checkpoint interval, measured in copied journal files. A restart replays the files copied since the last
   * checkpoint.
   */
  readonly checkpointFiles: number;
  readonly ballast: Ballast;
  readonly spares: SpareFiles;
  readonly replacer: SegmentReplacer;
  readonly scheduling: Scheduling | undefined;
}

export interface SealerEvents {
  /** Called when the journal files up to `sequence` have been copied into the segments of `group`. */
  copied(sequence: number, group: StoredGroup): void;
  /**
   * Returns the number of payload bytes to copy from `file`. Counts the live entries that are stored only in that
   * file. Raft groups in `without` are excluded.
   */
  wantedBytes(file: JournalFile, without: ReadonlySet<RaftGroupId>): number;
  /** Returns the Raft groups whose entries fill enough of a journal file to hard-link the file as a segment. */
  linkingGroups(file: JournalFile): ReadonlySet<RaftGroupId>;
  /** Returns the state of a Raft group's state machine, or undefined if it is currently unavailable. */
  machineState(group: RaftGroupId): MachineState | undefined;
  /** Called after a fatal storage error. */
  failed(error: BellwetherError): void;
}

export class Sealer {
  readonly #options: SealerOptions;
  readonly #copier: SegmentCopier;
  readonly #events: SealerEvents;
  readonly #space: CopySpaceBudget;
  readonly #steps: TaskSteps;
  /** Open journal files, oldest first. The last one is the active file. */
  readonly #files: JournalFile[];
  /** Sequence number of the next journal file to copy. `#position` is the current read position in that file. */
  #sequence: number;
  #position = FILE_HEADER_BYTES;
  /** End position of the most recently copied journal file. */
  #lastSeal: Seal | undefined;
  #copiedFiles = 0;
  /** Cached result of `linkingGroups` for the next journal file to copy, with the sequence number of that file. */
  #linking: { readonly sequence: number; readonly groups: ReadonlySet<RaftGroupId> } | undefined;
  /**
   * IDs of the Raft groups that have frames in the file being copied. The set holds IDs rather than objects,
   * because a group can be dropped and recreated.
   */
  #touched = new Set<RaftGroupId>();
  #running: Promise<void> | undefined;
  #waitWrites = 0;
  #stopped = false;
  #isCopying = false;
  /**
   * The journal write that is currently throttled, if any. The write resumes after `bytesLeft` more bytes have been
   * copied.
   */
  #throttled: { bytesLeft: number; resume(): void } | undefined;

  constructor(options: SealerOptions, copier: SegmentCopier, files: JournalFile[], events: SealerEvents) {
    this.#options = options;
    this.#copier = copier;
    this.#files = files;
    this.#events = events;
    this.#space = new CopySpaceBudget(options.ballast);
    this.#steps = new TaskSteps(options.scheduling);
    this.#sequence = files[0]?.sequence ?? 1;
  }

  /** Starts copying or checkpointing if there is pending work. Call this after each journal write. */
  poll(): void {
    if (this.#waitWrites > 0) this.#waitWrites -= 1;
    // Skip the check when disk space is low. The check is then more expensive, and `reportFreeSpace` already starts
    // the work periodically.
    if (this.#waitWrites > 0 || this.#space.isLow) return;
    if (this.#next !== undefined || this.#isCheckpointDue) this.#start();
  }

  /**
   * Notifies the sealer of the free disk space. Pass the number of free bytes if space is low, and undefined
   * otherwise. Call this periodically.
   *
   * While space is low, the sealer truncates superseded segments and postpones copies that could fill the disk. It
   * also deletes each journal file as soon as the file has been copied.
   */
  reportFreeSpace(freeBytes: number | undefined): void {
    this.#space.setFreeBytes(freeBytes);
    this.#waitWrites = 0;
    if (freeBytes === undefined) this.poll();
    else this.#start();
  }

  #start(): void {
    if (this.#stopped) return;
    this.#running ??= this.#work().finally(() => {
      this.#running = undefined;
    });
  }

  /**
   * Applies backpressure before a journal write of `bytes` bytes. If too many files are waiting to be copied, waits
   * until another `bytes` bytes have been copied. This limits the amount of data that a restart must replay. Writes
   * are not throttled during a checkpoint, or while the disk has no space for segments.
   */
  async throttle(bytes: number): Promise<void> {
    const backlog = (this.#files.at(-1)?.sequence ?? 0) - this.#sequence;
    if (backlog <= BACKLOG_FILES_MAX || !this.#isCopying || this.#stopped) return;
    await new Promise<void>((resolve) => {
      this.#throttled = { bytesLeft: bytes, resume: resolve };
    });
  }

  #releaseThrottle(): void {
    this.#throttled?.resume();
    this.#throttled = undefined;
  }

  /** Stops the sealer and waits for the work in progress to complete. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#releaseThrottle();
    await this.#running;
  }

  get #isCheckpointDue(): boolean {
    const isWanted = this.#space.isLow || this.#options.replacer.replacedBytes >= REPLACED_BYTES_MAX;
    return this.#copiedFiles >= (isWanted ? 1 : this.#options.checkpointFiles);
  }

  get #next(): { readonly file: JournalFile; readonly seal: Seal } | undefined {
    const file = this.#files.find(({ sequence }) => sequence === this.#sequence);
    return file?.seal === undefined || this.#stopped ? undefined : { file, seal: file.seal };
  }

  /**
   * Returns the disk space needed to copy the next journal file, if any. If `isEstimate` is true, returns a cheap
   * upper bound.
   */
  #wantedBytes(isEstimate: boolean): number {
    const next = this.#next;
    if (next === undefined) return 0;
    const left = next.seal.end - this.#position;
    const wanted = isEstimate
      ? left
      : Math.min(left, this.#events.wantedBytes(next.file, this.#linkingGroupsOf(next.file)));
    return wanted + this.#copier.bufferedBytes;
  }

  #linkingGroupsOf(file: JournalFile): ReadonlySet<RaftGroupId> {
    if (this.#linking?.sequence !== file.sequence) {
      this.#linking = { sequence: file.sequence, groups: this.#events.linkingGroups(file) };
    }
    return this.#linking.groups;
  }

  /**
   * Returns the next journal file to copy. Returns undefined if no file is waiting or there is not enough disk
   * space for the copy.
   */
  #copyable(releasedBytes: number): { readonly file: JournalFile; readonly seal: Seal } | undefined {
    const hasSpace = this.#space.allows((isEstimate) => this.#wantedBytes(isEstimate), releasedBytes);
    return hasSpace ? this.#next : undefined;
  }

  async #work(): Promise<void> {
    try {
      let hadSpace = await this.#tryWork(0);
      const isBlocked = this.#next !== undefined && (!hadSpace || this.#copyable(0) === undefined);
      const wantedBytes = isBlocked ? this.#wantedBytes(false) : undefined;
      const releasedBytes = await this.#space.releaseBallast(wantedBytes, !hadSpace && this.#isCheckpointDue);
      if (releasedBytes > 0) hadSpace = await this.#tryWork(releasedBytes);
      // No data is lost, because the entries are still in the journal. Retry later.
      if (!hadSpace) this.#waitWrites = RETRY_AFTER_WRITES;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      this.#events.failed(error);
    } finally {
      this.#isCopying = false;
      this.#releaseThrottle();
    }
  }

  /** Runs all pending work. Returns false if the disk ran out of space. */
  async #tryWork(releasedBytes: number): Promise<boolean> {
    try {
      await this.#workWhile(releasedBytes);
      return true;
    } catch (error) {
      if (isRetryableDiskFull(error)) return false;
      throw error;
    }
  }

  async #workWhile(releasedBytes: number): Promise<void> {
    if (this.#space.isLow) {
      this.#space.regained(await this.#options.spares.clear());
      this.#space.regained(await this.#copier.emptySuperseded());
    }
    for (;;) {
      if (this.#isCheckpointDue) await this.#options.replacer.checkpoint(() => this.#checkpoint());
      const next = this.#copyable(releasedBytes);
      if (next === undefined) return;
      await this.#copy(next.file, next.seal, releasedBytes);
    }
  }

  async #copy(file: JournalFile, seal: Seal, releasedBytes: number): Promise<void> {
    let wanted = WINDOW_BYTES;
    this.#isCopying = true;
    if (this.#position === FILE_HEADER_BYTES) {
      if (this.#linkingGroupsOf(file).size > 0 && !(await this.#copier.canLink(file))) {
        this.#linking = { sequence: file.sequence, groups: new Set() };
      }
      this.#copier.begin(file, this.#linkingGroupsOf(file));
    }
    while (this.#position < seal.end) {
      if (this.#copier.bufferedBytes >= BUFFERED_BYTES_MAX) await this.#copier.flush();
      if (this.#copyable(releasedBytes) === undefined) return;
      const window = Buffer.allocUnsafeSlow(Math.min(wanted, seal.end - this.#position));
      const { path } = file;
      const count = await attempt('read', path, () => readJournalFile(file, window, this.#position));
      if (count < window.length) throw storageCorrupt(path, this.#position + count, 'unexpected end of file');
      wanted = await this.#processWindow(file, window, seal);
    }
    await this.#copier.flush();
    for (const id of this.#touched) {
      if (this.#steps.isDue()) await this.#nextStep();
      const group = this.#copier.groups.get(id);
      if (group !== undefined) this.#events.copied(file.sequence, group);
    }
    this.#touched = new Set();
    this.#lastSeal = seal;
    this.#sequence += 1;
    this.#position = FILE_HEADER_BYTES;
    this.#copiedFiles += 1;
  }

  /**
   * Passes the complete frames in a read buffer to the copier, and returns the size of the next read. If the buffer
   * ends inside a frame, the returned size is large enough for that whole frame.
   */
  async #processWindow(file: JournalFile, window: Buffer, seal: Seal): Promise<number> {
    let at = 0;
    for (;;) {
      if (this.#steps.isDue()) await this.#nextStep();
      const taken = this.#take(file, window, at, seal);
      this.#position += taken.end - at;
      this.#copied(taken.end - at);
      at = taken.end;
      if (at >= window.length || taken.nextFrameBytes > 0) {
        const isSkipping = at >= window.length + SKIPPED_BYTES_MIN;
        return Math.max(isSkipping ? SKIP_WINDOW_BYTES : WINDOW_BYTES, taken.nextFrameBytes);
      }
    }
  }

  /** A throttled journal write also delays votes and replication, so the sealer then takes the highest priority. */
  #nextStep(): Promise<void> {
    return this.#steps.next(this.#throttled === undefined ? 'maintenance' : 'leadership');
  }

  /**
   * Passes frames to the copier, starting at position `start` of the read buffer. `start` corresponds to the
   * current file position. The returned end position can be beyond the buffer if the rest of the last frame is
   * skipped. Stops early at the end of the current step.
   */
  #take(
    file: JournalFile,
    window: Buffer,
    start: number,
    seal: Seal,
  ): { readonly end: number; readonly nextFrameBytes: number } {
    const header = emptyFrameHeader();
    let at = start;
    while (at < window.length && (at === start || !this.#steps.isDue())) {
      const position = this.#position + at - start;
      const left = seal.end - position;
      const here = window.length - at;
      if (here < FRAME_HEADER_BYTES && here < left) return { end: at, nextFrameBytes: FRAME_HEADER_BYTES };
      const isFrame = decodeFrameHeader(window, at, header, file.seed);
      const size = frameBytes(header.payloadBytes);
      const needed = isFrame ? this.#copier.neededBytes(header) : 0;
      if (isFrame && needed > here && size <= left) return { end: at, nextFrameBytes: needed };
      if (!isFrame || needed > here || !this.#copier.take(window, at, header, position)) {
        throw storageCorrupt(file.path, position, 'invalid frame');
      }
      this.#touched.add(asRaftGroupId(header.group));
      at += size;
    }
    return { end: at, nextFrameBytes: 0 };
  }

  #copied(bytes: number): void {
    if (this.#throttled === undefined) return;
    this.#throttled.bytesLeft -= bytes;
    if (this.#throttled.bytesLeft <= 0) this.#releaseThrottle();
  }

  async #checkpoint(): Promise<void> {
    this.#isCopying = false;
    this.#releaseThrottle();
    const { fileSystem } = this.#options;
    const copier = this.#copier;
    invariant(
      this.#lastSeal !== undefined,
      'cannot write a checkpoint: no journal file has been copied to segments yet',
    );
    await this.#syncSegments();
    for (const group of copier.groups.values()) {
      if (this.#steps.isDue()) await this.#nextStep();
      group.machine = this.#events.machineState(group.group) ?? group.machine;
    }
    const { groups, nextNumber: nextSegment } = copier;
    await writeCheckpoint(this.#options, {
      sequence: this.#sequence,
      seal: this.#lastSeal,
      nextSegment,
      groups,
    });
    for (const { log } of groups.values()) log.checkpointed();
    this.#copiedFiles = 0;
    await removeSegments(fileSystem, copier);
    await this.#removeJournalFiles();
  }

  async #syncSegments(): Promise<void> {
    const { fileSystem } = this.#options;
    const directories = new Set<string>();
    for (const { directory, segment } of [...this.#copier.dirty.values()]) {
      directories.add(directory);
      await syncFile(fileSystem, segmentPath(directory, segment));
      await syncFile(fileSystem, indexPath(directory, segment));
      this.#copier.dirty.delete(segment);
    }
    for (const directory of directories) {
      await attempt('fsync', directory, () => fileSystem.syncDirectory(directory));
    }
  }

  async #removeJournalFiles(): Promise<void> {
    const { fileSystem, directory, spares } = this.#options;
    for (;;) {
      const file = this.#files[0];
      if (file === undefined || file.sequence >= this.#sequence) break;
      this.#files.shift();
      await spares.retire(file, this.#space.isLow);
    }
    await attempt('fsync', directory, () => fileSystem.syncDirectory(directory));
  }
}
