/**
 * Consumer groups whose members share the partitions of topics out among themselves. Whoever coordinates a group answers;
 * all others refuse with `notCoordinator`.
 */

import { asInternalError, noLeader } from '../../broker/base/errors.js';
import { countdown } from '../../broker/base/clock.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { ClassicGroup } from '../../groups/classic-group.js';
import { assignedPartitions } from '../../groups/consumer-protocol.js';
import { GROUPS_TOPIC, GROUPS_TOPIC_PARTITIONS } from '../../groups/groups-topic.js';
import {
  type GroupDescription,
  type GroupState,
  isGroupRejection,
  type JoinResult,
  type JoinRequest,
  type MemberRef,
  type GroupRejection,
  type SyncResult,
  type SyncRequest,
} from '../../groups/membership.js';
import { type ConsumerGroupOffset, OFFSET_METADATA_BYTES_MAX } from '../../log/consumer-group-offset.js';
import type { BrokerId } from '../../raft/types.js';
import { asOffset } from '../../records/offset.js';
import { utf8Size } from '../../records/utf8.js';
import { FULL_ACCESS } from '../call/access.js';
import { commitOne, deleteOffsets, fetchAllOffsets, groupPartition } from './consumer-groups.js';
import { checkName, invalid } from '../call/fields.js';
import { groupAt, shardOf, partitionsOf } from './coordinator-shard.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { createTopic } from '../topics/topics.js';
import type { GroupsBroker } from './groups-broker.js';

const NOT_COORDINATOR: GroupRejection = { refusal: 'notCoordinator' };

export interface OfGroup {
  readonly group: string;
}

/**
 * The partition whose leader coordinates a group. Its topic is made with the first group.
 *
 * @throws BellwetherError NO_LEADER, or as `createTopic`
 */
export async function findGroup(broker: GroupsBroker, { group }: OfGroup, call: Call): Promise<PartitionRef> {
  checkName('group', group);
  const { topics } = broker.cluster.state;
  if (!topics.has(GROUPS_TOPIC)) {
    const request = { topic: GROUPS_TOPIC, partitions: GROUPS_TOPIC_PARTITIONS, awaitsLeaders: true };
    await createTopic(broker, request, call).catch((error: unknown) => {
      if (!(error instanceof BellwetherError) || error.reason !== 'TOPIC_ALREADY_EXISTS') throw error;
    });
  }
  return groupPartition(broker, group);
}

/** The broker that coordinates a group. @throws BellwetherError as `findGroup` */
export async function findCoordinator(broker: GroupsBroker, request: OfGroup, call: Call): Promise<BrokerId> {
  const shard = await findGroup(broker, request, call);
  const assignment = broker.cluster.state.partition(shard.topic, shard.partition);
  const leader = assignment && broker.table.leaderOf(assignment.group);
  if (leader === undefined) throw noLeader(shard);
  return leader.leader;
}

/** Resolves once all members have joined, or the time for that is over. */
export function joinGroup(
  broker: GroupsBroker,
  { group, ...request }: JoinRequest & OfGroup,
): Promise<JoinResult | GroupRejection> | JoinResult | GroupRejection {
  checkName('group', group);
  const shard = shardOf(broker, group);
  return shard === undefined ? NOT_COORDINATOR : groupAt(broker, shard, group).join(request);
}

/** Resolves with what the member has, once the leader has assigned it. */
export function syncGroup(
  broker: GroupsBroker,
  { group, ...request }: SyncRequest & OfGroup,
): Promise<SyncResult | GroupRejection> | SyncResult | GroupRejection {
  const known = groupHere(broker, group);
  return isGroupRejection(known) ? known : known.sync(request);
}

/** Undefined when all is well. */
export function heartbeatGroup(
  broker: GroupsBroker,
  { group, ...member }: MemberRef & OfGroup,
): GroupRejection | undefined {
  const known = groupHere(broker, group);
  return isGroupRejection(known) ? known : known.heartbeat(member);
}

export function leaveGroup(
  broker: GroupsBroker,
  { group, members }: OfGroup & { readonly members: readonly Omit<MemberRef, 'generation'>[] },
): (GroupRejection | undefined)[] {
  const known = groupHere(broker, group);
  return members.map((member) => (isGroupRejection(known) ? known : known.leave(member)));
}

