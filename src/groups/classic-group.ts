/**
 * The members of one consumer group, as its coordinator sees them: Kafka's classic protocol. The members join, one of them
 * assigns the partitions, all hear what they have, and send heartbeats. Whenever that changes they join anew, in a new
 * generation. Pure, but for the time and the generations that it is given.
 */

import { GroupMember } from './group-member.js';
import type { GroupPorts } from './group-ports.js';
import type {
  GroupDescription,
  GroupState,
  JoinResult,
  JoinRequest,
  GroupMetadata,
  MemberRef,
  Presence,
  GroupRejection,
  SyncResult,
  SyncRequest,
} from './membership.js';

/** Members of one group. */
const MEMBERS_MAX = 10_000;
/** As in Kafka, at most; fewer than its least 6 s are allowed. */
const SESSION_MS_MIN = 100;
const SESSION_MS_MAX = 1_800_000;
const REBALANCE_MS_MAX = 3_600_000;
/** A group that was empty waits for more members until none has come for the first time, at most for the second. */
const INITIAL_REBALANCE_DELAY_MS = 60;
const INITIAL_REBALANCE_DELAY_MS_MAX = 1_000;
/** How long the others wait for one that was told its name and has not joined with it. */
const PENDING_MEMBER_MS_MAX = 5_000;

export class ClassicGroup {
  readonly #ports: GroupPorts;
  readonly #members = new Map<string, GroupMember>();
  /** Names that were given to clients which have not joined with them yet; each with what cancels its end. */
  readonly #pendingMembers = new Map<string, () => void>();
  #state: GroupState = 'Empty';
  #generation = -1;
  #leader = '';
  #protocolType = '';
  #protocol = '';
  /** Ends the wait for members, to join or to sync. */
  #cancelDeadline: () => void = () => undefined;
  /** Until when a group that was empty waits for more members. */
  #initialDelayUntilMs: number | undefined;
  #isStoring = false;
  #isClosed = false;

  constructor(ports: GroupPorts) {
    this.#ports = ports;
  }

