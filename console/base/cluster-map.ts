/** Who leads every partition, in the fewest bytes: numbers are places in `brokers`. Pure. */
import type { LeadershipChange } from '../../src/client/types/leadership-types.js';

/** No broker. */
export const NOBODY = -1;

export interface MappedTopic {
  readonly name: string;
  /** Of each partition. */
  readonly leaders: number[];
  readonly preferred: readonly number[];
}

export interface ClusterMap {
  readonly brokers: readonly string[];
  readonly alive: readonly boolean[];
  readonly controller: number;
  /** Of the last change of leadership that is in it. */
  sequence: number;
  readonly topics: readonly MappedTopic[];
}

/** With the topics that the product keeps for itself behind those of its users. */
export function arranged(map: ClusterMap): ClusterMap {
  const [own, others] = [true, false].map((isOwn) =>
    map.topics.filter(({ name }) => name.startsWith('__') === isOwn),
  );
  return { ...map, topics: [...(others ?? []), ...(own ?? [])] };
}

/**
 * Enters a change into the map. One that is in it already comes again with its first write; of a partition or broker that the
 * map does not have, a whole map comes soon.
 */
export function applyChange(map: ClusterMap, { sequence, topic, partition, leader }: LeadershipChange): void {
  if (sequence <= map.sequence) return;
  map.sequence = sequence;
  const place = map.brokers.indexOf(leader);
  const leaders = map.topics.find(({ name }) => name === topic)?.leaders;
  if (place >= 0 && leaders !== undefined && partition < leaders.length) leaders[partition] = place;
}

export interface Tally {
  readonly partitions: number;
  readonly leaderless: number;
  /** Partitions that a live leader leads which is not the preferred one. */
  readonly notPreferred: number;
  /** Partitions that each broker leads. */
  readonly ledBy: readonly number[];
}

export function tallyOf(map: ClusterMap): Tally {
  const ledBy = map.brokers.map(() => 0);
  let partitions = 0;
  let leaderless = 0;
  let notPreferred = 0;
  for (const { leaders, preferred } of map.topics) {
    partitions += leaders.length;
    for (const [partition, leader] of leaders.entries()) {
      if (leader === NOBODY) leaderless++;
      else {
        ledBy[leader] = (ledBy[leader] ?? 0) + 1;
        if (preferred[partition] !== leader) notPreferred++;
      }
    }
  }
  return { partitions, leaderless, notPreferred, ledBy };
}
