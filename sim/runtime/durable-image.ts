/**
 * Decodes the synced frames of a broker's journal directly from the simulated disk. The checkers use this view so
 * that they do not have to trust the state that a replica reports.
 */

import {
  checkedPayload,
  decodeFrameHeader,
  emptyFrameHeader,
  FRAME_TYPE,
  frameBytes,
  type FrameHeader,
} from '../../src/storage/format/journal-frame.js';
import { frameSeed } from '../../src/storage/format/frame-seeds.js';
import { decodeFileHeader, FILE_HEADER_BYTES, journalPath } from '../../src/storage/format/journal-file.js';

/** Returns the synced contents of a file, or undefined if it has no synced directory entry. */
export type SyncedFile = (path: string) => Uint8Array | undefined;

/** Synced state of one Raft group. */
export interface SyncedGroup {
  term: number;
  votedFor: string | undefined;
  /** Every vote that was ever synced, by term. */
  readonly votes: Map<number, string>;
  /** Last log index that a snapshot has replaced. */
  base: number;
  /** Term of each entry, by log index, with 0 at index 0. Values below `base` are not meaningful. */
  readonly terms: number[];
  /** Terms of the entries that were synced and later overwritten, by log index. */
  readonly replaced: Map<number, number[]>;
}

/** A position in the journal: a file sequence number and a byte offset. */
export interface JournalPosition {
  readonly sequence: number;
  readonly at: number;
}

const utf8 = new TextDecoder();

/** Decoded state at the start of a journal file. */
interface Boundary {
  readonly sequence: number;
  readonly seed: number;
  readonly groups: ReadonlyMap<number, SyncedGroup>;
  readonly dropped: ReadonlySet<number>;
}

export class DurableImage {
  groups = new Map<number, SyncedGroup>();
  /** Raft groups that were deleted and have not been recreated. */
  dropped = new Set<number>();
  readonly #files: SyncedFile;
  readonly #directory: string;
  readonly #header: FrameHeader = emptyFrameHeader();
  #sequence = 0;
  #at = 0;
  #seed = 0;
  #lastBatchStart = 0;
  /** State at the start of the current journal file. Earlier files are fully synced and may have been deleted. */
  #boundary: Boundary | undefined;

  constructor(files: SyncedFile, directory: string, from?: Boundary) {
    this.#files = files;
    this.#directory = directory;
    if (from !== undefined) this.#beginAt(from);
    this.advance();
  }

