/** Operations that describe the cluster and this broker's health. Responses are built from in-memory state. */

import { CLUSTER_GROUP } from '../../broker/metadata/cluster-host.js';
import type { UnreadyCause } from '../../broker/health/readiness.js';
import { imbalancePercent, leaderSpread } from '../../cluster/preferred.js';
import type { BrokerId } from '../../raft/types.js';
import { checkCount, checkTopicName } from '../call/fields.js';
import type { Call } from '../call/operation.js';
import type { AdvertisedListeners } from '../call/advertised-listeners.js';
import { isInternalTopic } from '../../base/internal-topics.js';
import { TWO_REPLICAS_WARNING } from '../../cluster/placement.js';
import { TopicDescriber, type TopicDescription } from '../topics/topic-description.js';
import { defaultPartitions, knownTopic, sortedTopics } from '../topics/topics.js';
import type { ClusterBroker } from './cluster-broker.js';

/** Maximum number of topics in one metadata request. */
const TOPICS_PER_REQUEST_MAX = 1_000;

/** The broker metadata that is returned to clients. */
export interface KnownBroker {
  readonly id: BrokerId;
  /** Advertised address (HOST:PORT) for gRPC clients. */
  readonly address: string;
  readonly rack: string;
  readonly alive: boolean;
  /**
   * Time since the last contact with the broker, in milliseconds. The value is 0 if the broker is alive, and
   * Infinity if the broker has never been reached.
   */
  readonly silentMs: number;
  /** Numeric node ID in the Kafka protocol, starting at 1. */
  readonly number: number;
  /** Advertised address (HOST:PORT) for Kafka clients, or empty if unknown. */
  readonly kafkaAddress: string;
}

/** The controller's broker ID and Raft term. If no controller is known, the ID is empty and the term is 0. */
export interface Controller {
  readonly controller: BrokerId;
  readonly controllerTerm: number;
}

export interface Members {
  readonly clusterId: string;
  readonly brokers: KnownBroker[];
  /** Broker ID of the controller, or empty if no controller is known. */
  readonly controller: BrokerId;
  /** Default partition count for topics created through this broker. */
  readonly defaultPartitions: number;
  /** Whether a Kafka Metadata request to this broker can create a missing topic. */
  readonly autoCreateTopics: boolean;
  readonly minReplicationFactor: number;
}

export interface Metadata extends Members {
  readonly topics: TopicDescription[];
}

export function describeMembers(broker: ClusterBroker, _: unknown, { advertisedListeners }: Call): Members {
  return {
    clusterId: broker.cluster.state.clusterId,
    brokers: knownBrokers(broker, advertisedListeners),
    controller: controllerOf(broker).controller,
    defaultPartitions: defaultPartitions(broker),
    autoCreateTopics: broker.options.autoCreateTopics ?? true,
    minReplicationFactor: broker.options.minReplicationFactor ?? 1,
  };
}

/**
 * Returns the brokers and the requested topics. An empty list selects all topics that the caller may describe.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NO_LEADER
 */
export async function metadata(
  broker: ClusterBroker,
  { topics: names }: { readonly topics: readonly string[] },
  call: Call,
): Promise<Metadata> {
  checkCount('topics', names, 0, TOPICS_PER_REQUEST_MAX);
  names.forEach(checkTopicName);
  const named = [...new Set(names)].sort();
  const topics =
    names.length === 0 ? sortedTopics(broker, call.access) : named.map((name) => knownTopic(broker, name));
  const describer = new TopicDescriber(broker, call.clientState, call.signal);
  const described: TopicDescription[] = [];
  for (const topic of topics) described.push(await describer.describe(topic));
  return { ...describeMembers(broker, {}, call), topics: described };
}

/** The leader and replica counts of one broker. */
export interface BrokerLoad {
  readonly broker: BrokerId;
  readonly leaderCount: number;
  readonly replicaCount: number;
  /** Number of partitions that have this broker as their preferred leader, regardless of the current leader. */
  readonly preferredLeaderCount: number;
  readonly leaderImbalancePercent: number;
}

export interface ClusterDescription extends Controller {
  readonly clusterId: string;
  readonly brokers: KnownBroker[];
  readonly loads: BrokerLoad[];
  /** Number of partitions that are not led by their preferred leader. */
  readonly notPreferredCount: number;
  readonly leaderImbalancePercent: number;
  readonly leaderBalanceOn: boolean;
  readonly leaderBalanceCoolDownMs: number;
}

const NO_PARTITIONS = { preferred: 0, ledElsewhere: 0 } as const;

