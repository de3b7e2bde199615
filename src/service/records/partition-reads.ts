/** The steps that gRPC Fetch, Consume and Kafka Fetch share: find the replica, reserve memory, and read. */

import { BATCH_BYTES_MAX } from '../../base/limits.js';
import type { Fetched, PartitionHost } from '../../broker/partition/partition-host.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { asOffset } from '../../records/offset.js';
import type { Access } from '../call/access.js';
import type { Call } from '../call/operation.js';
import { bytesOf } from '../call/throttle.js';
import type { RecordsBroker } from './records-broker.js';

/**
 * Returns the local replica for a gRPC read. A follower serves the read if the caller allows follower reads or no
 * leader is known.
 *
 * @throws BellwetherError NOT_LEADER, NO_LEADER, UNKNOWN_TOPIC_OR_PARTITION
 */
export function readableReplica(
  broker: RecordsBroker,
  assignment: PartitionAssignment,
  allowFollower: boolean,
): PartitionHost {
  const replica = broker.replica(assignment.group);
  const isLedByPeer = (broker.table.leaderIdOf(assignment.group) ?? broker.id) !== broker.id;
  if (replica !== undefined && (allowFollower || !isLedByPeer)) return replica;
  throw broker.notLeaderError(assignment.group, assignment);
}

/** Returns the size limit of a fetch response. The caller's quota and the free memory can lower the requested limit. */
export function responseBytesMax({ access, clientState }: Call, requestedBytes: number): number {
  return Math.min(requestedBytes, access.throttle.bytesMax, clientState.streams.fetchBudget.bytesPerFetchMax);
}

/** Returns the memory to reserve for a read of `bytesMax` bytes. The first batch may exceed `bytesMax`. */
export function bytesToReserve(availableBytes: number, bytesMax: number): number {
  return Math.min(availableBytes, Math.max(bytesMax, BATCH_BYTES_MAX));
}

export function bytesAvailable({ log }: PartitionHost, offset: number): number {
  return log.bytesFrom(asOffset(offset));
}

/** Counts the batches of a read in the topic's metrics and the caller's quota. Returns their size. */
export function recordRead(broker: RecordsBroker, access: Access, topic: string, fetched: Fetched): number {
  const bytes = bytesOf(fetched);
  broker.metrics.topics.recordFetch(topic, bytes);
  access.throttle.record('read', bytes);
  return bytes;
}
