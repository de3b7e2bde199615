/** The offset operations of Kafka's protocol. */

import { hasFeature } from '../../base/feature-level.js';
import { countdown } from '../../broker/base/clock.js';
import { LEGACY_DELETION, type PartitionCommit } from '../../broker/groups/group-offsets.js';
import type { GroupShard } from '../../broker/groups/group-shard.js';
import type { AnyGroup } from '../../broker/groups/loaded-groups.js';
import type { PartitionOutcome } from '../../broker/groups/shard-requests.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import { type GroupRejection, isGroupRejection, type MemberRef } from '../../groups/membership.js';
import type { Committer } from '../../groups/shard/shard-entries.js';
import { NO_LEADER_EPOCH, type StoredOffset } from '../../groups/shard/stored-group.js';
import { OFFSET_METADATA_BYTES_MAX } from '../../log/consumer-group-offset.js';
import { asOffset } from '../../records/offset.js';
import { utf8Size } from '../../records/utf8.js';
import { checkName, invalid } from '../call/fields.js';
import { mapInSteps } from '../call/map-in-steps.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { errorsIn } from './consumer-groups.js';
import { NOT_COORDINATOR, type OfGroup, summaryOf } from './group-membership.js';
import type { GroupsBroker } from './groups-broker.js';

/** Maximum number of partitions in one request to the coordinator. */
const PAGE_PARTITIONS = 1_000;

const STALE_EPOCH: GroupRejection = { refusal: 'staleMemberEpoch' };

export interface CommitAsMemberRequest extends OfGroup {
  /** A client that is not a member sends an empty member ID and a negative generation. */
  readonly member: MemberRef;
  readonly offsets: readonly (PartitionRef & {
    readonly offset: number;
    /** Not stored below feature level 3. */
    readonly leaderEpoch?: number | undefined;
    readonly note?: string;
  })[];
}

interface KafkaCommit extends PartitionCommit {
  readonly leaderEpoch: number;
}

/** The result for one offset. Undefined means that it was stored. */
export type CommitResult = BellwetherError | GroupRejection | undefined;

/** Commits offsets on the group's coordinator, in one log entry. */
export async function commitAsMember(
  broker: GroupsBroker,
  { group, member, offsets }: CommitAsMemberRequest,
  { timeoutMs, access }: Call,
): Promise<GroupRejection | CommitResult[]> {
  checkName('group', group);
  const checked = await mapInSteps(
    broker,
    offsets,
    ({ topic, partition, offset, leaderEpoch = NO_LEADER_EPOCH, note = '' }) =>
      valueOrError((): KafkaCommit => {
        access.check('read', topic);
        if (!Number.isSafeInteger(offset))
          throw invalid('committed_offset', 'must be a safe integer', offset);
        if (utf8Size(note) > OFFSET_METADATA_BYTES_MAX) {
          throw invalid('note', `must have at most ${String(OFFSET_METADATA_BYTES_MAX)} bytes`);
        }
        return { assignment: broker.assignment(topic, partition), offset, leaderEpoch, metadata: note };
      }),
  );
  const commits = checked.filter((each): each is KafkaCommit => !(each instanceof BellwetherError));
  const shard = broker.coordinator.shardOf(group);
  if (shard === undefined) return NOT_COORDINATOR;
  const loaded = shard.groups.get(group);
  const isClassic = loaded?.type === 'classic' && !shard.isLegacy;
  const partitions = commits.map(({ assignment }) => assignment);
  const epoch = isClassic ? loaded.generationOfCommit(member, partitions) : member.generation;
  let rejection = checkCommitter(loaded, member, epoch);
  if (rejection !== undefined) return rejection;
  const { memberId } = member;
  const committer: Committer = epoch < 0 ? { type: 'standalone' } : { type: 'member', memberId, epoch };
  const outcomes = await broker.coordinator.offsets.route(commits, timeoutMs, {
    legacy: (leftMs) => commitLegacy(broker, shard, { group, member, commits }, leftMs),
    current: async (some, leftMs) => {
      const stored = some.map(({ assignment, offset, leaderEpoch, metadata }) => ({
        partition: assignment.group,
        offset,
        leaderEpoch,
        metadata,
      }));
      const result = await shard.offsets.commit(group, committer, stored, leftMs).catch((error: unknown) => {
        // The client must find the new coordinator, whether or not the entry was appended.
        if (error instanceof BellwetherError && (error.retryable || !shard.log.isCurrent))
          return NOT_COORDINATOR;
        throw error;
      });
      if (!isGroupRejection(result)) return result;
      rejection = result;
      return [];
    },
  });
  if (rejection !== undefined) return rejection;
  let next = 0;
  return checked.map((each) => {
    const error = each instanceof BellwetherError ? each : outcomes[next++]?.error;
    return error?.reason === 'FENCED_GENERATION' && loaded?.type === 'consumer' ? STALE_EPOCH : error;
  });
}

