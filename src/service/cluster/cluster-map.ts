/**
 * A compact overview of the cluster for the web console. Broker IDs are listed once in `brokers`. Other fields
 * refer to brokers by their index in that list.
 */

import { desiredReplicas } from '../../cluster/desired.js';
import type { BrokerId } from '../../raft/types.js';
import { controllerOf } from './cluster.js';
import type { Call } from '../call/operation.js';
import { sortedTopics } from '../topics/topics.js';
import type { ClusterBroker } from './cluster-broker.js';

/** Broker index that means "no broker". */
const NONE = -1;

export interface ClusterMap {
  /** Broker IDs, sorted. */
  readonly brokers: readonly BrokerId[];
  readonly alive: readonly boolean[];
  /** Index of the controller in `brokers`, or -1 if none is known. */
  readonly controller: number;
  /** Sequence number of the latest leader change that the map includes. */
  readonly sequence: number;
  readonly topics: readonly TopicOnMap[];
}

/**
 * The current leader and the preferred leader of each partition in a topic. Values are indexes into
 * `ClusterMap.brokers`.
 */
export interface TopicOnMap {
  readonly name: string;
  readonly leaders: readonly number[];
  readonly preferred: readonly number[];
}

/**
 * Returns the cluster map with the topics that the caller may describe.
 *
 * @throws BellwetherError NO_LEADER if this broker has no cluster metadata yet.
 */
export function clusterMap(broker: ClusterBroker, _: unknown, { access }: Call): ClusterMap {
  const { state } = broker.cluster;
  const brokers = [...state.brokers.keys()].sort();
  const indexes = new Map(brokers.map((id, index) => [id, index]));
  const index = (id: BrokerId | undefined): number => indexes.get(id ?? '') ?? NONE;
  return {
    brokers,
    alive: brokers.map((id) => broker.isAlive(id)),
    controller: index(controllerOf(broker).controller),
    sequence: state.leadership.lastSequence,
    topics: sortedTopics(broker, access).map(({ topic, partitions }) => {
      // Fill both arrays in one pass, because iteration dominates the cost with thousands of partitions.
      const [leaders, preferred]: [number[], number[]] = [[], []];
      for (const assignment of partitions) {
        leaders.push(index(broker.table.leaderOf(assignment.group)?.leader));
        preferred.push(index(desiredReplicas(assignment)[0]));
      }
      return { name: topic, leaders, preferred };
    }),
  };
}
