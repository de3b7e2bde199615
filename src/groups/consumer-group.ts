/**
 * A group whose partitions the coordinator assigns (KIP-848). Each change of the members, the subscriptions or the
 * topics raises the group epoch and the target assignment is computed again. Each member then moves to its target on
 * its own, and receives a partition only after the previous owner has released it or has been removed.
 *
 * This class has the state that both kinds of member share. consumer-heartbeat.ts implements Kafka's protocol on it,
 * and stream-members.ts the SDK's.
 */

import { INT32_MAX } from '../base/limits.js';
import type { AssignmentState } from './assignment-state.js';
import { ASSIGNORS, type AssignorName, preferredAssignor } from './assignors.js';
import { ConsumerMember, isSameSet, type MemberSettings } from './consumer-member.js';
import { type AssignedPartition, encodeAssignment, encodeSubscription } from './consumer-protocol.js';
import { type GroupPorts, type LoadedGroup, MEMBERS_MAX } from './group-ports.js';
import type { GroupDescription, GroupRejection, GroupState } from './membership.js';
import type { MembershipChange } from './shard/shard-entries.js';
import type { GroupHeader, GroupView, PartitionId } from './shard/stored-group.js';
import { StreamMembers } from './stream-members.js';

/** Protocol type and name in the DescribeGroups response for a group of only SDK members. */
const STREAM_PROTOCOL = { protocolType: 'bellwether', protocol: 'even' };

export class ConsumerGroup implements LoadedGroup, AssignmentState {
  readonly type = 'consumer';
  readonly ports: GroupPorts;
  readonly streams: StreamMembers = new StreamMembers(this);
  readonly #members = new Map<string, ConsumerMember>();
  readonly #owners = new Map<PartitionId, ConsumerMember>();
  /** Members that were added, changed or removed since the last call of `store`. */
  readonly #changed = new Set<ConsumerMember>();
  #epoch = 0;
  #assignor: AssignorName = 'uniform';
  #isTargetStale = false;
  #wasStreamOnly = false;
  #lastWrite = Promise.resolve(true);
  /** The latest write that has completed. */
  #committedWrite = this.#lastWrite;
  #isClosed = false;

  constructor(ports: GroupPorts) {
    this.ports = ports;
  }

