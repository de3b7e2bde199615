/**
 * The state of a Raft group as of the last journal file that was copied into segments. The checkpoint stores this
 * state. Recovery loads the state and then replays the remaining journal files.
 */
import { invariant } from '../../base/invariant.js';
import type { Snapshot } from '../../raft/log.js';
import { decodeMembership } from '../../raft/membership.js';
import type { MembershipAt } from '../../raft/memberships.js';
import { Terms } from '../../raft/terms.js';
import {
  asLogIndex,
  asTerm,
  ENTRY_KIND,
  type RaftGroupId,
  type HardState,
  INITIAL_HARD_STATE,
  type LogIndex,
  type Term,
} from '../../raft/types.js';
import type { Segment } from '../format/segment.js';
import { StoredLog } from './stored-log.js';

/** The serialized state of a state machine at log index `index`. Recovery replays only the later entries. */
export interface MachineState {
  /** Log index of the last entry included in the state. The entry is committed and stored in a segment. */
  readonly index: LogIndex;
  /** Serialized state, which is opaque to the storage layer. */
  readonly data: Uint8Array;
}

/** Position of the lastOffsetDelta field in a Kafka v2 record batch header. */
const LAST_OFFSET_DELTA_BYTE = 23;
const MAX_TIMESTAMP_BYTE = 35;
export const BATCH_HEADER_BYTES = 61;

export class StoredGroup {
  readonly log: StoredLog;
  hardState: HardState = INITIAL_HARD_STATE;
  snapshot: Snapshot | undefined;
  memberships: MembershipAt[] = [];
  terms = new Terms(asLogIndex(0), asTerm(0));
  machine: MachineState | undefined;
  /** Log index of the last entry that is copied or buffered for copying. */
  lastIndex = asLogIndex(0);
  /** Whether the next entry must start a new segment, because the last segment was truncated or replaced. */
  mustBeginSegment = false;
  /**
   * Offset of the next record. After a restart or log truncation, the offset is undefined until the next record
   * batch is copied.
   */
  nextOffset: number | undefined;

  constructor(group: RaftGroupId, segmentsDirectory: string, incarnation: string) {
    this.log = new StoredLog(group, segmentsDirectory, incarnation);
  }

  get group(): RaftGroupId {
    return this.log.group;
  }

  /**
   * Appends an entry. Existing entries at or after `index` are truncated first. Returns the segments that became
   * obsolete.
   */
  appendEntry(index: LogIndex, term: Term, kind: number, payload: Buffer): Segment[] {
    const gone = index <= this.lastIndex ? this.#truncateFrom(index) : [];
    invariant(index === this.lastIndex + 1, 'log entries must be contiguous', { group: this.group, index });
    this.terms.push(index, term);
    if (kind === ENTRY_KIND.MEMBERSHIP) {
      this.memberships.push({ index, membership: decodeMembership(payload) });
    }
    this.lastIndex = index;
    return gone;
  }

  /**
   * Returns the base offset of an entry that is about to be appended. If the entry has no records, returns
   * `nextOffset`, which may be undefined.
   */
  offsetOf(kind: number, payload: Buffer): number | undefined {
    const next = nextOffsetOf(kind, payload);
    if (next === undefined) return this.nextOffset;
    this.nextOffset = next;
    return Number(payload.readBigUInt64BE(0));
  }

  /** Installs a snapshot with the rules of `GroupLog.install`. Returns the segments that became obsolete. */
  install(snapshot: Snapshot): Segment[] {
    const { index, term } = snapshot;
    const base = this.snapshot?.index ?? 0;
    const keepsRest = index >= base && index <= this.lastIndex && this.terms.at(index) === term;
    this.snapshot = snapshot;
    this.hardState = {
      ...this.hardState,
      commit: asLogIndex(Math.max(this.hardState.commit, index)),
    };
    if (keepsRest) {
      this.terms.compactTo(index, term);
      this.memberships = this.memberships.filter((logged) => logged.index > index);
      return this.log.discardTo(index);
    }
    const gone = this.#truncateFrom(asLogIndex(1));
    this.terms = new Terms(index, term);
    this.memberships = [];
    this.lastIndex = index;
    return gone;
  }

  #truncateFrom(index: LogIndex): Segment[] {
    this.terms.truncateFrom(index);
    this.memberships = this.memberships.filter((logged) => logged.index < index);
    this.lastIndex = asLogIndex(index - 1);
    this.mustBeginSegment = true;
    this.nextOffset = undefined;
    return this.log.truncateFrom(index);
  }
}

/** Returns the offset after the last record of an entry, or undefined if the entry is not a record batch. */
export function nextOffsetOf(kind: number, payload: Buffer): number | undefined {
  if (kind !== ENTRY_KIND.RECORD_BATCH || payload.length < BATCH_HEADER_BYTES) return undefined;
  return Number(payload.readBigUInt64BE(0)) + payload.readUInt32BE(LAST_OFFSET_DELTA_BYTE) + 1;
}

/** Returns the maximum record timestamp of an entry in milliseconds, or -1 if the entry has no timestamps. */
export function maxTimestampOf(kind: number, payload: Buffer): number {
  if (kind !== ENTRY_KIND.RECORD_BATCH || payload.length < BATCH_HEADER_BYTES) return -1;
  return Number(payload.readBigInt64BE(MAX_TIMESTAMP_BYTE));
}
