/**
 * Topic IDs, which distinguish a recreated topic from an earlier topic with the same name.
 *
 * A topic ID is the sum of the cluster's UUID and the Raft group ID of partition 0, so every broker derives the
 * same ID. Raft group IDs increase and are never reused. Topic IDs are therefore unique and ordered by creation.
 */
import { asRaftGroupId, type RaftGroupId } from '../raft/types.js';

/** Number of hexadecimal digits in the last (node) field of a UUID. The Raft group ID is added to this field. */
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
