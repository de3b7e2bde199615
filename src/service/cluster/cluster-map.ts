/** The whole cluster in few bytes, for who looks at it: each broker once by name, and then by its place in that list. */

import { placeOf } from '../../cluster/desired.js';
import type { BrokerId } from '../../raft/types.js';
import { controllerOf } from './cluster.js';
import type { Call } from '../call/operation.js';
import { sortedTopics } from '../topics/topics.js';
import type { ClusterBroker } from './cluster-broker.js';

/** Stands for a broker where there is none. */
const NONE = -1;

export interface ClusterMap {
  /** Names of the brokers, in order. */
  readonly brokers: readonly BrokerId[];
  readonly alive: readonly boolean[];
  /** Leads the cluster metadata. */
  readonly controller: number;
  /** Of the newest change of leadership that is in it. */
  readonly sequence: number;
  readonly topics: readonly TopicOnMap[];
}

/** Of each partition its leader, and who should lead it. */
export interface TopicOnMap {
  readonly name: string;
  readonly leaders: readonly number[];
  readonly preferred: readonly number[];
}

/** @throws BellwetherError NO_LEADER while this broker knows of no cluster */
export function clusterMap(broker: ClusterBroker, _: unknown, { access }: Call): ClusterMap {
  const { state } = broker.cluster;
  const brokers = [...state.brokers.keys()].sort();
  const places = new Map(brokers.map((id, place) => [id, place]));
  const place = (id: BrokerId | undefined): number => places.get(id ?? '') ?? NONE;
  return {
    brokers,
    alive: brokers.map((id) => broker.isAlive(id)),
    controller: place(controllerOf(broker).controller),
    sequence: state.leadership.lastSequence,
    topics: sortedTopics(broker, access).map(({ topic, partitions }) => {
      // Both in one pass: what takes time with thousands of partitions is to visit each.
      const [leaders, preferred]: [number[], number[]] = [[], []];
      for (const assignment of partitions) {
        leaders.push(place(broker.table.leaderOf(assignment.group)?.leader));
        preferred.push(place(placeOf(assignment)[0]));
      }
      return { name: topic, leaders, preferred };
    }),
  };
}
