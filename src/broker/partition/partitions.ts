/** The replicas of partitions that this broker keeps, as the cluster metadata wants them. */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { ClusterChange, PartitionAssignment } from '../../cluster/cluster-types.js';
import type { ClusterState } from '../../cluster/cluster-state.js';
import { hostsOf } from '../../cluster/desired.js';
import { configInForce, type TopicConfig } from '../../cluster/topic-config.js';
import { asLogIndex, type BrokerId, type GroupId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { GroupSpec } from '../multiraft/raft-group-factory.js';
import type { LeaderTable } from '../base/leader-table.js';
import { LIMITS } from '../base/limits.js';
import { PacedGroups } from '../multiraft/paced-groups.js';
import { PartitionHost } from './partition-host.js';
import type { Workload } from '../base/workload.js';
import type { Subject } from '../base/errors.js';
import { DamagedSegmentError } from '../../storage/format/damaged-segment-error.js';

/** The same for new ones: nobody waits for them as for those, and other topics must not notice. */
const NEW_GROUPS_PACE = { atOnceMax: 96, unsettledMax: 96, lookMs: 75, takeMs: 4, isGentle: true };
/** Pause before a replica whose log was damaged when the broker started is made again. */
const REPAIR_RETRY_MS = 200;

export interface PartitionsContext {
  readonly self: BrokerId;
  /** Identity of this broker's disk. */
  readonly incarnation: string;
  readonly clock: Clock;
  readonly table: LeaderTable;
  readonly workload: Workload;
  state(): ClusterState;
  /** Groups that the disk holds and nobody has claimed since the start. */
  readonly unclaimed: { has(group: GroupId): boolean; keys(): Iterable<GroupId> };
  elsewhere(group: GroupId, subject: Subject): BellwetherError;
  createGroup(
    group: GroupId,
    spec: Pick<GroupSpec, 'voters' | 'votesFrom' | 'founder'>,
    machine: PartitionHost,
  ): RaftGroup;
  /** Ends the group on this broker, with all that it has on disk. */
  dropGroup(group: GroupId): void;
  /** Runs it; a broken invariant ends the broker. */
  readonly guarded: (act: () => void) => void;
  log(message: string, facts: Readonly<Record<string, unknown>>, level?: 'warn'): void;
}

export class Partitions {
  readonly #context: PartitionsContext;
  readonly #hosts = new Map<GroupId, PartitionHost>();
  /** Those that are there already, as at a start, and new ones. */
  readonly #known: PacedGroups;
  readonly #new: PacedGroups;
  #waitSaidMs = -Infinity;

  constructor(context: PartitionsContext) {
    this.#context = context;
    const { clock, workload, table, guarded } = context;
    const look = (group: GroupId): void => guarded(() => this.#look(group));
    const isSettled = (group: GroupId): boolean =>
      !this.#hosts.has(group) || table.leaderOf(group) !== undefined;
    this.#known = new PacedGroups({ clock, workload, look, isSettled });
    // A founder needs nobody's vote, so none of them waits for the others.
    const isFounded = (group: GroupId): boolean => context.state().isFounded(group) || isSettled(group);
    this.#new = new PacedGroups({
      clock,
      workload,
      look,
      isSettled: isFounded,
      pace: NEW_GROUPS_PACE,
    });
  }

  /** This broker's replica; undefined when it keeps none. */
  get(group: GroupId): PartitionHost | undefined {
    return this.#hosts.get(group);
  }

  /** True for a group whose replica may be made here in a moment. */
  isAwaited(group: GroupId): boolean {
    return this.#known.has(group) || this.#new.has(group);
  }

  /** Makes the replica of a new partition before its turn: somebody writes to it. */
  hurry(group: GroupId): void {
    this.#new.hurry(group);
  }

  /** Answers whoever waits for a record with none. */
  endPolls(): void {
    for (const host of this.#hosts.values()) host.endPolls();
  }

  /**
   * Goes by where the metadata stands now, not by what it was at each change: many come at once to a broker
   * that starts, or was cut off. A replica that went and came back meanwhile stays, with all that it has.
   *
   * Until the metadata knows the broker with this disk it is a past of which the disk has no part: another
   * one may have kept the replicas then, and what that one promised is not remembered here (B12).
   */
  metadataChanged(changes: readonly ClusterChange[]): void {
    if (!this.#isRegistered()) return;
    const { self } = this.#context;
    for (const change of changes) {
      if (change.kind === 'brokerChanged' && change.broker.id === self) this.adopt();
      if (change.kind === 'topicCreated' || change.kind === 'topicDeleted') {
        this.#new.add(change.topic.partitions.map(({ group }) => group));
      } else if (change.kind === 'assignmentChanged') this.#look(change.after.group);
    }
  }

  /**
   * Takes over a state whose history this broker has not followed. It is one that was committed, and names
   * all partitions that there are: only so may the absence of one delete it (B4).
   */
  adopt(): void {
    if (!this.#isRegistered()) return;
    const state = this.#context.state();
    const here = new Set([...this.#hosts.keys(), ...this.#context.unclaimed.keys()]);
    for (const group of here) if (state.isDeleted(group)) this.#drop(group);
    this.#known.add([...state.byGroup.keys()]);
  }

  #isRegistered(): boolean {
    const { self, incarnation } = this.#context;
    return this.#context.state().brokers.get(self)?.incarnation === incarnation;
  }

  #look(group: GroupId): void {
    const state = this.#context.state();
    const assignment = state.assignment(group);
    if (assignment !== undefined) this.#follow(assignment);
    else if (state.isDeleted(group)) this.#drop(group);
  }

  /** Keeps a replica while the metadata says so. A late one begins empty, with the first members of its group. */
  #follow(assignment: PartitionAssignment): void {
    const { group } = assignment;
    const belongs = hostsOf(assignment).includes(this.#context.self);
    let host = this.#hosts.get(group);
    if (host !== undefined) host.assignment = assignment;
    // What the disk holds of one that does not belong here tells itself whether it may go.
    else if (belongs || this.#context.unclaimed.has(group)) host = this.#create(assignment);
    if (!belongs && host !== undefined && !this.#isNamedLater(host)) this.#drop(group);
  }

  /** Undefined while the log is being mended: it is tried again a little later. */
  #create(assignment: PartitionAssignment): PartitionHost | undefined {
    const { group, initial: voters, membership } = assignment;
    const { clock, self, table } = this.#context;
    // One that votes by what was reported has its log. Any other may have been here before, and was dropped.
    const votesFrom = membership.voters.includes(self) ? asLogIndex(0) : membership.index;
    const elsewhere = (): BellwetherError => this.#context.elsewhere(group, assignment);
    const config = (): TopicConfig =>
      configInForce(this.#context.state().topics.get(assignment.topic)?.config ?? {});
    const host = new PartitionHost(assignment, clock, elsewhere, config);
    this.#hosts.set(group, host);
    try {
      const founder = this.#context.state().isFounded(group) ? voters[0] : undefined;
      const replica = this.#context.createGroup(group, { voters, votesFrom, founder }, host);
      host.attach(replica);
      const leader = table.leaderOf(group);
      if (leader !== undefined) replica.raft.leaderAnnounced(clock.monotonicMs(), leader.leader, leader.term);
      return host;
    } catch (error) {
      if (!(error instanceof DamagedSegmentError)) throw error;
      this.#hosts.delete(group);
      this.#waitFor(group, error);
      return undefined;
    }
  }

  #waitFor(group: GroupId, { message: damage }: DamagedSegmentError): void {
    const { clock, guarded } = this.#context;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#waitSaidMs + LIMITS.waitLogMs) {
      this.#waitSaidMs = nowMs;
      this.#context.log('a replica waits until what is damaged in it is mended', { group, damage }, 'warn');
    }
    clock.schedule(REPAIR_RETRY_MS, () => {
      guarded(() => this.#look(group));
    });
  }

  /**
   * True while the group's own log names this replica in a membership that the metadata has not heard of yet:
   * what it has may be counted on. The report of a later one ends that.
   */
  #isNamedLater({ assignment, group }: PartitionHost): boolean {
    const { index, membership } = group.raft.newestMembership;
    if (index <= assignment.membership.index) return false;
    return [...membership.voters, ...membership.learners].includes(this.#context.self);
  }

  #drop(group: GroupId): void {
    const host = this.#hosts.get(group);
    this.#hosts.delete(group);
    this.#context.dropGroup(group);
    host?.dropped();
  }
}