  /** Continues with the stored members. Each gets a full session timeout to contact this coordinator. */
  restore({ header, members }: GroupView): void {
    this.#epoch = header?.epoch ?? 0;
    this.#wasStreamOnly = header?.protocolType === STREAM_PROTOCOL.protocolType;
    for (const stored of members.values()) {
      if (stored.type !== 'consumer') continue;
      const member = ConsumerMember.restore(stored);
      this.#members.set(member.id, member);
      for (const partition of member.owned.keys()) this.#owners.set(partition, member);
      this.startSessionTimer(member);
      if (member.revoking.length > 0) this.startRebalanceTimer(member);
    }
    // An SDK member without an assignment has nothing to keep, and would delay the others if it did not return.
    for (const member of this.#members.values()) if (member.status === 'waiting') this.remove(member);
    this.topicsChanged();
    void this.store();
  }

  get epoch(): number {
    return this.#epoch;
  }

  get members(): ReadonlyMap<string, ConsumerMember> {
    return this.#members;
  }

  get memberCount(): number {
    return this.#members.size;
  }

  get isEmpty(): boolean {
    return this.#members.size === 0;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get state(): GroupState {
    if (this.isEmpty) return 'Empty';
    this.updateTarget();
    for (const member of this.#members.values()) if (!member.isAtTarget) return 'PreparingRebalance';
    return 'Stable';
  }

  get protocolType(): string {
    return this.#isStreamOnly ? STREAM_PROTOCOL.protocolType : 'consumer';
  }

  get assignor(): AssignorName {
    this.updateTarget();
    return this.#assignor;
  }

  /** Whether the group has used the highest possible generation. It must be deleted before members can join. */
  get isExhausted(): boolean {
    return Math.max(this.#epoch, this.ports.generationMax()) >= INT32_MAX;
  }

  ownerOf(partition: PartitionId): ConsumerMember | undefined {
    return this.#owners.get(partition);
  }

  subscribedTopics(only?: 'kafka'): ReadonlySet<string> {
    const topics = new Set<string>();
    for (const { settings, subscription } of this.#members.values()) {
      if (only === undefined || !settings.isStream) for (const topic of subscription) topics.add(topic);
    }
    return topics;
  }

  /** Returns why a new member cannot join, or undefined if it can. */
  checkRoom(): GroupRejection | undefined {
    if (this.#members.size >= MEMBERS_MAX) return { refusal: 'full' };
    return this.isExhausted ? { refusal: 'noGeneration' } : undefined;
  }

  add(id: string, settings: MemberSettings): ConsumerMember {
    const member = new ConsumerMember(id, settings);
    this.#members.set(id, member);
    this.#changed.add(member);
    this.#invalidateTarget();
    return member;
  }

  /** Gives a static member's partitions to the process that has restarted in its place, without a rebalance. */
  replace(before: ConsumerMember, id: string): ConsumerMember {
    const member = ConsumerMember.restore({ ...before.toStored(), id });
    member.target = before.target;
    before.cancelTimers();
    this.#members.delete(before.id);
    this.#members.set(id, member);
    for (const partition of member.owned.keys()) this.#owners.set(partition, member);
    this.#changed.add(before).add(member);
    return member;
  }

  update(member: ConsumerMember, settings: MemberSettings): void {
    const change = member.update(settings);
    if (change !== undefined) this.#changed.add(member);
    if (change === 'assignment') this.#invalidateTarget();
  }

  remove(member: ConsumerMember, rejection: GroupRejection = { refusal: 'unknownMember' }): void {
    this.#wasStreamOnly = this.#isStreamOnly;
    member.cancelTimers();
    this.release(member, [...member.owned.keys()]);
    this.#members.delete(member.id);
    this.#changed.add(member);
    this.#invalidateTarget();
    this.streams.end(member, rejection);
  }

  /** Marks a member whose status or epoch has changed for the next call of `store`. */
  touch(member: ConsumerMember): void {
    this.#changed.add(member);
  }

  /** Gives a partition without an owner to a member, in the member's current epoch. */
  grant(member: ConsumerMember, partition: PartitionId): void {
    member.owned.set(partition, { partition, epoch: member.epoch, isRevoking: false });
    this.#owners.set(partition, member);
    this.#changed.add(member);
  }

  release(member: ConsumerMember, partitions: readonly PartitionId[]): void {
    if (partitions.length === 0) return;
    for (const partition of partitions) {
      member.owned.delete(partition);
      this.#owners.delete(partition);
    }
    this.#changed.add(member);
    this.streams.reconcileSoon();
  }

  raiseEpoch(): void {
    this.#epoch = Math.min(Math.max(this.#epoch, this.ports.generationMax()) + 1, INT32_MAX);
  }

  /** Computes the target assignment again after topics were created, deleted or given more partitions. */
  topicsChanged(): void {
    if (this.#isTargetStale || this.isEmpty || !this.#computeTarget()) return;
    this.raiseEpoch();
    this.streams.reconcileSoon();
  }

  /** Brings the target assignment up to date. It is computed on demand, so that many changes share one run. */
  updateTarget(): void {
    if (!this.#isTargetStale) return;
    this.#isTargetStale = false;
    this.#computeTarget();
  }

  /** Stores the changed members. Resolves with whether all changes up to now are committed. */
  store(): Promise<boolean> {
    if (this.#changed.size === 0 || this.#isClosed) return this.#lastWrite;
    const changed = [...this.#changed];
    this.#changed.clear();
    const isPresent = (member: ConsumerMember): boolean => this.#members.get(member.id) === member;
    const write = this.ports.store({
      header: this.#header,
      replacesAll: false,
      removed: changed.filter((member) => !isPresent(member)).map(({ id }) => id),
      members: changed.filter(isPresent).map((member) => member.toStored()),
    });
    this.#lastWrite = write;
    void write.then(() => (this.#committedWrite = write));
    return write;
  }

  /** Removes the member unless the timer is restarted or cancelled within the session timeout. */
  startSessionTimer(member: ConsumerMember): void {
    member.cancelSessionTimer();
    member.cancelSessionTimer = this.#removeAfter(member, member.settings.sessionTimeoutMs);
  }

  /** Removes the member unless it releases its partitions within the rebalance timeout. */
  startRebalanceTimer(member: ConsumerMember): void {
    member.cancelRebalanceTimer();
    member.cancelRebalanceTimer = this.#removeAfter(member, member.settings.rebalanceTimeoutMs);
  }

  /** Returns the names of the partitions that still exist, sorted by topic and partition. */
  namesOf(partitions: Iterable<PartitionId>): AssignedPartition[] {
    return [...partitions]
      .flatMap((partition) => this.ports.nameOf(partition) ?? [])
      .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
  }

  describe(): GroupDescription {
    const members = [...this.#members.values()].map(({ id, settings, subscription, assigned }) => {
      const { instanceId, clientId, clientAddress } = settings;
      const partitions = this.namesOf(assigned);
      const encoded = {
        metadata: encodeSubscription([...subscription]),
        assignment: encodeAssignment(partitions),
      };
      return { memberId: id, instanceId, clientId, clientAddress, partitions, ...encoded };
    });
    const { state } = this;
    const { protocolType, protocol } = this.#header;
    return { state, protocolType, protocol, members };
  }

  snapshot(): MembershipChange {
    const members = [...this.#members.values()].map((member) => member.toStored());
    return { header: this.#header, replacesAll: true, removed: [], members };
  }

  close(rejection: GroupRejection): void {
    this.#isClosed = true;
    for (const member of this.#members.values()) {
      member.cancelTimers();
      this.streams.end(member, rejection);
    }
  }

  get #isStreamOnly(): boolean {
    for (const { settings } of this.#members.values()) if (!settings.isStream) return false;
    return !this.isEmpty || this.#wasStreamOnly;
  }

  get #header(): GroupHeader {
    const protocol = this.#isStreamOnly
      ? STREAM_PROTOCOL
      : { protocolType: 'consumer', protocol: this.#assignor };
    return { type: 'consumer', epoch: this.#epoch, ...protocol, leader: '', isStable: true };
  }

  /**
   * The member's response waits until the current changes are committed, so the delay starts only then. Otherwise a
   * slow disk would use up the member's time limit.
   */
  #removeAfter(member: ConsumerMember, delayMs: number): () => void {
    const start = (): (() => void) =>
      this.ports.clock.schedule(delayMs, () => {
        this.remove(member);
        void this.store();
      });
    let cancel = start();
    let isCancelled = false;
    // The caller stores its changes later in the same task.
    void Promise.resolve().then(() => {
      if (this.#committedWrite === this.#lastWrite) return;
      cancel();
      void this.#lastWrite.then(() => {
        if (!isCancelled) cancel = start();
      });
    });
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  #invalidateTarget(): void {
    this.raiseEpoch();
    this.#isTargetStale = true;
    this.streams.reconcileSoon();
  }

  /** Returns whether the target of any member has changed. */
  #computeTarget(): boolean {
    const members = [...this.#members.values()];
    const names = [...this.subscribedTopics()].sort();
    const topics = new Map(names.map((topic) => [topic, this.ports.partitionsOf(topic)]));
    this.#assignor = preferredAssignor(members.map(({ settings }) => settings.assignor));
    const subscribers = members.map(({ id, settings: { instanceId }, subscription, target }) => {
      return { id, instanceId, topics: subscription, previous: target };
    });
    const targets = ASSIGNORS[this.#assignor](subscribers, topics);
    let hasChanged = false;
    for (const [i, member] of members.entries()) {
      const target = targets[i] ?? member.target;
      hasChanged ||= !isSameSet(target, member.target);
      member.target = target;
    }
    return hasChanged;
  }
}
