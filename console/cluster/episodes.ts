/**
 * The timeline of leadership: changes that have one cause are one episode, and each change is a bar of phases. Pure.
 *
 * When a broker dies, all that it led moves within milliseconds: that is one thing that happened, not thousands.
 */
import type { LeadershipChange, LeadershipTimeline } from '../../src/client/types/leadership-types.js';

/** Changes of one cause that are further apart are episodes of their own. */
const EPISODE_GAP_MS = 2_000;

export interface Episode {
  /** The smallest sequence in it: stays the same while it grows. */
  readonly id: number;
  /** By sequence. */
  readonly changes: readonly LeadershipChange[];
}

/** The newest first. `changes` are ordered by sequence. */
export function episodesOf(changes: readonly LeadershipChange[]): Episode[] {
  const episodes: LeadershipChange[][] = [];
  const open = new Map<string, LeadershipChange[]>();
  for (const change of changes) {
    const reason = reasonOf(change);
    const episode = open.get(reason);
    const last = episode?.at(-1);
    if (episode !== undefined && last !== undefined && near(last, change)) {
      episode.push(change);
    } else {
      const begun = [change];
      episodes.push(begun);
      open.set(reason, begun);
    }
  }
  return episodes
    .reverse()
    .sort((one, other) => beginOf(other) - beginOf(one))
    .map((each) => ({ id: each[0]?.sequence ?? 0, changes: each }));
}

function beginOf([first]: readonly LeadershipChange[]): number {
  return first?.changedAtMs ?? 0;
}

function near(one: LeadershipChange, other: LeadershipChange): boolean {
  return Math.abs(other.changedAtMs - one.changedAtMs) <= EPISODE_GAP_MS;
}

/** What changes of one episode have in common. */
function reasonOf({ cause, leader, previousLeader = '' }: LeadershipChange): string {
  switch (cause) {
    case 'CREATED':
    case 'RESTARTED':
    case 'UNKNOWN':
      return cause;
    case 'BALANCED':
      return `${cause} ${leader}`;
    // One death is noticed in either way by different brokers.
    case 'CONNECTION_LOST':
    case 'HEARTBEAT_MISSED':
      return `LOST ${previousLeader}`;
    default:
      return `${cause} ${previousLeader}`;
  }
}

export type PhaseName = 'detect' | 'elect' | 'commit' | 'first write';

export interface Phase {
  readonly name: PhaseName;
  readonly fromMs: number;
  readonly ms: number;
}

/** The phases that are known, each behind the one before. */
export function phasesOf(timeline: LeadershipTimeline): Phase[] {
  const known: readonly (readonly [PhaseName, number | undefined])[] = [
    ['detect', timeline.detectMs],
    ['elect', timeline.electMs],
    ['commit', timeline.commitMs],
    ['first write', timeline.firstWriteMs],
  ];
  let fromMs = 0;
  return known.flatMap(([name, ms]) => {
    if (ms === undefined) return [];
    const phase = { name, fromMs, ms };
    fromMs += ms;
    return [phase];
  });
}

/** A bar that is so many times as long as the median is cut off: it would make all others invisible. */
const MEDIANS_MAX = 4;

/** Room behind a bar for its first write. */
const ROOM = 1.4;

/** A round number of milliseconds into which the bars fit, but for those that are much longer than the others. */
export function scaleOf(changes: readonly LeadershipChange[]): number {
  const totals = totalsOf(changes);
  const median = totals[Math.floor((totals.length - 1) / 2)] ?? 0;
  const wanted = Math.max(1, Math.min(totals.at(-1) ?? 0, median * MEDIANS_MAX)) * ROOM;
  const magnitude = 10 ** Math.floor(Math.log10(wanted));
  const steps = [1, 2, 4, 6, 8, 10];
  return magnitude * (steps.find((step) => step * magnitude >= wanted) ?? 10);
}

/** The slowest first: they are what clients felt. */
export function slowestFirst(changes: readonly LeadershipChange[]): LeadershipChange[] {
  return changes.toSorted((one, other) => (other.timeline?.totalMs ?? 0) - (one.timeline?.totalMs ?? 0));
}

/** The middle of the totals; undefined when none is known. */
export function medianTotalMs(changes: readonly LeadershipChange[]): number | undefined {
  const totals = totalsOf(changes);
  return totals[Math.floor(totals.length / 2)];
}

/** Those that are known, the shortest first. */
function totalsOf(changes: readonly LeadershipChange[]): number[] {
  return changes
    .flatMap(({ timeline }) => (timeline === undefined ? [] : [timeline.totalMs]))
    .sort((one, other) => one - other);
}

/** How many of the changes each broker got, the most first. */
export function newLeaders(changes: readonly LeadershipChange[]): [broker: string, count: number][] {
  const counts = new Map<string, number>();
  for (const { leader } of changes) counts.set(leader, (counts.get(leader) ?? 0) + 1);
  return [...counts].sort(([, one], [, other]) => other - one);
}
