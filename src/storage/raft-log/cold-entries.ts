/** Reads a Raft group's uncached entries from segments and journal files. */
import { type ColdRun, decodeColdRun, planColdRuns } from './cold-read.js';
import type { EntrySlot } from './entry-slot.js';
import { type FileSystem, readFullySync } from '../fs/file-system.js';
import { readJournalFile } from '../format/journal-file.js';
import type { SegmentIndexCache } from '../segments/segment-index-cache.js';
import type { SegmentReplacer } from '../segments/segment-replacer.js';
import { errnoOf, storageFailed } from '../fs/storage-errors.js';
import type { SegmentRead, SegmentRequest } from '../segments/stored-log.js';
import type { Scheduling } from '../../base/task-steps.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { invariant, InvariantError } from '../../base/invariant.js';
import type { Entry, RaftGroupId, LogIndex } from '../../raft/types.js';
import { CorruptSegmentError } from '../format/corrupt-segment-error.js';

/** The dependencies needed to read and replace segments. */
export interface SegmentAccess {
  readonly fileSystem: FileSystem;
  readonly indexCache: SegmentIndexCache;
  readonly replacer: () => SegmentReplacer;
  readonly scheduling?: Scheduling | undefined;
}

export class ColdEntries {
  readonly #group: RaftGroupId;
  readonly #onReadFailed: (error: BellwetherError) => void;

  /** @param onReadFailed Called when a read fails or returns corrupt journal data. */
  constructor(group: RaftGroupId, onReadFailed: (error: BellwetherError) => void) {
    this.#group = group;
    this.#onReadFailed = onReadFailed;
  }

  /**
   * Synchronously reads the entries for `slots`. `from` is the log index of the first slot.
   *
   * @throws STORAGE_FAILED or STORAGE_CORRUPT
   */
  slotsSync(slots: readonly EntrySlot[], from: LogIndex): Entry[] {
    const found = slots.map((slot) => slot.entry);
    for (const run of planColdRuns(slots, found)) {
      const bytes = Buffer.allocUnsafeSlow(run.bytes);
      try {
        const count = readFullySync(run.file.storage, bytes, run.position);
        fill(found, run, decodeColdRun(run, bytes.subarray(0, count), this.#group, slots, from));
      } catch (error) {
        throw this.#readFailed(run.file.path, error);
      }
    }
    return complete(found);
  }

  /** Asynchronous version of `slotsSync`. The journal files stay open until the reads complete. */
  async slots(slots: readonly EntrySlot[], from: LogIndex): Promise<Entry[]> {
    const found = slots.map((slot) => slot.entry);
    const runs = planColdRuns(slots, found);
    const reads = runs.map(async (run) => {
      const bytes = Buffer.allocUnsafeSlow(run.bytes);
      try {
        const count = await readJournalFile(run.file, bytes, run.position);
        fill(found, run, decodeColdRun(run, bytes.subarray(0, count), this.#group, slots, from));
      } catch (error) {
        throw this.#readFailed(run.file.path, error);
      }
    });
    await Promise.all(reads);
    return complete(found);
  }

  /**
   * Synchronously runs a segment read and returns its result.
   *
   * @throws STORAGE_FAILED or STORAGE_CORRUPT
   */
  segmentsSync<T>({ fileSystem }: SegmentAccess, reading: SegmentRead<T>): T {
    const read = ({ path, position, bytes }: SegmentRequest): Buffer => {
      const into = Buffer.allocUnsafeSlow(bytes);
      return into.subarray(0, fileSystem.readAtSync(path, into, position));
    };
    let request: SegmentRequest | undefined;
    try {
      let step = reading.next();
      while (step.done !== true) {
        request = step.value;
        step = reading.next(read(step.value));
      }
      return step.value;
    } catch (error) {
      throw this.#segmentFailed(request, error);
    }
  }

  /** Asynchronous version of `segmentsSync`. Returns undefined if the segment was deleted during the read. */
  async segments<T>({ fileSystem }: SegmentAccess, reading: SegmentRead<T>): Promise<T | undefined> {
    let request: SegmentRequest | undefined;
    try {
      let step = reading.next();
      while (step.done !== true) {
        const { path, position, bytes } = step.value;
        request = step.value;
        const into = Buffer.allocUnsafeSlow(bytes);
        const count = await fileSystem.readAt(path, into, position);
        step = reading.next(into.subarray(0, count));
      }
      return step.value;
    } catch (error) {
      if (request?.segment.isRemoved === true) return undefined;
      throw this.#segmentFailed(request, error);
    }
  }

  /**
   * Classifies a segment read error. Corruption and EIO are not fatal and affect only that segment. Other I/O
   * errors are fatal and stop the journal.
   */
  #segmentFailed(request: SegmentRequest | undefined, error: unknown): Error {
    if (error instanceof CorruptSegmentError) return error;
    if (request === undefined || errnoOf(error) !== 'EIO')
      return this.#readFailed(request?.path ?? '', error);
    const { path, segment, place } = request;
    return new CorruptSegmentError(path, 'disk read error', segment, place);
  }

  #readFailed(path: string, error: unknown): Error {
    if (error instanceof InvariantError) return error;
    const failure = error instanceof BellwetherError ? error : storageFailed('read', path, error);
    this.#onReadFailed(failure);
    return failure;
  }
}

function fill(found: (Entry | undefined)[], run: ColdRun, entries: readonly Entry[]): void {
  entries.forEach((entry, i) => {
    found[run.from + i] = entry;
  });
}

function complete(found: readonly (Entry | undefined)[]): Entry[] {
  return found.map((entry) => {
    invariant(entry !== undefined, 'a requested log entry was neither found in the cache nor read from disk');
    return entry;
  });
}
