/**
 * Topic IDs, which distinguish a recreated topic from an earlier topic with the same name.
 *
 * A topic ID is the cluster's UUID plus the Raft group ID of partition 0. Raft group IDs are never reused, so every
 * broker derives the same unique ID and can tell which of two topics is newer.
 */
import { asRaftGroupId, type RaftGroupId } from '../raft/types.js';

/** Number of hexadecimal digits in the last (node) field of a UUID, to which the Raft group ID is added. */
const NODE_DIGITS = 12;
const NODES = 16 ** NODE_DIGITS;

export function topicIdOf(clusterId: string, firstGroup: RaftGroupId): string {
  const node = (nodeOf(clusterId) + firstGroup) % NODES;
  return clusterId.slice(0, -NODE_DIGITS) + node.toString(16).padStart(NODE_DIGITS, '0');
}

/**
 * Returns the Raft group ID of partition 0 for a topic ID. The result is meaningful only if the topic belongs to
 * this cluster.
 */
export function firstGroupOf(clusterId: string, id: string): RaftGroupId {
  return asRaftGroupId((nodeOf(id) - nodeOf(clusterId) + NODES) % NODES);
}

/** Returns whether topic `id` was created after topic `than` in the same cluster. */
export function isLaterTopic(id: string, than: string): boolean {
  const ahead = (nodeOf(id) - nodeOf(than) + NODES) % NODES;
  return id.slice(0, -NODE_DIGITS) === than.slice(0, -NODE_DIGITS) && ahead > 0 && ahead < NODES / 2;
}

function nodeOf(id: string): number {
  return Number.parseInt(id.slice(-NODE_DIGITS), 16);
}
