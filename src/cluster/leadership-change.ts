/** Types that describe a leader change: the old and new leaders, the cause, and the phase timings. */

import type { BrokerId, RaftGroupId } from '../raft/types.js';

/** Causes of a leader change. proto/bellwether/v1/leadership.proto documents each value. */
export const LEADERSHIP_CAUSES = [
  'CREATED',
  'CONNECTION_LOST',
  'HEARTBEAT_MISSED',
  'REQUESTED',
  'SHUTDOWN',
  'DISK_STALLED',
  'BALANCED',
  'REASSIGNED',
  'QUORUM_LOST',
  'RESTARTED',
  'DISK_FULL',
  'UNKNOWN',
] as const;
export type LeadershipCause = (typeof LEADERSHIP_CAUSES)[number];

const CAUSES: ReadonlySet<unknown> = new Set(LEADERSHIP_CAUSES);

/** Phase durations of a leader change, in whole microseconds on the new leader's monotonic clock. */
export interface LeadershipPhases {
  /**
   * Time from the last contact with the old leader until its failure was detected. Undefined if no failure was
   * detected.
   */
  readonly detectUs: number | undefined;
  /** Time from failure detection, or from the TimeoutNow request, until the election was won. */
  readonly electUs: number | undefined;
  /** Time from winning the election until the first entry of the term was committed. */
  readonly commitUs: number;
  /** How long writes were blocked during a leadership transfer. Undefined if there was no transfer. */
  readonly blockedUs: number | undefined;
}

/** The report that a new leader submits after it has committed an entry in its term. */
export interface LeadershipReport extends LeadershipPhases {
  readonly group: RaftGroupId;
  readonly term: number;
  readonly leader: BrokerId;
  /** ID of the previous leader. Empty if the previous leader is unknown or the group had no leader. */
  readonly previousLeader: BrokerId;
  /** Term of the previous leader, or 0 if there was none. */
  readonly previousTerm: number;
  readonly cause: LeadershipCause;
  /** Time of the change on the leader's clock, in milliseconds since the Unix epoch. */
  readonly changedAtMs: number;
}

/**
 * A new leader's follow-up report. It gives the time between the leader's first commit and the first acknowledged
 * client write.
 */
export interface FirstWriteReport {
  readonly group: RaftGroupId;
  readonly term: number;
  readonly firstWriteUs: number;
}

/** An entry in the leadership history. Deleting a topic does not delete its entries. */
export interface LeadershipChange extends LeadershipReport {
  /** Cluster-wide sequence number, starting at 1. */
  readonly sequence: number;
  readonly topic: string;
  readonly partition: number;
  /** Time from the first commit to the first acknowledged write. Undefined until a write is reported. */
  readonly firstWriteUs: number | undefined;
}

/** Returns whether a parsed JSON value is a valid `LeadershipReport`. */
export function isLeadershipReport(value: unknown): value is LeadershipReport {
  if (typeof value !== 'object' || value === null) return false;
  const report = value as Readonly<Partial<Record<keyof LeadershipReport, unknown>>>;
  return (
    isCount(report.group) &&
    isCount(report.term) &&
    isCount(report.previousTerm) &&
    isCount(report.changedAtMs) &&
    isCount(report.commitUs) &&
    isCountOrNone(report.detectUs) &&
    isCountOrNone(report.electUs) &&
    isCountOrNone(report.blockedUs) &&
    typeof report.leader === 'string' &&
    typeof report.previousLeader === 'string' &&
    CAUSES.has(report.cause)
  );
}

/** Returns whether a parsed JSON value is a valid `FirstWriteReport`. */
export function isFirstWriteReport(value: unknown): value is FirstWriteReport {
  if (typeof value !== 'object' || value === null) return false;
  const { group, term, firstWriteUs } = value as Readonly<Partial<Record<keyof FirstWriteReport, unknown>>>;
  return [group, term, firstWriteUs].every(isCount);
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function isCountOrNone(value: unknown): boolean {
  return value === undefined || isCount(value);
}