function valueOrError<T>(compute: () => T): T | BellwetherError {
  try {
    return compute();
  } catch (error) {
    if (error instanceof BellwetherError) return error;
    throw error;
  }
}

/** Checks the loaded group, which knows of joins and removals before they are committed. */
function checkCommitter(
  group: AnyGroup | undefined,
  member: MemberRef,
  epoch: number,
): GroupRejection | undefined {
  if (group?.type === 'classic') {
    const rejection = group.validateCommit({ ...member, generation: epoch });
    // A member's partitions from the previous generation are still its own until the new assignment is sent.
    return rejection?.refusal === 'rebalancing' && epoch !== member.generation ? undefined : rejection;
  }
  const isValid =
    member.generation < 0 ? (group?.memberCount ?? 0) === 0 : group?.members.has(member.memberId);
  return isValid === true ? undefined : { refusal: 'unknownMember' };
}

/** Below feature level 3, a negative offset deletes the committed offset. */
async function commitLegacy(
  broker: GroupsBroker,
  shard: GroupShard,
  {
    group,
    member,
    commits,
  }: OfGroup & { readonly member: MemberRef; readonly commits: readonly PartitionCommit[] },
  timeoutMs: number,
): Promise<PartitionOutcome[]> {
  const { legacy } = broker.coordinator.offsets;
  const { state } = broker.cluster;
  const leftMs = countdown(broker.clock, timeoutMs);
  const isStandalone = member.generation < 0;
  const settled = shard.groups.storeOf(group)?.trackLegacyCommit(member.memberId);
  if (isStandalone && !shard.hasMarker(group)) {
    const marker = { group, offset: asOffset(0), generation: undefined, claim: false };
    const { error } = await legacy.commit(shard.log.partition.assignment, marker, timeoutMs);
    if (error !== undefined) return commits.map(({ assignment }) => ({ partition: assignment.group, error }));
  }
  const outcomes = await Promise.all(
    commits.map(async ({ assignment, offset, metadata }): Promise<PartitionOutcome> => {
      if (offset < 0) {
        broker.metadataBarrier.checkFeature('offsetDeletion', 'to commit a negative offset');
        return legacy.commit(assignment, { ...LEGACY_DELETION, group }, leftMs());
      }
      const [stored] = isStandalone ? await legacy.fetch(group, [assignment], leftMs()) : [];
      if (stored?.error !== undefined) return stored;
      const generation = isStandalone ? stored?.offset?.generation : member.generation;
      // In __consumer_offsets, the metadata holds the members of the group.
      const hasNote =
        metadata !== '' && hasFeature(state, 'offsetMetadata') && assignment.topic !== GROUPS_TOPIC;
      const commit = {
        group,
        offset: asOffset(offset),
        generation,
        claim: false,
        note: hasNote ? metadata : undefined,
      };
      return legacy.commit(assignment, commit, leftMs());
    }),
  );
  if (errorsIn(outcomes).every(({ outcome }) => outcome === 'NOT_APPLIED')) settled?.();
  return outcomes;
}

