/**
 * The topic in whose partitions the generations of consumer groups are kept. It has no records, and the name that Kafka's tools know
 * to leave out. Pure.
 */

import { crc32c } from '../base/crc32c.js';

export const GROUPS_TOPIC = '__consumer_offsets';

/** Whoever leads one of them coordinates the groups that belong to it. */
export const GROUPS_TOPIC_PARTITIONS = 8;

export function partitionOfGroup(group: string, partitionCount: number): number {
  return crc32c(new TextEncoder().encode(group)) % partitionCount;
}
