/**
 * Delivers broker-wide events (link up, link down and disk stall) to all Raft groups. A broker can have thousands
 * of groups, so delivery is throttled and active groups have priority. Each group receives all events in order. A
 * group's pending events are delivered before its next message or request.
 */

import type { TaskScheduler } from '../base/task-scheduler.js';
import type { BrokerId, RaftGroupId } from '../raft/types.js';
import type { Announcer } from './leadership/announcer.js';
import type { Balancer } from './leadership/balancer.js';
import type { BrokerDependencies } from './base/broker-options.js';
import type { Clock } from './base/clock.js';
import { CLUSTER_GROUP } from './metadata/cluster-host.js';
import type { RaftGroup } from './multiraft/raft-group.js';
import type { LeaderTable } from './base/leader-table.js';
import type { Leadership } from './leadership/leadership.js';
import { LIMITS } from './base/limits.js';
import type { Liveness, SuspicionCause } from './peers/liveness.js';
import type { Outbox } from './multiraft/outbox.js';
import {
  type ThrottleConfig,
  ThrottledGroups,
  type ThrottledGroupsContext,
} from './multiraft/throttled-groups.js';
import type { Scheduler } from './multiraft/scheduler.js';
import type { Workload } from './base/workload.js';

/**
 * Throttle for notifying idle Raft groups of a peer failure, at about 1,000 groups per second. Applies only while
 * other groups are active.
 */
const IDLE_GROUPS_THROTTLE: ThrottleConfig = {
  burstMax: 0,
  unsettledMax: 40,
  intervalMs: 40,
  isBackground: true,
};
/**
 * A Raft group counts as active for this long after its last write. A group is also active while a client is
 * waiting for the group to elect a leader.
 */
const ACTIVE_GROUP_WINDOW_MS = 60_000;

export interface GroupEventsContext {
  readonly clock: Clock;
  readonly tasks: TaskScheduler;
  readonly table: LeaderTable;
  readonly liveness: Liveness;
  readonly leadership: Leadership;
  readonly balancer: Balancer;
  readonly announcer: Announcer;
  readonly outbox: Outbox;
  readonly scheduler: Scheduler;
  readonly workload: Workload;
  readonly log: BrokerDependencies['log'];
  /** Runs a function and treats any exception as fatal to the broker. */
  guarded(act: () => void): void;
}

type Act = (group: RaftGroup, nowMs: number) => void;

/**
 * A node in the linked list of events. The node is garbage-collected after all Raft groups have received the event.
 */
interface GroupEvent {
  readonly act: Act;
  next: GroupEvent | undefined;
}

export class RaftGroupEvents {
  readonly #context: GroupEventsContext;
  /** The oldest undelivered event of each Raft group. */
  readonly #pending = new Map<RaftGroupId, GroupEvent>();
  #newest: GroupEvent | undefined;
  readonly #urgent: ThrottledGroups;
  readonly #idle: ThrottledGroups;

  constructor(context: GroupEventsContext) {
    this.#context = context;
    const { clock, tasks, workload } = context;
    const defaults: ThrottledGroupsContext = {
      clock,
      tasks,
      workload,
      processGroup: (id: RaftGroupId) => this.#deliverAndTick(id),
      isSettled: () => true,
    };
    this.#urgent = new ThrottledGroups(defaults);
    this.#idle = new ThrottledGroups({ ...defaults, throttle: IDLE_GROUPS_THROTTLE });
  }

  linkUp(peer: BrokerId): void {
    const { balancer, leadership, outbox, announcer, log } = this.#context;
    log('peer is up', { peer });
    balancer.linkUp(peer);
    leadership.timeline.linkUp(peer);
    outbox.announce(peer, announcer.announcements);
    this.#eachGroup(({ raft }, nowMs) => raft.peerUp(nowMs, peer));
  }

