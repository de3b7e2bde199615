/** What a broker knows of the cluster, and how it is itself, from memory. */

import { CLUSTER_GROUP } from '../../broker/metadata/cluster-host.js';
import type { UnreadyCause } from '../../broker/health/readiness.js';
import { imbalancePercent, leaderSpread } from '../../cluster/preferred.js';
import type { BrokerId } from '../../raft/types.js';
import { checkCount, checkTopicName } from '../call/fields.js';
import type { Call } from '../call/operation.js';
import type { Reach } from '../call/reach.js';
import { TopicDescriber, type TopicDescription } from '../topics/topic-description.js';
import { defaultPartitions, knownTopic, sortedTopics } from '../topics/topics.js';
import type { ClusterBroker } from './cluster-broker.js';

/** Topics that one request may name. */
const TOPICS_OF_REQUEST_MAX = 1_000;

/** A broker as clients see it. */
export interface KnownBroker {
  readonly id: BrokerId;
  /** HOST:PORT for clients. */
  readonly address: string;
  readonly rack: string;
  readonly alive: boolean;
  /** For how long it has not been heard; 0 for one that is alive, infinite for one that never was. */
  readonly silentMs: number;
  /** By which Kafka's clients know it, from 1. */
  readonly number: number;
  /** HOST:PORT for Kafka's clients; empty where it is not known. */
  readonly kafkaAddress: string;
}

/** Who leads the cluster metadata; empty and 0 while nobody is known to. */
export interface Controller {
  readonly controller: BrokerId;
  readonly controllerTerm: number;
}

export interface Members {
  readonly clusterId: string;
  readonly brokers: KnownBroker[];
  /** Leads the cluster metadata; empty while nobody is known to. */
  readonly controller: BrokerId;
  /** Of a topic that this broker creates without being told a number. */
  readonly defaultPartitions: number;
}

export interface Metadata extends Members {
  readonly topics: TopicDescription[];
}

export function describeMembers(broker: ClusterBroker, _: unknown, { reach }: Call): Members {
  return {
    clusterId: broker.cluster.state.clusterId,
    brokers: knownBrokers(broker, reach),
    controller: controllerOf(broker).controller,
    defaultPartitions: defaultPartitions(broker),
  };
}

/** Brokers, and the topics named, or all. @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NO_LEADER */
export async function metadata(
  broker: ClusterBroker,
  { topics: names }: { readonly topics: readonly string[] },
  call: Call,
): Promise<Metadata> {
  checkCount('topics', names, 0, TOPICS_OF_REQUEST_MAX);
  names.forEach(checkTopicName);
  const named = [...new Set(names)].sort();
  const topics =
    names.length === 0 ? sortedTopics(broker, call.access) : named.map((name) => knownTopic(broker, name));
  const describer = new TopicDescriber(broker, call.clientState, call.signal);
  const described: TopicDescription[] = [];
  for (const topic of topics) described.push(await describer.describe(topic));
  return { ...describeMembers(broker, {}, call), topics: described };
}

/** How much a broker leads and keeps. */
export interface BrokerLoad {
  readonly broker: BrokerId;
  readonly leaderCount: number;
  readonly replicaCount: number;
  /** Partitions that it should lead by preference, and does. */
  readonly preferredLeaderCount: number;
  readonly leaderImbalancePercent: number;
}

export interface ClusterDescription extends Controller {
  readonly clusterId: string;
  readonly brokers: KnownBroker[];
  readonly loads: BrokerLoad[];
  /** Partitions that another broker leads than the preferred one. */
  readonly notPreferredCount: number;
  readonly leaderImbalancePercent: number;
  readonly leaderBalanceOn: boolean;
  readonly leaderBalanceCoolDownMs: number;
}

const NO_PARTITIONS = { preferred: 0, ledElsewhere: 0 } as const;

export function describeCluster(broker: ClusterBroker, _: unknown, { reach }: Call): ClusterDescription {
  const { cluster, table, balancer } = broker;
  const brokers = knownBrokers(broker, reach);
  const leaders = new Map<BrokerId, number>();
  // One pass: the SDK asks for this whenever it looks for brokers, and there may be thousands of partitions.
  const spread = leaderSpread(cluster.state.byGroup.values(), (group) => {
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
  /** Why it is not; empty while it is. */
  readonly causes: readonly UnreadyCause[];
  readonly version: string;
  readonly featureLevel: number;
  readonly clusterFeatureLevel: number;
  /** What its operator should see to, though it serves. */
  readonly warnings: readonly string[];
  /** Of the disk; undefined where nobody can tell. */
  readonly diskFreeBytes: number | undefined;
  /** When the first of the certificates ends, in milliseconds since 1970; undefined without TLS. */
  readonly certificatesEndMs: number | undefined;
}

export function describeHealth({
  id,
  readiness,
  features,
  cluster,
  options,
  disk,
}: ClusterBroker): HealthDescription {
  const { causes } = readiness;
  return {
    broker: id,
    serving: causes.length === 0,
    causes,
    version: features.version,
    featureLevel: features.own,
    clusterFeatureLevel: cluster.state.featureLevel,
    warnings: [...(options.warnings?.() ?? []), ...neverJoined(cluster)],
    diskFreeBytes: Number.isFinite(disk.space.freeBytes) ? disk.space.freeBytes : undefined,
    certificatesEndMs: options.certificatesEndMs?.(),
  };
}

/** A broker that has never registered is in no list of brokers, so the others name it. */
function neverJoined({ voters = [], state }: ClusterBroker['cluster']): string[] {
  return voters
    .filter((id) => !state.brokers.has(id))
    .map((id) => `broker ${id} has not joined the cluster yet: start it, or look at its log`);
}

/** All brokers that have told these clients where to reach them, ordered by id. */
function knownBrokers(broker: ClusterBroker, reach: Reach): KnownBroker[] {
  const nowMs = broker.clock.monotonicMs();
  return [...broker.cluster.state.brokers.values()]
    .map(({ id, rack }) => ({
      id,
      address: reach.address(id),
      rack,
      alive: broker.isAlive(id),
      silentMs: broker.isAlive(id) ? 0 : nowMs - (broker.liveness.lastConfirmedMs(id) ?? -Infinity),
      number: broker.cluster.state.brokerNumber(id),
      kafkaAddress: reach.kafkaAddress(id),
    }))
    .filter(({ address, kafkaAddress }) => address !== '' || kafkaAddress !== '')
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

export function controllerOf(broker: ClusterBroker): Controller {
  const leader = broker.table.leaderOf(CLUSTER_GROUP);
  return { controller: leader?.leader ?? '', controllerTerm: leader?.term ?? 0 };
}