export function describeCluster(
  broker: ClusterBroker,
  _: unknown,
  { advertisedListeners }: Call,
): ClusterDescription {
  const { cluster, table, balancer } = broker;
  const brokers = knownBrokers(broker, advertisedListeners);
  const leaders = new Map<BrokerId, number>();
  // Compute all counts in one pass. The SDK calls this operation on every broker discovery, and there may be
  // thousands of partitions.
  const spread = leaderSpread(cluster.state.listedPartitions(), (group) => {
    const leader = table.leaderIdOf(group);
    if (leader !== undefined) leaders.set(leader, (leaders.get(leader) ?? 0) + 1);
    return leader;
  });
  const spreads = [...spread.values()];
  return {
    clusterId: cluster.state.clusterId,
    ...controllerOf(broker),
    brokers,
    loads: brokers.map(({ id }) => ({
      broker: id,
      leaderCount: leaders.get(id) ?? 0,
      replicaCount: cluster.state.replicaCounts.replicasOf(id),
      preferredLeaderCount: spread.get(id)?.preferred ?? 0,
      leaderImbalancePercent: imbalancePercent([spread.get(id) ?? NO_PARTITIONS]),
    })),
    notPreferredCount: spreads.reduce((sum, { ledElsewhere }) => sum + ledElsewhere, 0),
    leaderImbalancePercent: imbalancePercent(spreads),
    leaderBalanceOn: balancer.isOn,
    leaderBalanceCoolDownMs: balancer.settings.coolDownMs,
  };
}

export interface HealthDescription {
  readonly broker: BrokerId;
  readonly serving: boolean;
  /** Reasons why the broker is not ready. Empty if it is serving. */
  readonly causes: readonly UnreadyCause[];
  readonly version: string;
  readonly featureLevel: number;
  readonly clusterFeatureLevel: number;
  /** Problems that need the operator's attention but do not affect readiness. */
  readonly warnings: readonly string[];
  /** Free disk space in bytes, or undefined if it cannot be determined. */
  readonly diskFreeBytes: number | undefined;
  /**
   * Earliest expiration time of the TLS certificates, in milliseconds since the Unix epoch. Undefined without TLS.
   */
  readonly certificatesEndMs: number | undefined;
}

export function describeHealth({
  id,
  readiness,
  features,
  cluster,
  options,
  disk,
  conditions,
  table,
}: ClusterBroker): HealthDescription {
  const { causes } = readiness;
  return {
    broker: id,
    serving: causes.length === 0,
    causes,
    version: features.version,
    featureLevel: features.own,
    clusterFeatureLevel: cluster.state.featureLevel,
    warnings: [
      ...(options.warnings?.() ?? []),
      ...neverJoined(cluster),
      ...pendingMigration({ cluster, table }),
      ...twoReplicaTopics(cluster),
      ...[...conditions.degradations.values()].map((text) => `degraded: ${text}`),
    ],
    diskFreeBytes: Number.isFinite(disk.space.freeBytes) ? disk.space.freeBytes : undefined,
    certificatesEndMs: options.certificateExpiryMs?.(),
  };
}

/** Only the controller returns this warning. It names no topics, because the caller may not be allowed to see them. */
function twoReplicaTopics({ state, group }: ClusterBroker['cluster']): string[] {
  if (group.raft.role !== 'leader') return [];
  const { length } = [...state.topics.values()].filter(
    ({ topic, partitions }) =>
      !isInternalTopic(topic) && partitions.some(({ replicas, target = replicas }) => target.length === 2),
  );
  return length === 0 ? [] : [`topics with replication factor 2: ${String(length)}; ${TWO_REPLICAS_WARNING}`];
}

/** Only the controller returns this warning, so that it appears once. */
function pendingMigration({ cluster, table }: Pick<ClusterBroker, 'cluster' | 'table'>): string[] {
  const { unmigrated } = cluster.state;
  if (unmigrated.size === 0 || cluster.group.raft.role !== 'leader') return [];
  const pending = `partitions whose committed offsets are not yet migrated to the group coordinator: ${String(unmigrated.size)}`;
  for (const id of unmigrated) {
    const offline = table.leaderIdOf(id) === undefined ? cluster.state.assignment(id) : undefined;
    if (offline === undefined) continue;
    const name = `${offline.topic}/${String(offline.partition)}`;
    return [`${pending}; ${name} has no leader: start its brokers or delete the topic`];
  }
  return [pending];
}

/**
 * Returns a warning for each voter of the metadata group that has never registered. Unregistered brokers do not
 * appear in any broker list.
 */
function neverJoined({ voters = [], state }: ClusterBroker['cluster']): string[] {
  return voters
    .filter((id) => !state.brokers.has(id))
    .map((id) => `broker ${id} has not joined the cluster yet: start it or check its log`);
}

/** Returns the brokers that have an advertised address for the caller's listener, sorted by ID. */
function knownBrokers(broker: ClusterBroker, advertisedListeners: AdvertisedListeners): KnownBroker[] {
  const nowMs = broker.clock.monotonicMs();
  return [...broker.cluster.state.brokers.values()]
    .map(({ id, rack }) => ({
      id,
      address: advertisedListeners.address(id),
      rack,
      alive: broker.isAlive(id),
      silentMs: broker.isAlive(id) ? 0 : nowMs - (broker.liveness.lastConfirmedMs(id) ?? -Infinity),
      number: broker.cluster.state.brokerNumber(id, broker.features.assignsNodeIdZero),
      kafkaAddress: advertisedListeners.kafkaAddress(id),
    }))
    .filter(({ address, kafkaAddress }) => address !== '' || kafkaAddress !== '')
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

export function controllerOf(broker: ClusterBroker): Controller {
  const leader = broker.table.leaderOf(CLUSTER_GROUP);
  return { controller: leader?.leader ?? '', controllerTerm: leader?.term ?? 0 };
}