function groupHere(broker: GroupsBroker, name: string): ClassicGroup | GroupRejection {
  const shard = shardOf(broker, name);
  return shard === undefined ? NOT_COORDINATOR : (shard.groups.get(name) ?? { refusal: 'unknownMember' });
}

export interface CommitAsMemberRequest extends OfGroup {
  /** Without a name and with a negative generation: somebody from outside, while the group has no members. */
  readonly member: MemberRef;
  /** With each a text for the client itself, 4096 bytes at most. */
  readonly offsets: readonly (PartitionRef & { readonly offset: number; readonly note?: string })[];
}

/**
 * Stores offsets for a member, each on a quorum of its partition. Returns what became of each, undefined where it was
 * stored.
 */
export async function commitAsMember(
  broker: GroupsBroker,
  { group, member, offsets }: CommitAsMemberRequest,
  { timeoutMs, access }: Call,
): Promise<GroupRejection | (BellwetherError | undefined)[]> {
  checkName('group', group);
  const shard = shardOf(broker, group);
  if (shard === undefined) return NOT_COORDINATOR;
  const known = shard.groups.get(group);
  const isFromOutside = member.generation < 0;
  if (known === undefined && !isFromOutside) return { refusal: 'unknownMember' };
  const refusal = known?.validateCommit(member);
  if (refusal !== undefined) return refusal;
  const { partition } = shard;
  const leftMs = countdown(broker.clock, timeoutMs);
  if (isFromOutside && partition.log.committedOffset(group) === undefined) {
    // So that the group is known to have offsets.
    await partition.commitOffset(
      { group, offset: asOffset(0), generation: undefined, claim: false },
      timeoutMs,
    );
  }
  const settled = known?.trackCommit(member);
  const outcomes = await Promise.all(
    offsets.map(async (each) => {
      try {
        access.check('read', each.topic);
        // Kafka's tools put a group back to where it would begin by itself so.
        if (each.offset < 0) return await clearOffset(broker, group, each, leftMs());
        const stored = isFromOutside ? await storedIn(broker, group, each, leftMs()) : undefined;
        const generation = isFromOutside ? stored?.generation : member.generation;
        if (utf8Size(each.note ?? '') > OFFSET_METADATA_BYTES_MAX) {
          throw invalid('note', `must have at most ${String(OFFSET_METADATA_BYTES_MAX)} bytes`);
        }
        // An older broker could not read its log with one; where groups are coordinated it says who their members are.
        const mayHaveNote = broker.cluster.state.featureLevel >= 2 && each.topic !== GROUPS_TOPIC;
        const note = mayHaveNote && each.note !== '' ? each.note : undefined;
        const commit = { group, offset: asOffset(each.offset), generation, claim: false, note };
        await commitOne(broker, broker.assignment(each.topic, each.partition), commit, leftMs());
        return undefined;
      } catch (error) {
        return error instanceof BellwetherError ? error : asInternalError(error);
      }
    }),
  );
  if (outcomes.every((error) => error === undefined || error.outcome === 'NOT_APPLIED')) settled?.();
  return outcomes;
}

async function clearOffset(
  broker: GroupsBroker,
  group: string,
  { topic, partition }: PartitionRef,
  timeoutMs: number,
): Promise<undefined> {
  await deleteOffsets(broker, { group, partitions: [{ topic, partition }] }, { timeoutMs });
}

async function storedIn(
  broker: GroupsBroker,
  group: string,
  partition: PartitionRef,
  timeoutMs: number,
): Promise<ConsumerGroupOffset | undefined> {
  const [stored] = await fetchAllOffsets(broker, group, [partition], { timeoutMs });
  return stored;
}

export interface CommittedOffset extends PartitionRef {
  readonly committed: ConsumerGroupOffset;
}

/** All that a group has committed; in these partitions, or in all. What is not there, or not to be seen, is left out. */
export async function committedOffsets(
  broker: GroupsBroker,
  { group, partitions }: OfGroup & { readonly partitions?: readonly PartitionRef[] | undefined },
  call: Call,
): Promise<CommittedOffset[]> {
  const { state } = broker.cluster;
  const all = [...state.topics.keys()].filter((topic) => topic !== GROUPS_TOPIC);
  const wanted = (partitions ?? partitionsOf(broker, all)).filter(
    ({ topic, partition }) =>
      state.partition(topic, partition) !== undefined && call.access.may('describe', topic),
  );
  // A consumer resets its position in a partition that is omitted.
  if (wanted.length !== partitions?.length) broker.metadataBarrier.checkCaughtUp();
  const offsets = await fetchAllOffsets(broker, group, wanted, call);
  return wanted.flatMap((each, i) => {
    const committed = offsets[i];
    return committed === undefined ? [] : [{ ...each, committed }];
  });
}