/** If both `committed` and `error` are undefined, the group has no committed offset for the partition. */
export interface CommittedOffset extends PartitionRef {
  readonly committed?: StoredOffset | undefined;
  readonly error?: BellwetherError | undefined;
}

export interface CommittedOffsetsRequest extends OfGroup {
  readonly partitions?: readonly PartitionRef[] | undefined;
  /** If set, the request must be sent to the coordinator, which validates a member of the consumer protocol. */
  readonly member?: MemberRef | undefined;
}

/**
 * Returns a group's committed offsets, on any broker. With `partitions`, the result has one item for each of them.
 * Without, it has all committed offsets in the topics that the caller may describe.
 */
export async function committedOffsets(
  broker: GroupsBroker,
  { group, partitions, member }: CommittedOffsetsRequest,
  { timeoutMs, access }: Call,
): Promise<CommittedOffset[] | GroupRejection> {
  const rejection = member && checkReader(broker, group, member);
  if (rejection !== undefined) return rejection;
  const { offsets } = broker.coordinator;
  const leftMs = countdown(broker.clock, timeoutMs);
  if (partitions === undefined) {
    const all = await offsets.partitionsOf(group, timeoutMs);
    const isVisible = await mapInSteps(
      broker,
      all,
      ({ topic }) => topic !== GROUPS_TOPIC && access.may('describe', topic),
    );
    const found = await fetchPages(
      broker,
      group,
      all.filter((_, i) => isVisible[i]),
      leftMs(),
    );
    return found.filter(({ committed, error }) => committed !== undefined || error !== undefined);
  }
  const { state } = broker.cluster;
  const hasUnknown = partitions.some(
    ({ topic, partition }) => state.partition(topic, partition) === undefined,
  );
  // This broker may not know a new topic yet. The call waits for the metadata of all partitions that have an offset.
  if (hasUnknown && !offsets.isLegacy && state.unmigrated.size === 0)
    await offsets.partitionsOf(group, timeoutMs);
  const checked = await mapInSteps(
    broker,
    partitions,
    ({ topic, partition }): PartitionAssignment | CommittedOffset => {
      const found = valueOrError(() => {
        access.check('describe', topic);
        return broker.assignment(topic, partition);
      });
      if (!(found instanceof BellwetherError)) return found;
      // As in Kafka, a partition that does not exist has no offset. Stale metadata gives a retriable error instead.
      return { topic, partition, error: found.reason === 'UNKNOWN_TOPIC_OR_PARTITION' ? undefined : found };
    },
  );
  const found = await fetchPages(broker, group, checked.filter(isAssignment), leftMs());
  let next = 0;
  return checked.map((each) => (isAssignment(each) ? (found[next++] ?? each) : each));
}

function checkReader(
  broker: GroupsBroker,
  name: string,
  { memberId, generation }: MemberRef,
): GroupRejection | undefined {
  const shard = broker.coordinator.shardOf(name);
  if (shard === undefined) return NOT_COORDINATOR;
  if (summaryOf(shard, name).type !== 'consumer') return undefined;
  const group = shard.groups.get(name);
  const member = group?.type === 'consumer' ? group.members.get(memberId) : undefined;
  if (member?.status !== 'active') return { refusal: 'unknownMember' };
  return member.epoch === generation ? undefined : STALE_EPOCH;
}

function isAssignment(each: PartitionAssignment | CommittedOffset): each is PartitionAssignment {
  return 'group' in each;
}

async function fetchPages(
  broker: GroupsBroker,
  group: string,
  assignments: readonly PartitionAssignment[],
  timeoutMs: number,
): Promise<CommittedOffset[]> {
  const leftMs = countdown(broker.clock, timeoutMs);
  const found: CommittedOffset[] = [];
  for (let from = 0; from < assignments.length; from += PAGE_PARTITIONS) {
    const page = assignments.slice(from, from + PAGE_PARTITIONS);
    const outcomes = await broker.coordinator.offsets.fetch(group, page, leftMs());
    for (const [i, { topic, partition }] of page.entries()) {
      found.push({ topic, partition, committed: outcomes[i]?.offset, error: outcomes[i]?.error });
    }
  }
  return found;
}