  /**
   * Handles a stream that reconnected while the link stayed up. Messages sent on the old stream may have been lost.
   */
  linkReconnected(peer: BrokerId): void {
    this.#context.leadership.timeline.linkReconnected(peer);
    const { outbox, announcer, log } = this.#context;
    log('reconnected to a peer', { peer });
    outbox.announce(peer, announcer.announcements);
    this.#eachGroup(({ raft }, nowMs) => raft.peerReconnected(nowMs, peer));
  }

  linkDown(peer: BrokerId, cause: SuspicionCause): void {
    const { liveness, log } = this.#context;
    const { timeline } = this.#context.leadership;
    log('peer is down', { peer, cause });
    const suspected = timeline.linkDown(peer, cause, liveness.lastConfirmedMs(peer));
    this.#eachGroup((group, nowMs) => {
      suspected(group);
      group.raft.peerDown(nowMs, peer);
    }, 'slowly');
  }

  /** Steps down as leader of all Raft groups, so that brokers with a working disk can take over. */
  diskStalled(pendingMs: number): void {
    this.#context.log('the disk has stalled', { pendingMs });
    this.#eachGroup(({ raft }, nowMs) => raft.stepDown(nowMs, 'DISK_STALLED'));
  }

  /** Delivers a Raft group's pending events immediately. */
  deliverPending(id: RaftGroupId): void {
    const oldest = this.#pending.get(id);
    if (oldest === undefined) return;
    this.#pending.delete(id);
    const { scheduler, clock } = this.#context;
    const group = scheduler.groups.get(id);
    if (group === undefined) return;
    const { raft } = group;
    const followed = raft.role === 'follower';
    this.#context.guarded(() => {
      for (let event: GroupEvent | undefined = oldest; event !== undefined; event = event.next) {
        event.act(group, clock.monotonicMs());
      }
    });
    // Do not wake a follower whose leader is still alive. Such a follower has no work to do, and most Raft groups
    // are in this state.
    if (!followed || raft.deadlineMs !== Infinity) group.wake();
  }

  /** Discards the pending events of a deleted Raft group. A recreated group starts with the current link states. */
  forget(id: RaftGroupId): void {
    this.#pending.delete(id);
  }

  /**
   * Queues an event for all Raft groups.
   *
   * @param idleRate Delivery rate for idle groups while other groups are serving clients. Use 'slowly' if elections
   * in the idle groups would delay those clients.
   */
  #eachGroup(act: Act, idleRate: 'quickly' | 'slowly' = 'quickly'): void {
    const { scheduler, table, clock } = this.#context;
    const event: GroupEvent = { act, next: undefined };
    if (this.#newest !== undefined) this.#newest.next = event;
    this.#newest = event;
    const sinceMs = clock.monotonicMs() - ACTIVE_GROUP_WINDOW_MS;
    const inUse: RaftGroupId[] = [];
    const idle: RaftGroupId[] = [];
    for (const { id, writtenMs } of scheduler.groups.values()) {
      if (!this.#pending.has(id)) this.#pending.set(id, event);
      const isInUse = id === CLUSTER_GROUP || writtenMs >= sinceMs || table.isWatched(id);
      (isInUse ? inUse : idle).push(id);
    }
    const hasClients = inUse.some((id) => id !== CLUSTER_GROUP);
    const isSlow = idleRate === 'slowly' && hasClients && idle.length > LIMITS.groupsThrottle.burstMax;
    this.#urgent.add(isSlow ? inUse : inUse.concat(idle));
    if (isSlow) this.#idle.add(idle);
    scheduler.wakeOutbox();
    table.livenessChanged();
  }

  #deliverAndTick(id: RaftGroupId): void {
    if (!this.#pending.has(id)) return;
    this.deliverPending(id);
    const raft = this.#context.scheduler.groups.get(id)?.raft;
    const nowMs = this.#context.clock.monotonicMs();
    // If the election timer has already expired, start the election now instead of waiting for the scheduler.
    if (raft !== undefined && raft.deadlineMs <= nowMs) this.#context.guarded(() => raft.tick(nowMs));
  }
}