  /** Goes on with a group that another coordinator has kept, as if nothing had happened. */
  restore(generation: number, { protocolType, protocol, leader, members }: GroupMetadata): void {
    this.#generation = generation;
    this.#protocolType = protocolType;
    this.#protocol = protocol;
    this.#leader = leader;
    this.#state = 'Stable';
    for (const stored of members) {
      const member = GroupMember.restore(stored, this.#ports.clock.monotonicMs());
      this.#members.set(stored.id, member);
      this.#scheduleExpiry(member);
    }
  }

  get state(): GroupState {
    return this.#state;
  }

  get memberCount(): number {
    return this.#members.size;
  }

  get isEmpty(): boolean {
    return this.#members.size === 0 && this.#pendingMembers.size === 0;
  }

  join(request: JoinRequest): Promise<JoinResult | GroupRejection> | JoinResult | GroupRejection {
    const refusal = this.#validateJoin(request);
    if (refusal !== undefined) return refusal;
    const { memberId, instanceId } = request;
    const before = this.#ofInstance(instanceId);
    if (memberId === '') {
      if (before !== undefined) return this.#replace(before, request);
      const id = `${request.clientId || 'member'}-${this.#ports.clock.newUuid()}`;
      if (instanceId !== undefined || !request.takesId) return this.#addMember(id, request);
      this.#addPendingMember(id, request);
      return { refusal: 'memberIdRequired', memberId: id };
    }
    if (before !== undefined && before.id !== memberId) return { refusal: 'fencedInstance' };
    const member = this.#members.get(memberId);
    if (member !== undefined) return this.#rejoin(member, request);
    if (!this.#pendingMembers.has(memberId)) return { refusal: 'unknownMember' };
    this.#removePendingMember(memberId);
    return this.#addMember(memberId, request);
  }

  sync(request: SyncRequest): Promise<SyncResult | GroupRejection> | SyncResult | GroupRejection {
    const member = this.#memberOf(request);
    if (!(member instanceof GroupMember)) return member;
    const { protocolType = this.#protocolType, protocol = this.#protocol } = request;
    if (protocolType !== this.#protocolType || protocol !== this.#protocol) {
      return { refusal: 'inconsistentProtocol' };
    }
    if (this.#state === 'PreparingRebalance') return { refusal: 'rebalancing' };
    if (this.#state === 'Stable') return this.#synced(member);
    const synced = member.sync();
    if (member.id === this.#leader) this.#assign(request);
    return synced;
  }

  /** Undefined when all is well. */
  heartbeat(ref: MemberRef): GroupRejection | undefined {
    const member = this.#memberOf(ref);
    if (!(member instanceof GroupMember)) return member;
    return this.#state === 'PreparingRebalance' ? { refusal: 'rebalancing' } : undefined;
  }

  /** Undefined when the member may commit offsets; one without a name while the group has no members. */
  validateCommit(ref: MemberRef): GroupRejection | undefined {
    if (ref.generation < 0 && ref.memberId === '' && this.#members.size === 0) return undefined;
    const member = this.#memberOf(ref);
    if (!(member instanceof GroupMember)) return member;
    // Whoever commits now has not heard yet that it has other partitions.
    return this.#state === 'CompletingRebalance' ? { refusal: 'rebalancing' } : undefined;
  }

  /** The member's commit is on its way to the partitions. To be called back once it is certain what became of it. */
  trackCommit({ memberId }: MemberRef): () => void {
    const commit = {};
    const open = this.#members.get(memberId)?.openCommits;
    open?.add(commit);
    return () => {
      open?.delete(commit);
    };
  }

  leave({ memberId, instanceId }: Omit<MemberRef, 'generation'>): GroupRejection | undefined {
    if (this.#pendingMembers.has(memberId)) {
      this.#removePendingMember(memberId);
      this.#completeIfAllJoined();
      return undefined;
    }
    const member = this.#ofInstance(instanceId) ?? this.#members.get(memberId);
    if (member === undefined) return { refusal: 'unknownMember' };
    if (memberId !== '' && member.id !== memberId) return { refusal: 'fencedInstance' };
    this.#remove(member);
    return undefined;
  }

  /** A member is not there any more, unless it has joined anew in another way. */
  lost(memberId: string, presence: Presence): void {
    const member = this.#members.get(memberId);
    if (member === undefined) this.leave({ memberId });
    else if (member.request.presence === presence) this.#remove(member);
  }

  describe(): GroupDescription {
    const members = [...this.#members.values()].map((member) => {
      const { instanceId, clientId, clientAddress } = member.request;
      const metadata = member.metadataOf(this.#protocol);
      return {
        memberId: member.id,
        instanceId,
        clientId,
        clientAddress,
        metadata,
        assignment: member.assignment,
      };
    });
    return { state: this.#state, protocolType: this.#protocolType, protocol: this.#protocol, members };
  }

  /** Sends everybody away. */
  close(refusal: GroupRejection): void {
    this.#isClosed = true;
    this.#cancelDeadline();
    for (const cancel of this.#pendingMembers.values()) cancel();
    for (const member of this.#members.values()) member.evict(refusal);
    this.#pendingMembers.clear();
    this.#members.clear();
  }

  #validateJoin({
    memberId,
    protocolType,
    protocols,
    sessionTimeoutMs,
  }: JoinRequest): GroupRejection | undefined {
    if (sessionTimeoutMs < SESSION_MS_MIN || sessionTimeoutMs > SESSION_MS_MAX) {
      return { refusal: 'invalidSessionTimeout' };
    }
    const others = [...this.#members.values()].filter(({ id }) => id !== memberId);
    const isCommon = protocols.some(({ name }) => others.every((other) => other.supports(name)));
    const isOfType = others.length === 0 || protocolType === this.#protocolType;
    if (protocolType === '' || !isCommon || !isOfType) return { refusal: 'inconsistentProtocol' };
    const isNew = !this.#members.has(memberId);
    return isNew && others.length >= MEMBERS_MAX ? { refusal: 'full' } : undefined;
  }

  #ofInstance(instanceId: string | undefined): GroupMember | undefined {
    if (instanceId === undefined) return undefined;
    for (const member of this.#members.values()) {
      if (member.request.instanceId === instanceId) return member;
    }
    return undefined;
  }

  /** The member that is meant, which was heard now. */
  #memberOf({ memberId, generation, instanceId }: MemberRef): GroupMember | GroupRejection {
    const instance = this.#ofInstance(instanceId);
    if (instance !== undefined && instance.id !== memberId) return { refusal: 'fencedInstance' };
    const member = this.#members.get(memberId);
    if (member === undefined) return { refusal: 'unknownMember' };
    if (generation !== this.#generation) return { refusal: 'wrongGeneration' };
    member.lastHeartbeatMs = this.#ports.clock.monotonicMs();
    return member;
  }

  #addPendingMember(id: string, { sessionTimeoutMs }: JoinRequest): void {
    const endMs = Math.min(sessionTimeoutMs, PENDING_MEMBER_MS_MAX);
    const cancel = this.#ports.clock.schedule(endMs, () => {
      this.#pendingMembers.delete(id);
      this.#completeIfAllJoined();
    });
    this.#pendingMembers.set(id, cancel);
  }

  #removePendingMember(id: string): void {
    this.#pendingMembers.get(id)?.();
    this.#pendingMembers.delete(id);
  }

  #addMember(id: string, request: JoinRequest): Promise<JoinResult | GroupRejection> {
    const member = new GroupMember(id, request, this.#ports.clock.monotonicMs());
    this.#members.set(id, member);
    if (this.#members.size === 1) this.#protocolType = request.protocolType;
    this.#scheduleExpiry(member);
    const joined = member.join();
    this.#rebalance();
    return joined;
  }

  #rejoin(member: GroupMember, request: JoinRequest): Promise<JoinResult | GroupRejection> {
    const isUnchanged = member.hasSameProtocols(request.protocols);
    member.request = request;
    member.lastHeartbeatMs = this.#ports.clock.monotonicMs();
    // Its answer was lost. When all was settled, the leader joins again to have the partitions assigned anew.
    const isRepeated =
      this.#state === 'CompletingRebalance' || (this.#state === 'Stable' && member.id !== this.#leader);
    if (isUnchanged && isRepeated) return this.#confirmed(this.#joined(member));
    const joined = member.join();
    this.#rebalance();
    return joined;
  }

  /**
   * A static member has come back as another process: it has what the one before had, and nobody else notices. But for
   * commits of the one before that may be stored yet: only another generation keeps them from taking the place of its own.
   */
  #replace(before: GroupMember, request: JoinRequest): Promise<JoinResult | GroupRejection> {
    const id = `${request.instanceId ?? ''}-${this.#ports.clock.newUuid()}`;
    const member = new GroupMember(id, request, this.#ports.clock.monotonicMs());
    member.assignment = before.assignment;
    this.#members.delete(before.id);
    this.#members.set(id, member);
    before.evict({ refusal: 'fencedInstance' });
    this.#scheduleExpiry(member);
    const wasLeader = this.#leader === before.id;
    if (wasLeader) this.#leader = id;
    const isSettled = this.#state === 'Stable' && before.openCommits.size === 0;
    if (isSettled && before.hasSameProtocols(request.protocols)) {
      const joined = this.#joined(member);
      this.#storeMetadata();
      if (!wasLeader || request.mayKeepAssignment) {
        return this.#confirmed({ ...joined, keepsAssignment: wasLeader });
      }
      // An older client assigns whenever it is told that it leads.
      return this.#confirmed({ ...joined, leader: before.id, members: [] });
    }
    const joined = member.join();
    this.#rebalance();
    return joined;
  }

  /** A generation that was stored before may not be the last one any more: this coordinator may be deposed, and not know it. */
  async #confirmed(joined: JoinResult): Promise<JoinResult | GroupRejection> {
    const isConfirmed = await this.#ports.confirm().then(
      () => true,
      () => false,
    );
    return isConfirmed && !this.#isClosed ? joined : { refusal: 'notCoordinator' };
  }

  #scheduleExpiry(member: GroupMember): void {
    const { clock } = this.#ports;
    const { sessionTimeoutMs } = member.request;
    const silentMs = member.isWaiting ? 0 : clock.monotonicMs() - member.lastHeartbeatMs;
    member.expiry = clock.schedule(Math.max(1, sessionTimeoutMs - silentMs), () => {
      const isSilent = clock.monotonicMs() - member.lastHeartbeatMs >= sessionTimeoutMs;
      if (isSilent && !member.isWaiting) this.#remove(member);
      else this.#scheduleExpiry(member);
    });
  }

  #remove(member: GroupMember): void {
    this.#members.delete(member.id);
    member.evict({ refusal: 'unknownMember' });
    this.#rebalance();
  }

