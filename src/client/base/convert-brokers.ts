/** Converts protobuf messages about brokers and replicas to public SDK types. */
import { BrokerStatus as WireStatus, MemberRole } from '../../../gen/bellwether/v1/admin_service.js';
import { FEATURE_LEVEL_FIRST } from '../../base/feature-level.js';
import type {
  DescribeReplicationResponse,
  ListBrokersResponse,
  ListReassignmentsResponse,
} from '../../../gen/bellwether/v1/admin_service.js';
import type {
  BrokerDescription,
  BrokerStatus,
  Reassignment,
  Replication,
  ReplicationMember,
} from '../types/cluster.js';

const STATUSES: Readonly<Record<number, BrokerStatus>> = {
  [WireStatus.ACTIVE]: 'ACTIVE',
  [WireStatus.JOINING]: 'JOINING',
  [WireStatus.REPLACING]: 'REPLACING',
  [WireStatus.REMOVING]: 'REMOVING',
};

const ROLES: Readonly<Record<number, ReplicationMember['role']>> = {
  [MemberRole.LEADER]: 'LEADER',
  [MemberRole.VOTER]: 'VOTER',
  [MemberRole.LEARNER]: 'LEARNER',
};

export function toBrokerDescriptions({
  brokers,
  clusterFeatureLevel,
}: ListBrokersResponse): BrokerDescription[] {
  return brokers.map((broker) => ({
    id: broker.id,
    address: broker.address,
    rack: broker.rack,
    alive: broker.alive,
    peerAddress: broker.peerAddress,
    status: STATUSES[broker.status] ?? 'UNKNOWN',
    controller: broker.controller,
    leaderCount: broker.leaderCount,
    replicaCount: broker.replicaCount,
    incarnation: broker.incarnation === '' ? undefined : broker.incarnation,
    version: broker.version === '' ? undefined : broker.version,
    featureLevel: broker.featureLevel === 0 ? undefined : broker.featureLevel,
    clusterFeatureLevel: knownLevel(clusterFeatureLevel),
  }));
}

/**
 * Returns the feature level that a broker reported. Brokers that run version 0.1.0 report no level and are treated
 * as level 1.
 */
export function knownLevel(level: number): number {
  return Math.max(level, FEATURE_LEVEL_FIRST);
}

export function toReassignments({ reassignments }: ListReassignmentsResponse): Reassignment[] {
  return reassignments.map(({ topic, partition, replicas, target, voters, learners }) => ({
    topic,
    partition,
    replicas,
    target: target.length === 0 ? undefined : target,
    voters,
    learners,
  }));
}

export function toReplication({ term, members }: DescribeReplicationResponse): Replication {
  return {
    term,
    members: members.map(({ broker, role, matchIndex, lagEntries, alive }) => ({
      broker,
      role: ROLES[role] ?? 'UNKNOWN',
      matchIndex,
      lagEntries,
      alive,
    })),
  };
}
