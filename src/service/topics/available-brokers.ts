/**
 * Determines the replication factor of a new topic and the brokers that can host its replicas. The broker count
 * includes brokers that have yet to join. Otherwise a topic created during cluster startup would permanently have
 * too few replicas.
 */
import { activeBrokers, REPLICATION_FACTOR_DEFAULT } from '../../cluster/placement.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { asLogIndex, type BrokerId } from '../../raft/types.js';
import type { TopicsBroker } from './topics-broker.js';

export interface ReplicationRequest {
  readonly topic: string;
  /** Requested replication factor. Defaults to 3, or to the number of brokers if that is lower. */
  readonly replicationFactor: number | undefined;
}

export interface AvailableBrokers {
  readonly replicationFactor: number;
  /** Active brokers that can host replicas. Contains at least `replicationFactor` brokers. */
  readonly active: readonly BrokerId[];
}

/**
 * Waits until enough brokers are active to satisfy the replication factor. Fails immediately if there would be too
 * few brokers even after all expected brokers have joined.
 *
 * @throws BellwetherError INVALID_REPLICATION_FACTOR if there are too few brokers.
 * @throws BellwetherError TOPIC_ALREADY_EXISTS if a wait is needed but the topic already exists.
 * @throws BellwetherError NO_LEADER if this broker has no cluster metadata yet.
 */
export async function waitForBrokers(
  broker: TopicsBroker,
  { topic, replicationFactor: requested }: ReplicationRequest,
  timeoutMs: number,
): Promise<AvailableBrokers> {
  const { clock, cluster } = broker;
  const { minReplicationFactor: minimum = 1 } = broker.options;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const active = activeBrokers(cluster.state, broker.options.bootstrap);
    const awaited = awaitedBrokers(broker);
    const all = active.length + awaited.length;
    const replicationFactor = Math.max(minimum, requested ?? Math.min(REPLICATION_FACTOR_DEFAULT, all));
    if (replicationFactor <= active.length) return { replicationFactor, active };
    if (cluster.state.topics.has(topic)) {
      throw new BellwetherError('TOPIC_ALREADY_EXISTS', `topic ${topic} already exists`, {
        metadata: { topic },
      });
    }
    const leftMs = deadlineMs - clock.monotonicMs();
    const next = asLogIndex(cluster.appliedIndex + 1);
    if (replicationFactor > all || leftMs <= 0 || !(await cluster.applied(next, leftMs))) {
      if (cluster.state.clusterId === '') throw broker.notControllerError();
      throw tooFewBrokers(replicationFactor, active.length, replicationFactor > all ? [] : awaited, minimum);
    }
  }
}

/**
 * Returns the brokers that are expected to join: bootstrap brokers that have not registered yet, and brokers with
 * the status JOINING or REPLACING.
 */
function awaitedBrokers({ cluster }: TopicsBroker): BrokerId[] {
  const { brokers } = cluster.state;
  const unregistered = (cluster.members ?? []).filter((id) => !brokers.has(id));
  const withoutDisk = [...brokers.values()].filter(
    ({ status }) => status === 'JOINING' || status === 'REPLACING',
  );
  return [...unregistered, ...withoutDisk.map(({ id }) => id)];
}

function tooFewBrokers(
  requested: number,
  active: number,
  awaited: readonly BrokerId[],
  minimum: number,
): BellwetherError {
  const missing = awaited.join(', ');
  const advice =
    missing === ''
      ? ''
      : `; ${missing} did not join in time: start the missing brokers or use a replication factor of at most ${String(active)}`;
  const origin = minimum > 1 && requested === minimum ? ' (--min-replication-factor)' : '';
  return new BellwetherError(
    'INVALID_REPLICATION_FACTOR',
    `replication factor ${String(requested)}${origin} is larger than the number of active brokers (${String(active)})${advice}`,
    {
      metadata: {
        replication_factor: String(requested),
        brokers: String(active),
        ...(missing !== '' && { awaited: missing }),
      },
    },
  );
}