/**
 * Deletes a group's offsets in the topics that no member subscribes to. Returns the error of each partition, or
 * undefined instead of the list if the group does not exist.
 */
export async function deleteGroupOffsets(
  broker: GroupsBroker,
  { group, partitions }: OfGroup & { readonly partitions: readonly PartitionRef[] },
  { timeoutMs, access }: Call,
): Promise<GroupRejection | (BellwetherError | undefined)[] | undefined> {
  checkName('group', group);
  const { coordinator, cluster } = broker;
  const leftMs = countdown(broker.clock, timeoutMs);
  const shard = coordinator.shardOf(group);
  if (shard === undefined) return NOT_COORDINATOR;
  await shard.log.confirm(timeoutMs);
  const loaded = shard.groups.get(group);
  const exists = loaded !== undefined || shard.hasMarker(group) || shard.state.group(group) !== undefined;
  if (!exists && cluster.state.unmigrated.size === 0) return undefined;
  if (loaded?.isEmpty === false && (shard.isLegacy || loaded.subscribedTopics() === 'all'))
    return { refusal: 'nonEmpty' };
  broker.metadataBarrier.checkFeature('offsetDeletion', 'to delete committed offsets');
  const checked = await mapInSteps(broker, partitions, ({ topic, partition }) =>
    valueOrError(() => {
      access.check('read', topic);
      return broker.assignment(topic, partition);
    }),
  );
  // Naming the group's own partition of `__consumer_offsets` would delete the whole group.
  const valid = [...new Set(checked)].filter(
    (each): each is PartitionAssignment => !(each instanceof BellwetherError) && each.topic !== GROUPS_TOPIC,
  );
  const errors = new Map<number, BellwetherError | undefined>();
  for (let from = 0; from < valid.length; from += PAGE_PARTITIONS) {
    const page = valid.slice(from, from + PAGE_PARTITIONS);
    const outcomes = await coordinator.offsets.delete(group, page, coordinator.partitionOf(group), leftMs());
    for (const { partition, error } of outcomes) errors.set(partition, error);
  }
  return checked.map((each) => (each instanceof BellwetherError ? each : errors.get(each.group)));
}

/** Deletes an empty group with all of its offsets. Resolves with false if the group does not exist. */
export async function deleteGroup(
  broker: GroupsBroker,
  { group }: OfGroup,
  { timeoutMs }: Call,
): Promise<GroupRejection | boolean> {
  checkName('group', group);
  const { coordinator } = broker;
  const shard = coordinator.shardOf(group);
  if (shard === undefined) return NOT_COORDINATOR;
  if (shard.groups.get(group)?.isEmpty === false) return { refusal: 'nonEmpty' };
  if (!shard.isLegacy) return shard.offsets.deleteGroup(group, timeoutMs);
  broker.metadataBarrier.checkFeature('offsetDeletion', 'to delete a consumer group');
  const leftMs = countdown(broker.clock, timeoutMs);
  const all = await coordinator.offsets.partitionsOf(group, timeoutMs);
  const found = await fetchPages(broker, group, all, leftMs());
  for (const { error } of found) if (error !== undefined) throw error;
  const stored = all.filter((_, i) => found[i]?.committed !== undefined);
  for (let from = 0; from < stored.length; from += PAGE_PARTITIONS) {
    const page = stored.slice(from, from + PAGE_PARTITIONS);
    const outcomes = await coordinator.offsets.delete(group, page, coordinator.partitionOf(group), leftMs());
    for (const error of errorsIn(outcomes)) throw error;
  }
  return stored.length > 0;
}
