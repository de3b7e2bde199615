/** Creates and deletes this broker's partition replicas to match the cluster metadata. */

import type { TaskScheduler } from '../../base/task-scheduler.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { ClusterChange, PartitionAssignment } from '../../cluster/cluster-types.js';
import type { ClusterState } from '../../cluster/cluster-state.js';
import { hostsOf } from '../../cluster/desired.js';
import { effectiveTopicConfig, type TopicConfig } from '../../cluster/topic-config.js';
import { asLogIndex, type BrokerId, type RaftGroupId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { GroupSpec } from '../multiraft/raft-group-factory.js';
import type { LeaderTable } from '../base/leader-table.js';
import { LIMITS } from '../base/limits.js';
import { type ThrottleConfig, ThrottledGroups } from '../multiraft/throttled-groups.js';
import { PartitionHost } from './partition-host.js';
import type { Workload } from '../base/workload.js';
import type { ErrorSubject } from '../base/errors.js';
import { CorruptSegmentError } from '../../storage/format/corrupt-segment-error.js';

/**
 * Throttle for creating the replicas of new partitions. The rate is lower than the rate for loading existing
 * replicas. New partitions are less urgent, and creating them must not slow down other topics.
 */
const NEW_GROUPS_THROTTLE: ThrottleConfig = {
  burstMax: 96,
  unsettledMax: 96,
  intervalMs: 75,
  isBackground: true,
};
/** Backoff before retrying the creation of a replica whose log was found corrupt at startup. */
const REPAIR_RETRY_MS = 200;

export interface PartitionsContext {
  readonly self: BrokerId;
  /** UUID that identifies this broker's data directory. */
  readonly incarnation: string;
  readonly clock: Clock;
  readonly tasks: TaskScheduler;
  readonly table: LeaderTable;
  readonly workload: Workload;
  state(): ClusterState;
  /** Raft groups that were recovered from disk and have not been created since startup. */
  readonly unclaimed: { has(group: RaftGroupId): boolean; keys(): Iterable<RaftGroupId> };
  notLeaderError(group: RaftGroupId, subject: ErrorSubject): BellwetherError;
  createGroup(
    group: RaftGroupId,
    spec: Pick<GroupSpec, 'voters' | 'votesFrom' | 'initialLeader'>,
    machine: PartitionHost,
  ): RaftGroup;
  /** Removes the Raft group from this broker and deletes its data. */
  dropGroup(group: RaftGroupId): void;
  /** Runs a function and treats any exception as fatal to the broker. */
  readonly guarded: (act: () => void) => void;
  log(message: string, fields: Readonly<Record<string, unknown>>, level?: 'warn'): void;
}

export class Partitions {
  readonly #context: PartitionsContext;
  readonly #hosts = new Map<RaftGroupId, PartitionHost>();
  /**
   * Queue of existing partitions whose replicas must be created, for example at startup. New partitions are queued
   * in `#new`.
   */
  readonly #existing: ThrottledGroups;
  readonly #new: ThrottledGroups;
  #lastWaitLogMs = -Infinity;

  constructor(context: PartitionsContext) {
    this.#context = context;
    const { clock, tasks, workload, table, guarded } = context;
    const reconcile = (group: RaftGroupId): void => guarded(() => this.#reconcile(group));
    const isSettled = (group: RaftGroupId): boolean =>
      !this.#hosts.has(group) || table.leaderOf(group) !== undefined;
    this.#existing = new ThrottledGroups({ clock, tasks, workload, processGroup: reconcile, isSettled });
    // A Raft group with a preassigned initial leader needs no election, so the throttle does not wait for that
    // group.
    const isFounded = (group: RaftGroupId): boolean =>
      context.state().hasInitialLeader(group) || isSettled(group);
    this.#new = new ThrottledGroups({
      clock,
      tasks,
      workload,
      processGroup: reconcile,
      isSettled: isFounded,
      throttle: NEW_GROUPS_THROTTLE,
    });
  }

  /** Returns this broker's replica of a partition, or undefined if this broker does not host the partition. */
  get(group: RaftGroupId): PartitionHost | undefined {
    return this.#hosts.get(group);
  }

  /** Returns whether the Raft group is in a replica creation queue. */
  isQueued(group: RaftGroupId): boolean {
    return this.#existing.has(group) || this.#new.has(group);
  }

  /**
   * Creates the replica of a new partition immediately, bypassing the throttle. Called when a request needs the
   * partition.
   */
  expedite(group: RaftGroupId): void {
    this.#new.expedite(group);
  }

  /** Completes all pending long polls with no records. */
  endPolls(): void {
    for (const host of this.#hosts.values()) host.endPolls();
  }

  /**
   * Reconciles the local replicas with the current metadata. Changes are not replayed one by one, because a broker
   * receives many changes together after a restart or reconnection. As a result, a replica that was removed and
   * then added back retains its data.
   *
   * Changes are ignored until the broker is registered with its current incarnation. Earlier metadata may refer to
   * replicas on a previous disk. The votes and acknowledged entries on that disk are lost (B12).
   */
  metadataChanged(changes: readonly ClusterChange[]): void {
    if (!this.#isRegistered()) return;
    const { self } = this.#context;
    for (const change of changes) {
      if (change.kind === 'brokerChanged' && change.broker.id === self) this.reconcileAll();
      if (change.kind === 'topicCreated' || change.kind === 'topicDeleted') {
        this.#new.add(change.topic.partitions.map(({ group }) => group));
      } else if (change.kind === 'assignmentChanged') this.#reconcile(change.after.group);
    }
  }

  /**
   * Reconciles all local replicas with the full cluster metadata. Used when this broker did not process the
   * individual metadata changes. The metadata must be committed and complete, because replicas of unlisted
   * partitions are deleted (B4).
   */
  reconcileAll(): void {
    if (!this.#isRegistered()) return;
    const state = this.#context.state();
    const here = new Set([...this.#hosts.keys(), ...this.#context.unclaimed.keys()]);
    for (const group of here) if (state.isDeleted(group)) this.#drop(group);
    this.#existing.add([...state.byGroup.keys()]);
  }

  #isRegistered(): boolean {
    const { self, incarnation } = this.#context;
    return this.#context.state().brokers.get(self)?.incarnation === incarnation;
  }

  #reconcile(group: RaftGroupId): void {
    const state = this.#context.state();
    const assignment = state.assignment(group);
    if (assignment !== undefined) this.#applyAssignment(assignment);
    else if (state.isDeleted(group)) this.#drop(group);
  }

  /**
   * Creates, updates or deletes the local replica to match the assignment. A replica that is added to an existing
   * partition starts with an empty log and the Raft group's initial membership.
   */
  #applyAssignment(assignment: PartitionAssignment): void {
    const { group } = assignment;
    const belongs = hostsOf(assignment).includes(this.#context.self);
    let host = this.#hosts.get(group);
    if (host !== undefined) host.assignment = assignment;
    // Load a replica that exists on disk even if it is no longer assigned. The membership in the replica's log
    // determines whether the replica can be deleted.
    else if (belongs || this.#context.unclaimed.has(group)) host = this.#create(assignment);
    if (!belongs && host !== undefined && !this.#isInNewerMembership(host)) this.#drop(group);
  }

  /**
   * Creates the local replica. If the replica's log is corrupt and needs repair, schedules a retry and returns
   * undefined.
   */
  #create(assignment: PartitionAssignment): PartitionHost | undefined {
    const { group, initial: voters, membership } = assignment;
    const { clock, self, table } = this.#context;
    // A replica that is a voter in the cluster metadata may vote immediately. Any other replica must catch up
    // first, because this broker may have deleted an earlier copy of its log.
    const votesFrom = membership.voters.includes(self) ? asLogIndex(0) : membership.index;
    const notLeaderError = (): BellwetherError => this.#context.notLeaderError(group, assignment);
    const config = (): TopicConfig =>
      effectiveTopicConfig(this.#context.state().topics.get(assignment.topic)?.config ?? {});
    const host = new PartitionHost(assignment, clock, notLeaderError, config);
    this.#hosts.set(group, host);
    try {
      const initialLeader = this.#context.state().hasInitialLeader(group) ? voters[0] : undefined;
      const replica = this.#context.createGroup(group, { voters, votesFrom, initialLeader }, host);
      host.attach(replica);
      const leader = table.leaderOf(group);
      if (leader !== undefined) replica.raft.leaderAnnounced(clock.monotonicMs(), leader.leader, leader.term);
      return host;
    } catch (error) {
      if (!(error instanceof CorruptSegmentError)) throw error;
      this.#hosts.delete(group);
      this.#retryAfterRepair(group, error);
      return undefined;
    }
  }

  #retryAfterRepair(group: RaftGroupId, { message: damage }: CorruptSegmentError): void {
    const { clock, guarded } = this.#context;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#lastWaitLogMs + LIMITS.waitLogMs) {
      this.#lastWaitLogMs = nowMs;
      this.#context.log(
        'a replica cannot start until its corrupt log has been repaired',
        { group, damage },
        'warn',
      );
    }
    clock.schedule(REPAIR_RETRY_MS, () => {
      guarded(() => this.#reconcile(group));
    });
  }

  /**
   * Returns whether this replica belongs to a membership that is newer than the cluster metadata. A quorum or the
   * leader's match index may depend on such a replica. The replica must be retained until a later membership is
   * reported to the controller.
   */
  #isInNewerMembership({ assignment, group }: PartitionHost): boolean {
    // A leader stops replicating to a removed replica when it commits the removal. An append with that commit index
    // therefore means that the replica was added again, even if the entry that added it has not arrived.
    const { leaderCommitSeen } = group.raft;
    if (leaderCommitSeen > 0 && leaderCommitSeen >= assignment.membership.index) return true;
    const { index, membership } = group.raft.newestMembership;
    if (index <= assignment.membership.index) return false;
    return [...membership.voters, ...membership.learners].includes(this.#context.self);
  }

  #drop(group: RaftGroupId): void {
    const host = this.#hosts.get(group);
    this.#hosts.delete(group);
    this.#context.dropGroup(group);
    host?.dropped();
  }
}
