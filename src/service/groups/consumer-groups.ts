/** Committed offsets of consumer groups, from whichever broker leads each partition. */

import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Committer, ConsumerGroupOffset } from '../../log/consumer-group-offset.js';
import { encodeOffsetCommit } from '../../log/offset-commit.js';
import { type BrokerId, ENTRY_KIND } from '../../raft/types.js';
import { asOffset } from '../../records/offset.js';
import { checkNoMembers } from '../../broker/partition/group-deletion.js';
import { GROUPS_TOPIC, partitionOfGroup } from '../../groups/groups-topic.js';
import type { RequestedCommit } from '../../broker/partition/offset-commits.js';
import { countdown } from '../../broker/base/clock.js';
import { noLeader } from '../../broker/base/errors.js';
import { INT32_MAX } from '../../base/limits.js';
import { checkCount, checkInt, checkName, checkOffset, checkPartitionRef, invalid } from '../call/fields.js';
import { assignmentOf } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import type { GroupsBroker } from './groups-broker.js';

/** Partitions that one request may name. */
const PARTITIONS_PER_REQUEST_MAX = 1_000;

export interface CommitOffsetsRequest extends Partial<Committer> {
  readonly group: string;
  /** The next offset that the group will read, of each partition. */
  readonly offsets: readonly (PartitionRef & { readonly offset: number })[];
}

/** Partitions of a consumer group. */
export interface GroupRequest {
  readonly group: string;
  readonly partitions: readonly PartitionRef[];
}

function checkGroupRequest({ group, partitions }: GroupRequest): void {
  checkName('group', group);
  checkCount('partitions', partitions, 1, PARTITIONS_PER_REQUEST_MAX);
  partitions.forEach(checkPartitionRef);
}

/**
 * Stores offsets on a quorum of each partition.
 *
 * @throws BellwetherError FENCED_GENERATION when any partition refused the committer, or as `produce`, once
 * the fate of every partition is known. Its outcome is NOT_APPLIED only when that is so for all of them, or
 * for those that fenced the committer: sending it again would not help.
 */
export async function commitOffsets(
  broker: GroupsBroker,
  { group, offsets, generation, claim = false }: CommitOffsetsRequest,
  { timeoutMs }: Call,
): Promise<void> {
  checkName('group', group);
  checkCount('offsets', offsets, 1, PARTITIONS_PER_REQUEST_MAX);
  offsets.forEach((each, i) => {
    checkOffset(`offsets[${String(i)}].offset`, each.offset);
    checkPartitionRef(each);
  });
  checkInt('generation', generation, 0, INT32_MAX);
  if (claim && generation === undefined) throw invalid('claim', 'requires the generation field to be set');
  const commits = offsets.map((each) => ({
    assignment: assignmentOf(broker, each),
    commit: { group, offset: asOffset(each.offset), generation, claim },
  }));
  await commitAll(broker, commits, timeoutMs);
}

/** The partition whose leader coordinates a group; as if there were one until it is made. */
export function groupPartition(broker: GroupsBroker, group: string): PartitionRef {
  const count = broker.cluster.state.topics.get(GROUPS_TOPIC)?.partitions.length ?? 1;
  return { topic: GROUPS_TOPIC, partition: partitionOfGroup(group, count) };
}

/**
 * Deletes all that a consumer group has in some partitions, generations included. A member that still runs commits
 * again, as a new group.
 *
 * @throws BellwetherError FEATURE_LEVEL_TOO_LOW, or as `commitOffsets`.
 */
export async function deleteOffsets(
  broker: GroupsBroker,
  request: GroupRequest,
  { timeoutMs }: Pick<Call, 'timeoutMs'>,
): Promise<void> {
  const { group, partitions } = request;
  checkGroupRequest(request);
  broker.metadataBarrier.checkFeatureLevel(2, 'to delete a consumer group');
  const deletion = { group, offset: asOffset(0), generation: undefined, claim: false, deletes: true };
  const deletions = partitions.map(({ topic, partition }) => ({
    assignment: broker.assignment(topic, partition),
    // Whenever it was: the clock of an earlier leader may have been ahead.
    commit: { ...deletion, committedAtMs: Number.MAX_SAFE_INTEGER },
  }));
  // Where the group is coordinated comes first: there it is refused while the group has members. What was committed before 1970 is
  // deleted where only some partitions are named: nothing.
  const isCoordinatorPartition = ({ assignment }: Target): boolean => assignment.topic === GROUPS_TOPIC;
  const ref = groupPartition(broker, group);
  const coordinatorPartition = broker.cluster.state.partition(ref.topic, ref.partition);
  const asked =
    coordinatorPartition === undefined
      ? []
      : [{ assignment: coordinatorPartition, commit: { ...deletion, committedAtMs: 0 } }];
  const first = deletions.filter(isCoordinatorPartition);
  const leftMs = countdown(broker.clock, timeoutMs);
  await commitAll(broker, first.length > 0 ? first : asked, timeoutMs);
  await commitAll(
    broker,
    deletions.filter((each) => !isCoordinatorPartition(each)),
    leftMs(),
  );
}

interface Target {
  readonly assignment: PartitionAssignment;
  readonly commit: RequestedCommit;
}

async function commitAll(broker: GroupsBroker, targets: readonly Target[], timeoutMs: number): Promise<void> {
  const commits = targets.map(({ assignment, commit }) => commitOne(broker, assignment, commit, timeoutMs));
  const failures: unknown[] = [];
  for (const commit of await Promise.allSettled(commits)) {
    if (commit.status === 'rejected') failures.push(commit.reason);
  }
  if (failures.length > 0) throw failureOf(failures, commits.length);
}