  /** Position after the last synced frame. */
  get end(): JournalPosition {
    return { sequence: this.#sequence, at: this.#at };
  }

  /**
   * Start of the last synced write batch. That batch proves that all earlier frames were synced, so recovery cannot
   * mistake corruption in them for a torn write.
   */
  get lastBatch(): JournalPosition {
    return { sequence: this.#sequence, at: this.#lastBatchStart };
  }

  /** Decodes the frames that were synced since the last call. */
  advance(): void {
    for (;;) {
      this.#scan();
      if (!this.#enterNext()) return;
    }
  }

  /** Returns a new image of the same journal, with the last file decoded again from its start. */
  reread(): DurableImage {
    return new DurableImage(this.#files, this.#directory, this.#boundary);
  }

  #beginAt(boundary: Boundary): void {
    this.groups = new Map([...boundary.groups].map(([group, synced]) => [group, copyOf(synced)]));
    this.dropped = new Set(boundary.dropped);
    this.#sequence = boundary.sequence;
    this.#seed = boundary.seed;
    this.#at = FILE_HEADER_BYTES;
    this.#boundary = boundary;
  }

  /** Returns whether the entry is synced or covered by a snapshot. Snapshots cover only committed entries. */
  has(group: number, index: number, term: number): boolean {
    const synced = this.groups.get(group);
    return synced !== undefined && (index <= synced.base || synced.terms[index] === term);
  }

  /** Returns whether an entry with a term of at most `termMax` was ever synced at the index. */
  everHad(group: number, index: number, termMax: number): boolean {
    if (index === 0) return true;
    const synced = this.groups.get(group);
    if (synced === undefined) return false;
    if (index <= synced.base) return true;
    const term = synced.terms[index];
    if (term !== undefined && term <= termMax) return true;
    return synced.replaced.get(index)?.some((old) => old <= termMax) ?? false;
  }

  #enterNext(): boolean {
    const file = this.#bytes(this.#sequence + 1);
    const header = file && decodeFileHeader(file);
    if (header === undefined) return false;
    // The journal starts a new file only after the previous file is fully synced.
    if (this.#sequence > 0 && header.previousEnd !== this.#at) return false;
    this.#sequence += 1;
    this.#at = FILE_HEADER_BYTES;
    this.#seed = frameSeed(this.#sequence, header.incarnation);
    const groups = new Map([...this.groups].map(([group, synced]) => [group, copyOf(synced)]));
    const dropped = new Set(this.dropped);
    this.#boundary = { sequence: this.#sequence, seed: this.#seed, groups, dropped };
    return true;
  }

  #scan(): void {
    const bytes = this.#sequence === 0 ? undefined : this.#bytes(this.#sequence);
    if (bytes === undefined) return;
    this.#learnSeed(bytes);
    const header = this.#header;
    while (decodeFrameHeader(bytes, this.#at, header, this.#seed)) {
      const payload = checkedPayload(bytes, this.#at, header);
      if (payload === undefined) return;
      this.#lastBatchStart = header.batchStart;
      this.#apply(header, payload);
      this.#at += frameBytes(header.payloadBytes);
    }
  }

  /**
   * Rereads the CRC seed while the file has no frames. If the initialization of a data directory was interrupted,
   * the broker recreates the file with a new incarnation.
   */
  #learnSeed(bytes: Buffer): void {
    const header = this.#at === FILE_HEADER_BYTES ? decodeFileHeader(bytes) : undefined;
    if (header === undefined || this.#boundary === undefined) return;
    this.#seed = frameSeed(header.sequence, header.incarnation);
    this.#boundary = { ...this.#boundary, seed: this.#seed };
  }

  #bytes(sequence: number): Buffer | undefined {
    const bytes = this.#files(journalPath(this.#directory, sequence));
    return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  #apply({ type, group, term, index, kind }: FrameHeader, payload: Buffer): void {
    if (type === FRAME_TYPE.DROP_GROUP) {
      this.groups.delete(group);
      this.dropped.add(group);
      return;
    }
    const synced = this.groups.get(group) ?? {
      term: 0,
      votedFor: undefined,
      votes: new Map<number, string>(),
      base: 0,
      terms: [0],
      replaced: new Map<number, number[]>(),
    };
    this.groups.set(group, synced);
    this.dropped.delete(group);
    if (type === FRAME_TYPE.HARD_STATE) {
      synced.term = term;
      synced.votedFor = kind === 0 ? undefined : utf8.decode(payload);
      if (synced.votedFor !== undefined) synced.votes.set(term, synced.votedFor);
      return;
    }
    if (type === FRAME_TYPE.SNAPSHOT) {
      // If the log contains the snapshot's last entry, later entries are kept. Otherwise the snapshot replaces the
      // log.
      if (synced.terms[index] !== term) truncate(synced, synced.base + 1);
      while (synced.terms.length < index) synced.terms.push(0);
      synced.terms[index] = term;
      synced.base = index;
      return;
    }
    truncate(synced, index);
    synced.terms[index] = term;
  }
}

function copyOf({ votes, terms, replaced, ...scalars }: SyncedGroup): SyncedGroup {
  const old = [...replaced].map(([index, before]): [number, number[]] => [index, [...before]]);
  return { ...scalars, votes: new Map(votes), terms: [...terms], replaced: new Map(old) };
}

/** Truncates the entries from `index` onwards, and records their terms in `replaced`. */
function truncate({ terms, replaced }: SyncedGroup, index: number): void {
  for (let old = terms.length - 1; old >= index; old--) {
    const before = replaced.get(old) ?? [];
    before.push(terms[old] ?? 0);
    replaced.set(old, before);
  }
  terms.length = Math.min(terms.length, index);
}
