/**
 * Converts the leadership history to and from JSON for metadata snapshots. Each change is an array, to save space.
 */

import { invariant } from '../base/invariant.js';
import { asRaftGroupId } from '../raft/types.js';
import { isLeadershipReport, type LeadershipChange } from './leadership-change.js';
import { LeadershipHistory } from './leadership-history.js';

/** The fields of one change in the order written by `changeToJson`, with null for absent values. */
type ChangeJson = readonly (string | number | null)[];

export interface LeadershipHistoryJson {
  readonly last: number;
  readonly trimmed: number;
  /** Pairs of a Raft group ID and the highest term among that group's evicted leader changes. */
  readonly floors: readonly (readonly number[])[];
  readonly changes: readonly ChangeJson[];
}

export function historyToJson(history: LeadershipHistory): LeadershipHistoryJson {
  const { lastSequence, trimmedSequence, floors, changes } = history.parts;
  return {
    last: lastSequence,
    trimmed: trimmedSequence,
    floors: [...floors],
    changes: Array.from(changes, changeToJson),
  };
}

/**
 * Parses the output of `historyToJson`. Malformed input violates an invariant, because the checksum has already
 * been verified.
 */
export function historyFromJson(json: unknown): LeadershipHistory {
  invariant(typeof json === 'object' && json !== null, 'the leadership history must be an object');
  const { last, trimmed, floors, changes } = json as Readonly<Record<string, unknown>>;
  invariant(
    Array.isArray(floors) && Array.isArray(changes),
    'the leadership history must contain the arrays "floors" and "changes"',
  );
  return LeadershipHistory.of({
    lastSequence: count(last),
    trimmedSequence: count(trimmed),
    floors: floors.map((each: unknown) => {
      invariant(Array.isArray(each), 'each element of "floors" in the leadership history must be an array');
      return [asRaftGroupId(count(each[0])), count(each[1])] as const;
    }),
    changes: changes.map(changeFromJson),
  });
}

function changeToJson(change: LeadershipChange): ChangeJson {
  const { sequence, topic, partition, group, term, leader, previousLeader, previousTerm, cause } = change;
  const { changedAtMs, detectUs, electUs, commitUs, blockedUs, firstWriteUs } = change;
  return [
    ...[sequence, topic, partition, group, term, leader, previousLeader, previousTerm, cause],
    ...[changedAtMs, detectUs ?? null, electUs ?? null, commitUs, blockedUs ?? null, firstWriteUs ?? null],
  ];
}

function changeFromJson(json: unknown): LeadershipChange {
  invariant(Array.isArray(json), 'a leader change must be an array');
  const values: readonly unknown[] = json;
  const [sequence, topic, partition, group, term, leader, previousLeader, previousTerm, cause] = values;
  const optional = (at: number): unknown => values[at] ?? undefined;
  const report = {
    group,
    term,
    leader,
    previousLeader,
    previousTerm,
    cause,
    changedAtMs: values[9],
    detectUs: optional(10),
    electUs: optional(11),
    commitUs: values[12],
    blockedUs: optional(13),
  };
  invariant(
    isLeadershipReport(report) && typeof topic === 'string',
    'a leader change must have valid fields',
  );
  const wrote = optional(14);
  const firstWriteUs = wrote === undefined ? undefined : count(wrote);
  return { ...report, sequence: count(sequence), topic, partition: count(partition), firstWriteUs };
}

function count(json: unknown): number {
  invariant(typeof json === 'number', 'expected a number in the leadership history', { found: typeof json });
  return json;
}
