/** Which brokers are in the cluster, and how they come and go. */

import { CLUSTER_GROUP, CLUSTER_SUBJECT } from '../../broker/metadata/cluster-host.js';
import { submitCommand } from '../../broker/metadata/submit.js';
import type { BrokerRegistration } from '../../cluster/cluster-types.js';
import { hostsOf } from '../../cluster/desired.js';
import { type Move, planEvacuation } from '../../cluster/evacuation.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { quorumSize } from '../../raft/quorum.js';
import type { BrokerId, GroupId } from '../../raft/types.js';
import { controllerOf } from './cluster.js';
import { checkAddress, checkBrokerName, checkName } from '../call/fields.js';
import type { Call } from '../call/operation.js';
import type { ClusterBroker } from './cluster-broker.js';

/** Reassignments of one RemoveBroker that are under way to the controller at the same time. */
const MOVES_AT_ONCE = 64;

/** Times that RemoveBroker looks again for partitions that were placed on the broker meanwhile. */
const EVACUATION_ROUNDS_MAX = 3;

export interface BrokerRequest {
  readonly broker: BrokerId;
}

export interface AddBrokerRequest extends BrokerRequest {
  /** HOST:PORT at which the other brokers reach it. */
  readonly peerAddress: string;
}

/** Admits a broker. @throws BellwetherError BROKER_ALREADY_EXISTS, BROKER_CHANGE_REFUSED, or as submitCommand. */
export async function addBroker(
  broker: ClusterBroker,
  { broker: id, peerAddress }: AddBrokerRequest,
  { timeoutMs }: Call,
): Promise<void> {
  checkAddress('peer_address', peerAddress);
  checkBrokerName('broker', id);
  await submitCommand(broker, { kind: 'addBroker', id, peerAddress }, timeoutMs);
}

/**
 * Has everything moved off a broker and lets it go then. Returns once that is decided; the leaders do it in
 * the background. Called again it goes on where it was: it also moves what was placed on it meanwhile.
 *
 * @throws BellwetherError BROKER_NOT_FOUND, BROKER_CHANGE_REFUSED (nothing was changed), or as submitCommand.
 */
export async function removeBroker(
  broker: ClusterBroker,
  { broker: id }: BrokerRequest,
  { timeoutMs }: Call,
): Promise<void> {
  checkName('broker', id);
  const { clock } = broker;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const leftMs = (): number => deadlineMs - clock.monotonicMs();
  for (let round = 0; round < EVACUATION_ROUNDS_MAX; round += 1) {
    const moves = evacuationOf(broker, id);
    if (round > 0 && moves.length === 0) return;
    await submitMoves(broker, moves, leftMs);
    await submitCommand(broker, { kind: 'removeBroker', id }, leftMs());
  }
}

function evacuationOf(broker: ClusterBroker, id: BrokerId): readonly Move[] {
  const plan = planEvacuation(broker.cluster.state, id, (each) => broker.isAlive(each));
  if (!('stranded' in plan)) return plan;
  const { topic, partition } = plan.stranded;
  throw new BellwetherError(
    'BROKER_CHANGE_REFUSED',
    `no other active broker can take the replica of ${topic}/${String(partition)} on ${id}; add a broker first`,
    { metadata: { broker: id, topic, partition: String(partition) } },
  );
}

async function submitMoves(
  broker: ClusterBroker,
  moves: readonly Move[],
  leftMs: () => number,
): Promise<void> {
  const rest = [...moves];
  const worker = async (): Promise<void> => {
    for (let move = rest.shift(); move !== undefined; move = rest.shift()) {
      await submitCommand(broker, { kind: 'reassignPartition', ...move }, leftMs());
    }
  };
  await Promise.all(Array.from({ length: Math.min(MOVES_AT_ONCE, moves.length) }, worker));
}

/**
 * Declares a disk lost. A broker that is heard has its disk: the name is a mistake then, or the broker should be removed.
 *
 * @throws BellwetherError BROKER_NOT_FOUND, BROKER_CHANGE_REFUSED, or as submitCommand.
 */
