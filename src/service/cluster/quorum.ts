/** Describes the Raft group that replicates the cluster metadata. */

import { CLUSTER_GROUP } from '../../broker/metadata/cluster-host.js';
import type { BrokerId } from '../../raft/types.js';
import type { ClusterBroker } from './cluster-broker.js';

export interface QuorumDescription {
  readonly leader: BrokerId | undefined;
  readonly term: number;
  readonly appliedIndex: number;
  readonly voters: readonly BrokerId[];
  /** The last log index of each replica, where known. Only the controller knows the indexes of other brokers. */
  readonly lastIndexes: ReadonlyMap<BrokerId, number>;
}

/** Returns this broker's view of the metadata quorum. */
export function describeQuorum({ id, cluster, table }: ClusterBroker): QuorumDescription {
  const { raft, appliedIndex } = cluster.group;
  const leader = table.leaderIdOf(CLUSTER_GROUP);
  const lastIndexes = new Map(
    leader === id ? [...raft.progress].map(([peer, { match }]) => [peer, match]) : [],
  );
  lastIndexes.set(id, raft.lastIndex);
  return { leader, term: raft.term, appliedIndex, voters: raft.voters, lastIndexes };
}
