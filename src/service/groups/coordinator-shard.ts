/** Where a consumer group is coordinated: at the leader of the partition that keeps its generations. */

import type { PartitionHost } from '../../broker/partition/partition-host.js';
import { ClassicGroup } from '../../groups/classic-group.js';
import { subscribedTopics } from '../../groups/consumer-protocol.js';
import { INT32_MAX } from '../../base/limits.js';
import type { RaftGroupId } from '../../raft/types.js';
import { asOffset } from '../../records/offset.js';
import { fetchAllOffsets, groupPartition } from './consumer-groups.js';
import { decodeGroupMetadata, encodeGroupMetadata } from './group-metadata.js';
import type { PartitionRef } from '../call/operation.js';
import type { GroupsBroker } from './groups-broker.js';

/** How long a generation may take until it is on a quorum. */
const STORE_TIMEOUT_MS = 5_000;
/** How long a quorum may take to say that this broker still coordinates a group. */
const CONFIRM_TIMEOUT_MS = 1_000;

/** The groups that belong to one partition, while this broker leads it. */
export interface CoordinatorShard {
  readonly partition: PartitionHost;
  readonly groups: Map<string, ClassicGroup>;
}

/** Undefined where this broker does not coordinate the group. */
export function shardOf(broker: GroupsBroker, group: string): CoordinatorShard | undefined {
  const ref = groupPartition(broker, group);
  const assignment = broker.cluster.state.partition(ref.topic, ref.partition);
  return assignment && shardAt(broker, assignment.group);
}

/** The groups that belong to a partition; undefined where this broker does not lead it. */
export function shardAt(broker: GroupsBroker, groupId: RaftGroupId): CoordinatorShard | undefined {
  const partition = broker.replica(groupId);
  if (partition?.group.raft.leadsWithCommit !== true) return undefined;
  const { id, raft, appliedIndex } = partition.group;
  const { term, electedAs } = raft;
  // What is committed is applied with the next pass: before, a later generation may be missing.
  if (appliedIndex < (electedAs?.termStart ?? 0)) return undefined;
  const groups = broker.consumerGroups.groupsOf(
    id,
    term,
    (listener) => broker.table.watch(id, listener),
    () => raft.leadsWithCommit && raft.term === term,
    (begun) => restoreGroups(broker, { partition, groups: begun }),
  );
  return { partition, groups };
}

/**
 * Goes on with the groups whose members another coordinator has kept. Not after a start of all brokers: members that ended with
 * them would be waited for, and the others join anew within milliseconds.
 */
function restoreGroups(broker: GroupsBroker, shard: CoordinatorShard): void {
  if (broker.table.previousLeaderOf(shard.partition.assignment.group) === undefined) return;
  for (const [name, { generation, note }] of shard.partition.log.consumerGroups) {
    const metadata = note === undefined ? undefined : decodeGroupMetadata(note);
    if (metadata !== undefined && generation !== undefined)
      groupAt(broker, shard, name).restore(generation, metadata);
  }
}

/** The group, which is made where it is not known. */
export function groupAt(broker: GroupsBroker, shard: CoordinatorShard, name: string): ClassicGroup {
  const known = shard.groups.get(name);
  if (known !== undefined) return known;
  const group: ClassicGroup = new ClassicGroup({
    clock: broker.clock,
    nextGeneration: (subscriptions) =>
      storeGeneration(broker, shard.partition, name, new Set(subscriptions.flatMap(subscribedTopics))),
    storeMetadata: (generation, metadata) => {
      // An older broker could not read its log with it.
      if (broker.cluster.state.featureLevel < 2) return;
      const commit = {
        group: name,
        offset: asOffset(0),
        generation,
        claim: false,
        note: metadata && encodeGroupMetadata(metadata),
      };
      shard.partition.commitOffset(commit, STORE_TIMEOUT_MS).catch(() => undefined);
    },
    confirm: () => shard.partition.confirmLeadership(CONFIRM_TIMEOUT_MS),
    failed: () => {
      if (shard.groups.get(name) === group) shard.groups.delete(name);
    },
  });
  shard.groups.set(name, group);
  return group;
}

/**
 * Stores a generation that is above all that any member of the group had in these topics, so that none of these can commit
 * any more. Undefined when there is no greater one.
 */
async function storeGeneration(
  broker: GroupsBroker,
  shard: PartitionHost,
  group: string,
  topics: ReadonlySet<string>,
): Promise<number | undefined> {
  const call = { timeoutMs: STORE_TIMEOUT_MS };
  const stored = await fetchAllOffsets(broker, group, partitionsOf(broker, topics), call);
  const before = [shard.log.committedOffset(group), ...stored].map((each) => each?.generation ?? 0);
  const generation = before.reduce((greatest, each) => Math.max(greatest, each), 0) + 1;
  if (generation > INT32_MAX) return undefined;
  await shard.commitOffset({ group, offset: asOffset(0), generation, claim: true }, STORE_TIMEOUT_MS);
  return generation;
}

/** Every partition of those topics that are there. */
export function partitionsOf(broker: GroupsBroker, topics: Iterable<string>): PartitionRef[] {
  return [...topics].flatMap(
    (topic) =>
      broker.cluster.state.topics.get(topic)?.partitions.map(({ partition }) => ({ topic, partition })) ?? [],
  );
}