  /** All members join anew. */
  #rebalance(): void {
    if (this.#isClosed) return;
    const { clock } = this.#ports;
    const wasEmpty = this.#state === 'Empty';
    if (this.#state !== 'PreparingRebalance') {
      this.#state = 'PreparingRebalance';
      for (const member of this.#members.values()) this.#requestRejoin(member);
      const waits = [...this.#members.values()].map(({ request }) => request.rebalanceTimeoutMs);
      this.#setDeadline(Math.min(Math.max(...waits, 0), REBALANCE_MS_MAX), () => this.#complete());
    }
    if (wasEmpty) this.#initialDelayUntilMs = clock.monotonicMs() + INITIAL_REBALANCE_DELAY_MS_MAX;
    if (this.#initialDelayUntilMs !== undefined) {
      const leftMs = this.#initialDelayUntilMs - clock.monotonicMs();
      this.#setDeadline(Math.max(0, Math.min(INITIAL_REBALANCE_DELAY_MS, leftMs)), () => {
        this.#initialDelayUntilMs = undefined;
        this.#complete();
      });
    }
    this.#completeIfAllJoined();
  }

  #requestRejoin(member: GroupMember): void {
    member.completeSync({ refusal: 'rebalancing' });
    if (member.isJoining || member.request.presence === undefined) return;
    member.lastHeartbeatMs = this.#ports.clock.monotonicMs();
    member.request.presence.rejoinRequested();
  }

  #setDeadline(delayMs: number, passed: () => void): void {
    this.#cancelDeadline();
    this.#cancelDeadline = this.#ports.clock.schedule(delayMs, passed);
  }

  #completeIfAllJoined(): void {
    if (this.#state !== 'PreparingRebalance' || this.#initialDelayUntilMs !== undefined) return;
    const areAllThere = [...this.#members.values()].every(({ isJoining }) => isJoining);
    if (areAllThere && this.#pendingMembers.size === 0) this.#complete();
  }

  /** Begins the next generation with those that have joined. */
  #complete(): void {
    if (this.#isStoring || this.#isClosed) return;
    this.#cancelDeadline();
    for (const member of [...this.#members.values()]) {
      if (member.isJoining || member.isStatic) continue;
      this.#members.delete(member.id);
      member.evict({ refusal: 'unknownMember' });
    }
    if (this.#isAbandoned()) return;
    this.#isStoring = true;
    const members = [...this.#members.values()];
    const subscriptions = members.flatMap(({ request }) => request.protocols.map(({ metadata }) => metadata));
    this.#ports.nextGeneration(subscriptions).then(
      (generation) => {
        this.#isStoring = false;
        if (generation === undefined) this.#fail({ refusal: 'noGeneration' });
        else if (!this.#isClosed) this.#startGeneration(generation);
      },
      () => this.#fail({ refusal: 'notAvailable' }),
    );
  }

  #fail(refusal: GroupRejection): void {
    if (this.#isClosed) return;
    this.close(refusal);
    this.#ports.failed();
  }

  #startGeneration(generation: number): void {
    this.#generation = generation;
    for (const member of this.#members.values()) member.openCommits = new Set();
    if (this.#isAbandoned()) return;
    const present = [...this.#members.values()].filter(({ isJoining }) => isJoining);
    if (!present.some(({ id }) => id === this.#leader)) this.#leader = present[0]?.id ?? '';
    this.#protocol = this.#vote();
    this.#state = 'CompletingRebalance';
    const waits = present.map(({ request }) => request.rebalanceTimeoutMs);
    this.#setDeadline(Math.min(Math.max(...waits), REBALANCE_MS_MAX), () => this.#removeUnsynced());
    for (const member of present) {
      member.lastHeartbeatMs = this.#ports.clock.monotonicMs();
      member.completeJoin(this.#joined(member));
    }
  }

  /** True when nobody has joined. Static members may still come back. */
  #isAbandoned(): boolean {
    const members = [...this.#members.values()];
    if (members.some(({ isJoining }) => isJoining)) return false;
    if (members.length === 0) {
      if (this.#generation >= 0) this.#ports.storeMetadata(this.#generation, undefined);
      this.#state = 'Empty';
      this.#leader = '';
    } else {
      const waits = members.map(({ request }) => request.rebalanceTimeoutMs);
      this.#setDeadline(Math.max(...waits, INITIAL_REBALANCE_DELAY_MS), () => this.#complete());
    }
    return true;
  }

  /** Each member votes for the first of its protocols that all know. */
  #vote(): string {
    const members = [...this.#members.values()];
    const votes = new Map<string, number>();
    for (const { request } of members) {
      const choice = request.protocols.find(({ name }) => members.every((each) => each.supports(name)));
      if (choice !== undefined) votes.set(choice.name, (votes.get(choice.name) ?? 0) + 1);
    }
    return [...votes].sort(([, a], [, b]) => b - a)[0]?.[0] ?? '';
  }

  #joined(member: GroupMember): JoinResult {
    const isLeader = member.id === this.#leader;
    const all = isLeader ? [...this.#members.values()] : [];
    return {
      memberId: member.id,
      generation: this.#generation,
      protocolType: this.#protocolType,
      protocol: this.#protocol,
      leader: this.#leader,
      members: all.map((each) => ({
        memberId: each.id,
        instanceId: each.request.instanceId,
        metadata: each.metadataOf(this.#protocol),
      })),
      keepsAssignment: false,
    };
  }

  #assign({ assignments }: SyncRequest): void {
    const given = new Map(assignments.map(({ memberId, assignment }) => [memberId, assignment]));
    this.#cancelDeadline();
    this.#state = 'Stable';
    for (const member of this.#members.values()) {
      member.assignment = given.get(member.id) ?? new Uint8Array();
      if (member.isSyncing) member.lastHeartbeatMs = this.#ports.clock.monotonicMs();
      member.completeSync(this.#synced(member));
    }
    this.#storeMetadata();
  }

  /** Members that are there by a stream lose it with their coordinator, and join anew. */
  #storeMetadata(): void {
    const members = [...this.#members.values()].map(({ id, request, assignment }) => ({
      id,
      request,
      assignment,
    }));
    if (members.some(({ request }) => request.presence !== undefined)) return;
    this.#ports.storeMetadata(this.#generation, {
      protocolType: this.#protocolType,
      protocol: this.#protocol,
      leader: this.#leader,
      members,
    });
  }

  #synced({ assignment }: GroupMember): SyncResult {
    return { protocolType: this.#protocolType, protocol: this.#protocol, assignment };
  }

  /** A leader that assigns nothing, and whoever does not ask for its share, would hold up all others for ever. */
  #removeUnsynced(): void {
    const silent = [...this.#members.values()].filter(({ isSyncing }) => !isSyncing);
    for (const member of silent) {
      this.#members.delete(member.id);
      member.evict({ refusal: 'unknownMember' });
    }
    this.#rebalance();
  }
}
