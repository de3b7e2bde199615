/** Converts leader changes to and from the protobuf messages of the client API and the inter-broker protocol. */

import type { LeadershipReport as WireReport } from '../../gen/bellwether/raft/v1/raft_service.js';
import {
  LeadershipCause as WireCause,
  type LeadershipChange as WireChange,
  type LeadershipTimeline,
} from '../../gen/bellwether/v1/leadership.js';
import {
  LEADERSHIP_CAUSES,
  type LeadershipCause,
  type LeadershipChange,
  type LeadershipPhases,
  type LeadershipReport,
} from '../cluster/leadership-change.js';
import type { TransferCause } from '../raft/messages.js';
import type { BrokerId, RaftGroupId, ResignationCause, Term } from '../raft/types.js';
import { invalid } from '../service/call/fields.js';
import { intField, optionalInt } from './fields.js';

const MICROSECONDS_MAX = Number.MAX_SAFE_INTEGER;
const TRANSFER_CAUSES: readonly TransferCause[] = [
  'REQUESTED',
  'SHUTDOWN',
  'BALANCED',
  'REASSIGNED',
  'DISK_FULL',
];
const RESIGNATION_CAUSES: readonly ResignationCause[] = ['DISK_STALLED', 'QUORUM_LOST', 'REASSIGNED'];

export function causeToWire(cause: LeadershipCause): WireCause {
  return WireCause[cause];
}

/**
 * Converts the protobuf cause of a leader change to a value in `causes`.
 *
 * @throws BellwetherError INVALID_REQUEST if the cause is unspecified, is not in `causes`, or comes from a newer
 * release
 */
function causeFromWire<C extends LeadershipCause>(causes: readonly C[], wire: WireCause): C {
  const cause = causes.find((each) => WireCause[each] === wire);
  if (cause === undefined)
    throw invalid('cause', 'is not a valid leader change cause for this message type', wire);
  return cause;
}

/** Converts the optional cause in a vote. A cause from a newer release is ignored, because it must not fail the vote. */
export function voteCauseFromWire(wire: WireCause | undefined): { cause?: LeadershipCause } {
  const cause = LEADERSHIP_CAUSES.find((each) => WireCause[each] === wire);
  return cause === undefined ? {} : { cause };
}

export function transferCauseFromWire(wire: WireCause): TransferCause {
  return causeFromWire(TRANSFER_CAUSES, wire);
}

/** Converts a resignation cause to its protobuf value. Undefined becomes UNSPECIFIED. */
export function resignationToWire(cause: ResignationCause | undefined): WireCause {
  return cause === undefined ? WireCause.UNSPECIFIED : causeToWire(cause);
}

export function resignationFromWire(wire: WireCause): ResignationCause | undefined {
  return wire === WireCause.UNSPECIFIED ? undefined : causeFromWire(RESIGNATION_CAUSES, wire);
}

/** Converts milliseconds to microseconds, rounded to an integer. */
export function microsecondsOf(ms: number): number {
  return Math.round(ms * 1_000);
}

/** Validates a protobuf field in microseconds and converts it to milliseconds. */
export function millisecondsField(field: string, us: number): number {
  return intField(field, us, 0, MICROSECONDS_MAX) / 1_000;
}

export function reportToWire(report: LeadershipReport): WireReport {
  const { previousLeader, previousTerm, cause, changedAtMs, detectUs, electUs, commitUs, blockedUs } = report;
  const phases = { detectUs, electUs, commitUs, blockedUs };
  return { previousLeader, previousTerm, cause: causeToWire(cause), changedAtMs, ...phases };
}

/**
 * Converts a protobuf leadership report. The Raft group, term and leader come from the enclosing leader
 * announcement.
 */
export function reportFromWire(
  of: { readonly group: RaftGroupId; readonly term: Term; readonly leader: BrokerId },
  wire: WireReport,
): LeadershipReport {
  return {
    group: of.group,
    term: of.term,
    leader: of.leader,
    previousLeader: wire.previousLeader,
    previousTerm: intField('previous_term', wire.previousTerm, 0, of.term),
    cause: causeFromWire(LEADERSHIP_CAUSES, wire.cause),
    changedAtMs: intField('changed_at_ms', wire.changedAtMs, 0, Number.MAX_SAFE_INTEGER),
    detectUs: optionalInt('detect_us', wire.detectUs, 0, MICROSECONDS_MAX),
    electUs: optionalInt('elect_us', wire.electUs, 0, MICROSECONDS_MAX),
    commitUs: intField('commit_us', wire.commitUs, 0, MICROSECONDS_MAX),
    blockedUs: optionalInt('blocked_us', wire.blockedUs, 0, MICROSECONDS_MAX),
  };
}

export function timelineToWire(
  { detectUs, electUs, commitUs, blockedUs }: LeadershipPhases,
  firstWriteUs?: number,
): LeadershipTimeline {
  return {
    detectMs: milliseconds(detectUs),
    electMs: milliseconds(electUs),
    commitMs: commitUs / 1_000,
    blockedMs: milliseconds(blockedUs),
    firstWriteMs: milliseconds(firstWriteUs),
  };
}

export function changeToWire(change: LeadershipChange): WireChange {
  const { sequence, topic, partition, leader, term, previousLeader, previousTerm, changedAtMs } = change;
  return {
    sequence,
    topic,
    partition,
    leader,
    term,
    previousLeader,
    previousTerm,
    changedAtMs,
    cause: causeToWire(change.cause),
    timeline: timelineToWire(change, change.firstWriteUs),
  };
}

function milliseconds(us: number | undefined): number | undefined {
  return us === undefined ? undefined : us / 1_000;
}
