/** Formats leader changes and replica eligibility as human-readable text. Used by the CLI and the web console. */
import type {
  LeadershipCause,
  LeadershipChange,
  LeadershipObstacle,
  LeadershipTimeline,
  ReplicaStanding,
} from '../../client/index.js';

/** Durations of at least this many milliseconds are shown in seconds. */
const SECONDS_FROM_MS = 10_000;

/**
 * Returns a short label for the cause of a leader change, such as "connection lost". An unrecognized cause is
 * returned unchanged.
 */
export function causeLabel(cause: LeadershipCause): string {
  return cause.startsWith('CAUSE_') ? cause : cause.toLowerCase().replaceAll('_', ' ');
}

/** Returns the time of a leader change in ISO 8601 format, in UTC. */
export function timeText({ changedAtMs }: LeadershipChange): string {
  return new Date(changedAtMs).toISOString();
}

/**
 * Describes a leader change in one line, such as "orders/0: n1 -> n2, term 4, 14.2 ms: the connection to n1 was
 * lost, detected after 3.1 ms; elected 6.0 ms later; first commit 5.1 ms later". Each duration is measured from the
 * end of the previous phase.
 */
export function changeSentence(change: LeadershipChange): string {
  const { topic, partition, term, timeline } = change;
  const head = `${topic}/${partition}: ${describeMove(change)}, term ${term}`;
  if (timeline === undefined) return `${head}: ${causeClause(change)}`;
  const { blockedMs, totalMs } = timeline;
  const figure = blockedMs === undefined ? duration(totalMs) : `writes blocked for ${duration(blockedMs)}`;
  return `${head}, ${figure}: ${[causeClause(change), ...phases(change, timeline)].join('; ')}`;
}

/**
 * Describes the new leader's first acknowledged write. The broker reports this write in a later update to the
 * leader change.
 */
export function firstWriteSentence({ topic, partition, leader, term, timeline }: LeadershipChange): string {
  const first = duration(timeline?.firstWriteMs ?? 0);
  return `${topic}/${partition}: ${leader}, term ${term}: first write acknowledged ${first} after the first commit`;
}

/** Describes a replica's role and lag, and any reasons why the replica cannot become the leader. */
export function describeReplica(standing: ReplicaStanding, preferredLeader: string): string {
  const { broker, leads, obstacles, lagEntries } = standing;
  const preferred = broker === preferredLeader ? ['preferred'] : [];
  if (leads) return [...preferred, 'leader'].join(', ');
  const obstacleTexts = obstacles.map((obstacle) => describeObstacle(obstacle, standing));
  const lag = lagEntries === undefined || obstacles.includes('LAGGING') ? [] : [describeLag(lagEntries)];
  return [...preferred, ...(obstacleTexts.length === 0 ? ['eligible to lead'] : obstacleTexts), ...lag].join(
    '; ',
  );
}

function describeMove({ previousLeader, leader }: LeadershipChange): string {
  if (previousLeader === undefined) return `${leader} elected`;
  return previousLeader === leader ? `${leader} re-elected` : `${previousLeader} -> ${leader}`;
}

function causeClause({
  cause,
  leader,
  previousLeader = 'the previous leader',
  timeline,
}: LeadershipChange): string {
  const detectMs = timeline?.detectMs;
  const detected = detectMs === undefined ? '' : `, detected after ${duration(detectMs)}`;
  return `${causeText(cause, leader, previousLeader)}${detected}`;
}

/** Describes the cause of a leader change as a clause, such as "the connection to n1 was lost". */
export function causeText(cause: LeadershipCause, leader: string, old: string): string {
  switch (cause) {
    case 'CREATED':
      return 'the partition was created';
    case 'CONNECTION_LOST':
      return `the connection to ${old} was lost`;
    case 'HEARTBEAT_MISSED':
      return `${old} stopped sending heartbeats`;
    case 'REQUESTED':
      return 'a client requested the leader change';
    case 'SHUTDOWN':
      return `${old} was shutting down`;
    case 'DISK_STALLED':
      return `the disk of ${old} stalled`;
    case 'BALANCED':
      return `leadership returned to the preferred leader ${leader}`;
    case 'REASSIGNED':
      return `the replica on ${old} was reassigned`;
    case 'QUORUM_LOST':
      return `${old} lost contact with a quorum`;
    case 'RESTARTED':
      return 'the replicas restarted';
    case 'DISK_FULL':
      return `${old} was low on disk space`;
    case 'UNKNOWN':
      return 'the cause is unknown';
    default:
      return `unrecognized cause ${cause}`;
  }
}

/**
 * Describes the failover phases that follow failure detection. Each duration is measured from the end of the
 * previous phase.
 */
function phases(change: LeadershipChange, timeline: LeadershipTimeline): string[] {
  const { electMs, commitMs, blockedMs, firstWriteMs } = timeline;
  const ordered = blockedMs === undefined ? 'later' : 'after the transfer request';
  return [
    ...(electMs === undefined
      ? []
      : [`elected ${duration(electMs)} ${ordered}${describeSkippedTerms(change)}`]),
    `first commit ${duration(commitMs)} ${electMs === undefined ? 'after the election' : 'later'}`,
    ...(firstWriteMs === undefined ? [] : [`first write acknowledged ${duration(firstWriteMs)} later`]),
  ];
}

/**
 * Returns a note with the number of terms that ended without an established leader, for example because of a split
 * vote.
 */
function describeSkippedTerms({ term, previousTerm }: LeadershipChange): string {
  const count = previousTerm === 0 ? 0 : term - previousTerm - 1;
  if (count <= 0) return '';
  return count === 1 ? ' (after 1 term without a leader)' : ` (after ${count} terms without a leader)`;
}

function describeObstacle(obstacle: LeadershipObstacle, { lagEntries, coolDownMs }: ReplicaStanding): string {
  switch (obstacle) {
    case 'NOT_HEARD_FROM':
      return 'unreachable';
    case 'LAGGING':
      return lagEntries === undefined
        ? 'lagging behind the commit index'
        : `lagging by ${entries(lagEntries)}`;
    case 'COOLING_DOWN':
      return `recently lost leadership; the leader balancing cool-down ends in ${duration(coolDownMs)}`;
    case 'LEARNER':
      return 'learner, not yet a voter';
    case 'NO_QUORUM':
      return 'eligible to lead, but cannot be elected because no quorum is reachable';
    case 'BALANCE_OFF':
      return 'eligible to lead, but leader balancing is disabled';
    case 'BALANCE_PENDING':
      return 'eligible to lead; leader balancing will soon transfer leadership back to this replica';
    default:
      return `cannot become the leader for an unrecognized reason: ${obstacle}`;
  }
}

function describeLag(lagEntries: number): string {
  return lagEntries === 0 ? 'caught up' : `${entries(lagEntries)} behind`;
}

function entries(count: number): string {
  return count === 1 ? '1 entry' : `${count} entries`;
}

function duration(ms: number): string {
  return ms < SECONDS_FROM_MS ? `${ms.toFixed(1)} ms` : `${(ms / 1000).toFixed(1)} s`;
}