/** The groups that this broker coordinates: those with members, and those that have committed. */
export function coordinatedGroups(
  broker: GroupsBroker,
  _request: unknown,
  { access }: Pick<Call, 'access'>,
): { readonly group: string; readonly description: GroupDescription }[] {
  const names = new Set<string>();
  for (const { group } of broker.cluster.state.topics.get(GROUPS_TOPIC)?.partitions ?? []) {
    const partition = broker.replica(group);
    if (partition?.leads === true) for (const [name] of partition.log.consumerGroups) names.add(name);
  }
  const seen = [...names].filter((group) => access.may('describeGroup', group));
  return seen.flatMap((group) => {
    const description = describeGroup(broker, { group });
    return description === undefined || isGroupRejection(description) ? [] : [{ group, description }];
  });
}

const NO_MEMBERS: GroupDescription = { state: 'Empty', protocolType: '', protocol: '', members: [] };

/** Undefined for a group that nobody has heard of. */
export function describeGroup(
  broker: GroupsBroker,
  { group }: OfGroup,
): GroupDescription | GroupRejection | undefined {
  const shard = shardOf(broker, group);
  if (shard === undefined) return NOT_COORDINATOR;
  const known = shard.groups.get(group)?.describe() ?? NO_MEMBERS;
  const isKnown = known.members.length > 0 || shard.partition.log.committedOffset(group) !== undefined;
  return isKnown ? known : undefined;
}

export interface GroupMembers {
  /** Undefined where another broker coordinates the group, and for one that nobody has heard of. */
  readonly state: GroupState | undefined;
  readonly members: readonly {
    readonly memberId: string;
    readonly instanceId: string;
    readonly clientId: string;
    readonly host: string;
    readonly partitions: readonly PartitionRef[];
  }[];
}

/** Who the members of a group are. @throws BellwetherError NO_LEADER while nobody is known to coordinate it */
export function listMembers(broker: GroupsBroker, { group }: OfGroup): GroupMembers {
  checkName('group', group);
  const found = describeGroup(broker, { group });
  if (found === undefined) return { state: undefined, members: [] };
  if (isGroupRejection(found)) {
    const shard = groupPartition(broker, group);
    const assignment = broker.cluster.state.partition(shard.topic, shard.partition);
    const leader = assignment && broker.table.leaderOf(assignment.group)?.leader;
    if (assignment !== undefined && (leader === undefined || leader === broker.id)) throw noLeader(shard);
    return { state: undefined, members: [] };
  }
  const members = found.members.map(({ memberId, instanceId = '', clientId, clientAddress, assignment }) => {
    const host = clientAddress.replace(/:\d+$/, '');
    return { memberId, instanceId, clientId, host, partitions: assignedPartitions(assignment) };
  });
  return { state: found.state, members: members.sort((a, b) => (a.memberId < b.memberId ? -1 : 1)) };
}

/** Deletes all that a group without members has; false when it has nothing. */
export async function deleteGroup(
  broker: GroupsBroker,
  { group }: OfGroup,
  call: Call,
): Promise<GroupRejection | boolean> {
  const shard = shardOf(broker, group);
  if (shard === undefined) return NOT_COORDINATOR;
  const known = shard.groups.get(group);
  if (known?.isEmpty === false) return { refusal: 'nonEmpty' };
  const leftMs = countdown(broker.clock, call.timeoutMs);
  // They go with the group, in topics that the caller does not see as well.
  const committed = await committedOffsets(broker, { group }, { ...call, access: FULL_ACCESS });
  const partitions: PartitionRef[] = committed.map(({ topic, partition }) => ({ topic, partition }));
  const { topic, partition } = shard.partition.assignment;
  if (shard.partition.log.committedOffset(group) !== undefined) partitions.push({ topic, partition });
  for (let from = 0; from < partitions.length; from += DELETE_BATCH_PARTITIONS) {
    await deleteOffsets(
      broker,
      { group, partitions: partitions.slice(from, from + DELETE_BATCH_PARTITIONS) },
      { timeoutMs: leftMs() },
    );
  }
  shard.groups.delete(group);
  return partitions.length > 0;
}

const DELETE_BATCH_PARTITIONS = 1_000;