export async function replaceBroker(
  broker: ClusterBroker,
  { broker: id }: BrokerRequest,
  { timeoutMs }: Call,
): Promise<void> {
  checkName('broker', id);
  if (broker.cluster.state.brokers.get(id)?.status === 'ACTIVE' && broker.isAlive(id)) {
    throw new BellwetherError(
      'BROKER_CHANGE_REFUSED',
      `broker ${id} is running with the disk that would be declared lost; stop it first, or, to have it leave, remove it`,
      { metadata: { broker: id, status: 'ACTIVE' } },
    );
  }
  await submitCommand(broker, { kind: 'replaceBroker', id }, timeoutMs);
}

/** Partitions that an answer names. */
const EXAMPLES_MAX = 100;

export interface StopCheck {
  /** Partitions that nobody could write without the broker, or can write now. */
  readonly blockedPartitions: number;
  /** The first of them, ordered by topic and partition. */
  readonly examples: readonly { readonly topic: string; readonly partition: number }[];
}

/**
 * Whether a broker can be stopped without a partition becoming unwritable. Of replicas that are not in sync nobody knows
 * whether they have what only the leader has acknowledged, so they do not count.
 *
 * @throws BellwetherError BROKER_NOT_FOUND
 */
export function checkBrokerStop(broker: ClusterBroker, { broker: id }: BrokerRequest): StopCheck {
  checkName('broker', id);
  const { table, cluster } = broker;
  const { state } = cluster;
  if (!state.brokers.has(id)) {
    throw new BellwetherError('BROKER_NOT_FOUND', `the cluster has no broker ${id}`, {
      metadata: { broker: id },
    });
  }
  const isBlocked = (group: GroupId, voters: readonly BrokerId[]): boolean => {
    const inSync = table.leaderOf(group)?.inSyncReplicas ?? [];
    const left = voters.filter((voter) => voter !== id && inSync.includes(voter) && broker.isAlive(voter));
    return voters.includes(id) && left.length < quorumSize(voters.length);
  };
  const blocked = [...state.byGroup.values()].filter(({ group, membership }) =>
    isBlocked(group, membership.voters),
  );
  const examples = blocked.map(({ topic, partition }) => ({ topic, partition }));
  if (isBlocked(CLUSTER_GROUP, cluster.group.raft.voters)) examples.push(CLUSTER_SUBJECT);
  examples.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
  return { blockedPartitions: examples.length, examples: examples.slice(0, EXAMPLES_MAX) };
}

export interface BrokerDescription extends BrokerRegistration {
  readonly alive: boolean;
  readonly controller: boolean;
  /** Partitions that it leads, as this broker knows. */
  readonly leaderCount: number;
  /** Partitions of which it keeps a replica, those on their way included. */
  readonly replicaCount: number;
  /** Release that it runs; empty before this broker has heard it. */
  readonly version: string;
  /** Highest feature level that it knows; 0 before this broker has heard it. */
  readonly featureLevel: number;
}

/** All brokers, ordered by id. */
export function listBrokers(
  broker: ClusterBroker,
  _: unknown,
  { reach }: Call,
): {
  readonly brokers: BrokerDescription[];
  readonly clusterFeatureLevel: number;
} {
  const { state } = broker.cluster;
  const { controller } = controllerOf(broker);
  const counts = new Map<BrokerId, number>();
  for (const assignment of state.byGroup.values()) {
    for (const id of hostsOf(assignment)) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  const brokers = [...state.brokers.values()]
    .map((each) => ({
      ...each,
      address: reach.address(each.id),
      alive: broker.isAlive(each.id),
      controller: each.id === controller,
      leaderCount: broker.table.countLedBy(each.id),
      replicaCount: counts.get(each.id) ?? 0,
      version: broker.features.of(each.id)?.version ?? '',
      featureLevel: broker.features.of(each.id)?.featureLevel ?? 0,
    }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  return { brokers, clusterFeatureLevel: state.featureLevel };
}
