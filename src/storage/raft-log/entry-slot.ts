/**
 * The in-memory metadata of one Raft entry. A slot holds the entry's position in the journal, and also holds the
 * payload while it is cached.
 */
import type { JournalFile } from '../format/journal-file.js';
import type { Entry, EntryKind, Term } from '../../raft/types.js';

/** Invariant: either `entry` is set, or `file` is set and the frame at `position` is readable. */
export class EntrySlot {
  readonly term: Term;
  readonly kind: EntryKind;
  readonly payloadBytes: number;
  /** The cached entry, or undefined after eviction. */
  entry: Entry | undefined;
  /** Journal file that contains the entry, or undefined until the writer assigns a position. */
  file: JournalFile | undefined;
  /** Position of the entry's frame in `file`. */
  position: number;
  /** Whether the entry is still in the log. */
  live = true;
  /** Whether the slot is in the payload cache. `older` and `newer` are its neighbors in the cache's linked list. */
  cached = false;
  older: EntrySlot | undefined;
  newer: EntrySlot | undefined;

  private constructor(
    term: Term,
    kind: EntryKind,
    payloadBytes: number,
    entry: Entry | undefined,
    file: JournalFile | undefined,
    position: number,
  ) {
    this.term = term;
    this.kind = kind;
    this.payloadBytes = payloadBytes;
    this.entry = entry;
    this.file = file;
    this.position = position;
    this.older = undefined;
    this.newer = undefined;
  }

  /** Creates a slot for a new entry that has not been written to the journal yet. */
  static held(entry: Entry): EntrySlot {
    return new EntrySlot(entry.term, entry.kind, entry.payload.length, entry, undefined, 0);
  }

  /** Creates a slot for an entry found in the journal during recovery. */
  static stored(
    term: Term,
    kind: EntryKind,
    payloadBytes: number,
    file: JournalFile,
    position: number,
  ): EntrySlot {
    return new EntrySlot(term, kind, payloadBytes, undefined, file, position);
  }
}
