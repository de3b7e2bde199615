/**
 * The cluster map: a compact table of the leader of every partition. Brokers are encoded as indexes into `brokers`.
 */
import type { LeadershipChange } from '../../src/client/types/leadership.js';

/** Broker index that means "no broker", for example for a partition without a leader. */
export const NO_BROKER = -1;

export interface MappedTopic {
  readonly name: string;
  /** Broker index of each partition's leader, indexed by partition number. */
  readonly leaders: number[];
  readonly preferred: readonly number[];
}

export interface ClusterMap {
  readonly brokers: readonly string[];
  readonly alive: readonly boolean[];
  readonly controller: number;
  /** Sequence number of the last leader change that the map includes. */
  sequence: number;
  readonly topics: readonly MappedTopic[];
}

/** Returns a copy of the map in which internal topics are listed after user topics. */
export function withInternalTopicsLast(map: ClusterMap): ClusterMap {
  const [own, others] = [true, false].map((isOwn) =>
    map.topics.filter(({ name }) => name.startsWith('__') === isOwn),
  );
  return { ...map, topics: [...(others ?? []), ...(own ?? [])] };
}

/**
 * Applies a leader change to the map in place. A change that was already applied is ignored; the broker sends each
 * change a second time to report its first write. A change for an unknown partition or broker is also ignored,
 * because the broker soon sends a new map.
 */
export function applyChange(map: ClusterMap, { sequence, topic, partition, leader }: LeadershipChange): void {
  if (sequence <= map.sequence) return;
  map.sequence = sequence;
  const brokerIndex = map.brokers.indexOf(leader);
  const leaders = map.topics.find(({ name }) => name === topic)?.leaders;
  if (brokerIndex >= 0 && leaders !== undefined && partition < leaders.length)
    leaders[partition] = brokerIndex;
}

export interface LeaderCounts {
  readonly partitions: number;
  readonly leaderless: number;
  /** Number of partitions that have a leader other than their preferred leader. */
  readonly notPreferred: number;
  /** Number of partitions that each broker leads, indexed like `brokers`. */
  readonly ledBy: readonly number[];
}

export function countLeaders(map: ClusterMap): LeaderCounts {
  const ledBy = map.brokers.map(() => 0);
  let partitions = 0;
  let leaderless = 0;
  let notPreferred = 0;
  for (const { leaders, preferred } of map.topics) {
    partitions += leaders.length;
    for (const [partition, leader] of leaders.entries()) {
      if (leader === NO_BROKER) leaderless++;
      else {
        ledBy[leader] = (ledBy[leader] ?? 0) + 1;
        if (preferred[partition] !== leader) notPreferred++;
      }
    }
  }
  return { partitions, leaderless, notPreferred, ledBy };
}
