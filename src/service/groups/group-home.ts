/** Where a consumer group is coordinated: at the leader of the partition that keeps its generations. */

import type { PartitionHost } from '../../broker/partition/partition-host.js';
import { ConsumerGroup } from '../../groups/consumer-group.js';
import { subscribedTopics } from '../../groups/consumer-protocol.js';
import { INT32_MAX } from '../../base/limits.js';
import type { GroupId } from '../../raft/types.js';
import { asOffset } from '../../records/offset.js';
import { fetchAllOffsets, groupPartition } from './consumer-groups.js';
import { decodeKeptGroup, encodeKeptGroup } from './kept-group.js';
import type { PartitionRef } from '../call/operation.js';
import type { GroupsBroker } from './groups-broker.js';

/** How long a generation may take until it is on a quorum. */
const STORE_MS_MAX = 5_000;
/** How long a quorum may take to say that this broker still coordinates a group. */
const CONFIRM_MS_MAX = 1_000;

/** The groups that belong to one partition, while this broker leads it. */
export interface GroupHome {
  readonly partition: PartitionHost;
  readonly groups: Map<string, ConsumerGroup>;
}

/** Undefined where this broker does not coordinate the group. */
export function homeOf(broker: GroupsBroker, group: string): GroupHome | undefined {
  const ref = groupPartition(broker, group);
  const assignment = broker.cluster.state.partition(ref.topic, ref.partition);
  return assignment && homeAt(broker, assignment.group);
}

/** The groups that belong to a partition; undefined where this broker does not lead it. */
export function homeAt(broker: GroupsBroker, groupId: GroupId): GroupHome | undefined {
  const partition = broker.replica(groupId);
  if (partition?.group.raft.leadsWithCommit !== true) return undefined;
  const { id, raft, appliedIndex } = partition.group;
  const { term, electedAs } = raft;
  // What is committed is applied with the next pass: before, a later generation may be missing.
  if (appliedIndex < (electedAs?.termStart ?? 0)) return undefined;
  const groups = broker.groups.groupsOf(
    id,
    term,
    (look) => broker.table.watch(id, look),
    () => raft.leadsWithCommit && raft.term === term,
    (begun) => restoreGroups(broker, { partition, groups: begun }),
  );
  return { partition, groups };
}

/**
 * Goes on with the groups whose members another coordinator has kept. Not after a start of all brokers: members that ended with
 * them would be waited for, and the others join anew within milliseconds.
 */
function restoreGroups(broker: GroupsBroker, home: GroupHome): void {
  if (broker.table.previousLeaderOf(home.partition.assignment.group) === undefined) return;
  for (const [name, { generation, note }] of home.partition.log.consumerGroups) {
    const kept = note === undefined ? undefined : decodeKeptGroup(note);
    if (kept !== undefined && generation !== undefined) groupAt(broker, home, name).restore(generation, kept);
  }
}

/** The group, which is made where it is not known. */
export function groupAt(broker: GroupsBroker, home: GroupHome, name: string): ConsumerGroup {
  const known = home.groups.get(name);
  if (known !== undefined) return known;
  const group: ConsumerGroup = new ConsumerGroup({
    clock: broker.clock,
    nextGeneration: (wishes) =>
      storeGeneration(broker, home.partition, name, new Set(wishes.flatMap(subscribedTopics))),
    keep: (generation, kept) => {
      // An older broker could not read its log with it.
      if (broker.cluster.state.featureLevel < 2) return;
      const commit = {
        group: name,
        offset: asOffset(0),
        generation,
        claim: false,
        note: kept && encodeKeptGroup(kept),
      };
      home.partition.commitOffset(commit, STORE_MS_MAX).catch(() => undefined);
    },
    confirm: () => home.partition.confirmLeadership(CONFIRM_MS_MAX),
    failed: () => {
      if (home.groups.get(name) === group) home.groups.delete(name);
    },
  });
  home.groups.set(name, group);
  return group;
}

/**
 * Stores a generation that is above all that any member of the group had in these topics, so that none of these can commit
 * any more. Undefined when there is no greater one.
 */
async function storeGeneration(
  broker: GroupsBroker,
  home: PartitionHost,
  group: string,
  topics: ReadonlySet<string>,
): Promise<number | undefined> {
  const call = { timeoutMs: STORE_MS_MAX };
  const stored = await fetchAllOffsets(broker, group, partitionsOf(broker, topics), call);
  const before = [home.log.committedOffset(group), ...stored].map((each) => each?.generation ?? 0);
  const generation = before.reduce((greatest, each) => Math.max(greatest, each), 0) + 1;
  if (generation > INT32_MAX) return undefined;
  await home.commitOffset({ group, offset: asOffset(0), generation, claim: true }, STORE_MS_MAX);
  return generation;
}

/** Every partition of those topics that are there. */
export function partitionsOf(broker: GroupsBroker, topics: Iterable<string>): PartitionRef[] {
  return [...topics].flatMap(
    (topic) =>
      broker.cluster.state.topics.get(topic)?.partitions.map(({ partition }) => ({ topic, partition })) ?? [],
  );
}
