/**
 * What a broker keeps anyway, as metrics. A scrape reads each number and works nothing out: the heartbeats of the broker
 * wait behind it.
 */

import type { Broker } from '../broker/broker.js';
import type { Census } from '../broker/census.js';
import { UNREADY_REASONS } from '../broker/health/readiness.js';
import type { Registry, Sample } from '../metrics/registry.js';
import type { Journal } from '../storage/journal/journal.js';
import type { ClientStreams } from '../service/admission/client-streams.js';

export interface GaugeParts {
  readonly broker: Broker;
  readonly streams: ClientStreams;
  readonly census: Census;
  readonly journal: Journal;
  /** Open connections of each listener. */
  readonly connections: Readonly<Record<string, () => number>>;
  /** Bytes that wait in this process for a peer. */
  readonly queuedBytes: (peer: string) => number;
}

type Gauge = readonly [name: string, help: string, read: () => number | boolean];

export function addBrokerGauges(parts: GaugeParts): void {
  const { registry } = parts.broker.metrics;
  const gauges = [...clusterGauges(parts), ...ownGauges(parts), ...diskGauges(parts)];
  for (const [name, help, read] of gauges) registry.kept('gauge', name, help, read);
  addStates(registry, parts);
  addPeers(registry, parts);
  addTopics(registry, parts);
}

/** Each broker tells what it knows of the whole cluster. */
function clusterGauges({ census }: GaugeParts): Gauge[] {
  return [
    ['cluster_partitions', 'Partitions of the cluster.', () => census.counts.partitions],
    ['cluster_leaderless_partitions', 'Partitions that nobody leads.', () => census.counts.leaderless],
    [
      'cluster_under_min_insync_partitions',
      'Partitions with fewer replicas in sync than min_insync_replicas.',
      () => census.counts.underMinInsync,
    ],
    [
      'cluster_under_replicated_partitions',
      'Partitions with a replica that is not in sync.',
      () => census.counts.underReplicated,
    ],
    [
      'cluster_not_preferred_partitions',
      'Partitions that another broker leads than the preferred one.',
      () => census.counts.notPreferred,
    ],
    ['cluster_reassignments', 'Partitions that are being moved.', () => census.counts.reassignments],
  ];
}

function ownGauges({ broker, streams, census }: GaugeParts): Gauge[] {
  const { metrics } = broker;
  return [
    ['controller', '1 where this broker leads the cluster metadata.', () => leadsMetadata(broker)],
    ['ready', 'As /readyz.', () => census.unreadyCauses.length === 0],
    [
      'replicas_catching_up',
      'Replicas of this broker that are not in sync with their leader.',
      () => census.counts.catchingUp,
    ],
    [
      'unanswered_bytes',
      'Record batches that were taken from clients and not answered yet.',
      () => streams.unansweredBytes,
    ],
    [
      'series_dropped',
      'Topics, and pairs of consumer group and topic, that are told as _other.',
      () => metrics.topics.dropped + census.counts.dropped,
    ],
  ];
}

function leadsMetadata({ cluster }: Broker): boolean {
  return cluster.voters !== undefined && cluster.group.raft.leadsWithCommit;
}

function diskGauges({ broker, journal }: GaugeParts): Gauge[] {
  const { space } = broker.disk;
  return [
    ['disk_free_bytes', 'What is free on the disk of the data folder.', () => space.freeBytes],
    ['disk_reserve_bytes', 'Records are refused while less is free.', () => space.keptBytes],
    ['refusing_writes', '1 while records are refused, as the disk has no room.', () => space.isShort],
    [
      'ballast_used',
      '1 while the room that is kept for a full disk is not whole.',
      () => journal.ballastMissing > 0,
    ],
    ['journal_queued_bytes', 'What waits for the disk.', () => journal.pendingBytes],
  ];
}

function addStates(registry: Registry, { broker, streams, census, connections }: GaugeParts): void {
  const { leadership } = broker;
  const add = (
    name: string,
    help: string,
    label: string,
    read: () => Readonly<Record<string, number>>,
  ): void => {
    registry.keptSeries('gauge', name, help, () =>
      Object.entries(read()).map(([state, value]) => ({ labels: { [label]: state }, value })),
    );
  };
  registry.keptSeries('gauge', 'build_info', 'Release of this broker, and of its Node.', () => [
    { labels: { version: broker.options.version, node: process.version }, value: 1 },
  ]);
  add('cluster_brokers', 'Brokers of the cluster, heard by this one or silent.', 'state', () => {
    const ids = [...broker.cluster.state.brokers.keys()];
    const heard = ids.filter((id) => broker.isAlive(id)).length;
    return { heard, silent: ids.length - heard };
  });
  add('unready_reason', '1 for each reason why this broker is not ready.', 'reason', () => {
    const reasons = new Set<string>(census.unreadyCauses.map(({ reason }) => reason));
    return Object.fromEntries(
      [...UNREADY_REASONS, 'CATCHING_UP'].map((reason) => [reason, Number(reasons.has(reason))]),
    );
  });
  add('replicas', 'Replicas of partitions on this broker.', 'role', () => {
    const { leaders, followers } = census.counts;
    return { leader: leaders, follower: followers };
  });
  add('streams', 'Open streams of clients.', 'kind', () => ({
    produce: streams.produce.count,
    consume: streams.consume.count,
    watch: leadership.watches.count,
  }));
  add('connections', 'Open connections, by listener.', 'listener', () =>
    Object.fromEntries(Object.entries(connections).map(([listener, count]) => [listener, count()])),
  );
}

function addPeers(registry: Registry, { broker, queuedBytes }: GaugeParts): void {
  const add = (name: string, help: string, read: (peer: string) => number): void => {
    registry.keptSeries('gauge', name, help, () =>
      broker.peers.ids.map((peer) => ({ labels: { peer }, value: read(peer) })),
    );
  };
  add('peer_up', '1 while another broker is heard, and hears this one.', (peer) =>
    Number(broker.isAlive(peer)),
  );
  add('peer_queued_bytes', 'What waits for another broker to take it.', queuedBytes);
}

function addTopics(registry: Registry, { census }: GaugeParts): void {
  const add = (name: string, help: string, read: () => Sample[]): void => {
    registry.keptSeries('gauge', name, help, read);
  };
  add('log_bytes', 'Records that this broker keeps, by topic.', () =>
    census.counts.topics.map(({ topic, bytes: value }) => ({ labels: { topic }, value })),
  );
  const lags = (value: (lag: Census['counts']['lags'][number]) => number) => (): Sample[] =>
    census.counts.lags.map((lag) => ({ labels: { group: lag.group, topic: lag.topic }, value: value(lag) }));
  const led = 'in the partitions that this broker leads';
  add(
    'consumer_lag_records',
    `Records that a consumer group has not read ${led}.`,
    lags(({ records }) => records),
  );
  add(
    'consumer_lag_seconds',
    `Age of the oldest of them ${led}.`,
    lags(({ ms }) => ms / 1_000),
  );
}
