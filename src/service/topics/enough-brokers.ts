/**
 * How many replicas a new topic gets, and on which brokers they may be. Brokers that are yet to come count: a topic that
 * is made while the cluster starts would else have fewer replicas for good.
 */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { asLogIndex, type BrokerId } from '../../raft/types.js';
import type { TopicsBroker } from './topics-broker.js';

/** Consumer groups past their retention that a partition deletes at a time. */
const REPLICATION_FACTOR_DEFAULT = 3;

export interface AskedReplicas {
  readonly topic: string;
  /** Undefined for the default: three, or all brokers if they are fewer. */
  readonly replicationFactor: number | undefined;
}

export interface EnoughBrokers {
  readonly replicationFactor: number;
  /** Those that replicas may be placed on; at least as many as there are replicas. */
  readonly active: readonly BrokerId[];
}

/**
 * Resolves once there are brokers for all replicas. Waits only while some are yet to come that would be enough.
 *
 * @throws BellwetherError INVALID_REPLICATION_FACTOR; TOPIC_ALREADY_EXISTS instead of a wait; NO_LEADER while this broker
 * knows of no cluster.
 */
export async function enoughBrokers(
  broker: TopicsBroker,
  { topic, replicationFactor: asked }: AskedReplicas,
  timeoutMs: number,
): Promise<EnoughBrokers> {
  const { clock, cluster } = broker;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const active = activeBrokers(broker);
    const awaited = awaitedBrokers(broker);
    const all = active.length + awaited.length;
    const replicationFactor = asked ?? Math.max(1, Math.min(REPLICATION_FACTOR_DEFAULT, all));
    if (replicationFactor <= active.length) return { replicationFactor, active };
    if (cluster.state.topics.has(topic)) {
      throw new BellwetherError('TOPIC_ALREADY_EXISTS', `topic ${topic} exists`, { metadata: { topic } });
    }
    const leftMs = deadlineMs - clock.monotonicMs();
    const next = asLogIndex(cluster.appliedIndex + 1);
    if (replicationFactor > all || leftMs <= 0 || !(await cluster.applied(next, leftMs))) {
      if (cluster.state.clusterId === '') throw broker.clusterElsewhere();
      throw tooFewBrokers(replicationFactor, active.length, replicationFactor > all ? [] : awaited);
    }
  }
}

/** First those that the cluster was started with, in their order. */
function activeBrokers({ options, cluster }: TopicsBroker): BrokerId[] {
  const { brokers } = cluster.state;
  const known = [...new Set([...options.bootstrap.filter((id) => brokers.has(id)), ...brokers.keys()])];
  return known.filter((id) => brokers.get(id)?.status === 'ACTIVE');
}

/** Those that the cluster was started with and that were not there yet, and those that were added, or lost their disk. */
function awaitedBrokers({ cluster }: TopicsBroker): BrokerId[] {
  const { brokers } = cluster.state;
  const unregistered = (cluster.members ?? []).filter((id) => !brokers.has(id));
  const withoutDisk = [...brokers.values()].filter(
    ({ status }) => status === 'JOINING' || status === 'REPLACING',
  );
  return [...unregistered, ...withoutDisk.map(({ id }) => id)];
}

function tooFewBrokers(asked: number, active: number, awaited: readonly BrokerId[]): BellwetherError {
  const missing = awaited.join(', ');
  const advice =
    missing === ''
      ? ''
      : `; ${missing} did not join in time: start what is missing, or ask for at most ${String(active)}`;
  return new BellwetherError(
    'INVALID_REPLICATION_FACTOR',
    `replication factor ${String(asked)} asked for, ${String(active)} brokers are active${advice}`,
    {
      metadata: {
        replication_factor: String(asked),
        brokers: String(active),
        ...(missing !== '' && { awaited: missing }),
      },
    },
  );
}