/** Stores what a consumer group has committed in one partition, at its leader. @throws As `PartitionHost.commitOffset` */
export async function commitOne(
  broker: GroupsBroker,
  assignment: PartitionAssignment,
  commit: RequestedCommit,
  timeoutMs: number,
): Promise<void> {
  const deadlineMs = broker.clock.monotonicMs() + timeoutMs;
  const leader = await leaderOf(broker, assignment, timeoutMs);
  const leftMs = deadlineMs - broker.clock.monotonicMs();
  if (leader !== broker.id) {
    // The leader says when it took the commit.
    const payload = encodeOffsetCommit({ committedAtMs: 0, ...commit });
    const request = { group: assignment.group, kind: ENTRY_KIND.COMMIT_OFFSETS, payload };
    await broker.transport.submit(leader, request, leftMs);
    return;
  }
  const partition = broker.replica(assignment.group);
  if (partition === undefined) throw broker.notLeaderError(assignment.group, assignment);
  checkNoMembers(broker.consumerGroups, assignment.group, commit);
  await partition.commitOffset(commit, leftMs);
}

/** The one error for a call of which a part failed: no better than its worst part. */
function failureOf(failures: readonly unknown[], count: number): unknown {
  const [first] = failures;
  const fenced = failures.filter(
    (error) => error instanceof BellwetherError && error.reason === 'FENCED_GENERATION',
  );
  if (fenced[0] instanceof BellwetherError) {
    const { message, metadata } = fenced[0];
    const text = `${String(fenced.length)} of ${String(count)} offset commits were rejected: ${message}`;
    const counted = { ...metadata, refused: String(fenced.length), offsets: String(count) };
    return new BellwetherError('FENCED_GENERATION', text, { metadata: counted });
  }
  const unsure = failures.find((error) => !isNotApplied(error));
  if (unsure !== undefined) return unsure;
  if (failures.length === count || !(first instanceof BellwetherError)) return first;
  const { message, metadata } = first;
  return new BellwetherError(
    'COMMIT_TIMEOUT',
    `${String(failures.length)} of ${String(count)} offset commits failed: ${message}`,
    { metadata },
  );
}

function isNotApplied(error: unknown): boolean {
  return error instanceof BellwetherError && error.outcome === 'NOT_APPLIED';
}

/** Committed offsets, in the order asked for; undefined where the group has committed none. */
export async function fetchOffsets(
  broker: GroupsBroker,
  request: GroupRequest,
  { timeoutMs }: Pick<Call, 'timeoutMs'>,
): Promise<(ConsumerGroupOffset | undefined)[]> {
  const { group: consumerGroup, partitions } = request;
  checkGroupRequest(request);
  const assignments = partitions.map(({ topic, partition }) => broker.assignment(topic, partition));
  const leftMs = countdown(broker.clock, timeoutMs);
  const leaders = await Promise.all(assignments.map((assignment) => leaderOf(broker, assignment, timeoutMs)));
  const found = new Map<PartitionAssignment, ConsumerGroupOffset | undefined>();
  await Promise.all(
    [...new Set(leaders)].map(async (leader) => {
      const led = assignments.filter((_, i) => leaders[i] === leader);
      const offsets = await readFrom(broker, leader, consumerGroup, led, leftMs());
      led.forEach((assignment, i) => found.set(assignment, offsets[i]));
    }),
  );
  return assignments.map((assignment) => found.get(assignment));
}

/** The same for any number of partitions. */
export async function fetchAllOffsets(
  broker: GroupsBroker,
  group: string,
  partitions: readonly PartitionRef[],
  call: Pick<Call, 'timeoutMs'>,
): Promise<(ConsumerGroupOffset | undefined)[]> {
  const offsets: (ConsumerGroupOffset | undefined)[] = [];
  const leftMs = countdown(broker.clock, call.timeoutMs);
  for (let from = 0; from < partitions.length; from += PARTITIONS_PER_REQUEST_MAX) {
    const page = partitions.slice(from, from + PARTITIONS_PER_REQUEST_MAX);
    offsets.push(...(await fetchOffsets(broker, { group, partitions: page }, { timeoutMs: leftMs() })));
  }
  return offsets;
}

async function readFrom(
  broker: GroupsBroker,
  leader: BrokerId,
  consumerGroup: string,
  led: readonly PartitionAssignment[],
  timeoutMs: number,
): Promise<readonly (ConsumerGroupOffset | undefined)[]> {
  if (leader !== broker.id) {
    const groups = led.map(({ group }) => group);
    return broker.transport.readOffsets(leader, consumerGroup, groups, timeoutMs);
  }
  const replicas = led.map((assignment) => {
    const replica = broker.replica(assignment.group);
    if (replica === undefined) throw broker.notLeaderError(assignment.group, assignment);
    return replica;
  });
  return Promise.all(replicas.map((replica) => replica.committedOffset(consumerGroup, timeoutMs)));
}

async function leaderOf(
  broker: GroupsBroker,
  assignment: PartitionAssignment,
  timeoutMs: number,
): Promise<BrokerId> {
  const leader = await broker.table.waitFor(assignment.group, timeoutMs, () => true);
  if (leader === undefined) throw noLeader(assignment);
  return leader.leader;
}
