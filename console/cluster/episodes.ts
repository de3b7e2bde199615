/**
 * Data model of the leadership timeline. Leader changes with a common cause are grouped into an episode, and each
 * change is divided into phases.
 *
 * When a broker fails, all of its partitions change leader within milliseconds. The timeline shows them as one
 * episode instead of thousands of events.
 */
import type { LeadershipChange, LeadershipTimeline } from '../../src/client/types/leadership.js';

/** Maximum gap between consecutive leader changes of one episode. A longer gap starts a new episode. */
const EPISODE_GAP_MS = 2_000;

export interface Episode {
  /** Lowest sequence number in the episode. It stays the same when changes are added. */
  readonly id: number;
  /** Leader changes in the episode, ordered by sequence number. */
  readonly changes: readonly LeadershipChange[];
}

/** Groups leader changes into episodes, newest first. `changes` must be ordered by sequence number. */
export function episodesOf(changes: readonly LeadershipChange[]): Episode[] {
  const episodes: LeadershipChange[][] = [];
  const open = new Map<string, LeadershipChange[]>();
  for (const change of changes) {
    const reason = episodeKey(change);
    const episode = open.get(reason);
    const last = episode?.at(-1);
    if (episode !== undefined && last !== undefined && near(last, change)) {
      episode.push(change);
    } else {
      const started = [change];
      episodes.push(started);
      open.set(reason, started);
    }
  }
  return episodes
    .reverse()
    .sort((one, other) => startTimeOf(other) - startTimeOf(one))
    .map((each) => ({ id: each[0]?.sequence ?? 0, changes: each }));
}

function startTimeOf([first]: readonly LeadershipChange[]): number {
  return first?.changedAtMs ?? 0;
}

function near(one: LeadershipChange, other: LeadershipChange): boolean {
  return Math.abs(other.changedAtMs - one.changedAtMs) <= EPISODE_GAP_MS;
}

/** Returns the key that all leader changes of one episode share. */
function episodeKey({ cause, leader, previousLeader = '' }: LeadershipChange): string {
  switch (cause) {
    case 'CREATED':
    case 'RESTARTED':
    case 'UNKNOWN':
      return cause;
    case 'BALANCED':
      return `${cause} ${leader}`;
    // Different brokers may detect the same failure through a lost connection or through missed heartbeats.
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

/** Returns the measured phases of a leader change. Each phase starts when the previous one ends. */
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

/** Maximum bar length as a multiple of the median. Longer bars are truncated so that the others remain visible. */
const MEDIANS_MAX = 4;

/** Factor by which the time axis is extended to leave space for the first-write phase. */
const AXIS_HEADROOM = 1.4;

/** Returns the length of the time axis: a round number of milliseconds that fits all bars except outliers. */
export function scaleOf(changes: readonly LeadershipChange[]): number {
  const totals = totalsOf(changes);
  const median = totals[Math.floor((totals.length - 1) / 2)] ?? 0;
  const wanted = Math.max(1, Math.min(totals.at(-1) ?? 0, median * MEDIANS_MAX)) * AXIS_HEADROOM;
  const magnitude = 10 ** Math.floor(Math.log10(wanted));
  const steps = [1, 2, 4, 6, 8, 10];
  return magnitude * (steps.find((step) => step * magnitude >= wanted) ?? 10);
}

/** Sorts leader changes by duration, slowest first, because the slowest affect clients most. */
export function slowestFirst(changes: readonly LeadershipChange[]): LeadershipChange[] {
  return changes.toSorted((one, other) => (other.timeline?.totalMs ?? 0) - (one.timeline?.totalMs ?? 0));
}

/** Returns the median duration of the leader changes, or undefined if none has timings. */
export function medianTotalMs(changes: readonly LeadershipChange[]): number | undefined {
  const totals = totalsOf(changes);
  return totals[Math.floor(totals.length / 2)];
}

/** Returns the durations of the leader changes that have timings, shortest first. */
function totalsOf(changes: readonly LeadershipChange[]): number[] {
  return changes
    .flatMap(({ timeline }) => (timeline === undefined ? [] : [timeline.totalMs]))
    .sort((one, other) => one - other);
}

/** Counts the leader changes per new leader, highest count first. */
export function newLeaders(changes: readonly LeadershipChange[]): [broker: string, count: number][] {
  const counts = new Map<string, number>();
  for (const { leader } of changes) counts.set(leader, (counts.get(leader) ?? 0) + 1);
  return [...counts].sort(([, one], [, other]) => other - one);
}
