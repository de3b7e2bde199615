/**
 * What concerns all groups of a broker at once: a link to a peer that comes up or breaks, and a disk that does not
 * answer. There may be thousands of groups, so they are told a few at a time, those in use first. Each hears of every
 * event, in order, and before it takes a message or a request.
 */

import type { BrokerId, GroupId } from '../raft/types.js';
import type { Announcer } from './leadership/announcer.js';
import type { Balancer } from './leadership/balancer.js';
import type { BrokerParts } from './base/broker-options.js';
import type { Clock } from './base/clock.js';
import { CLUSTER_GROUP } from './metadata/cluster-host.js';
import type { RaftGroup } from './multiraft/raft-group.js';
import type { LeaderTable } from './base/leader-table.js';
import type { Leadership } from './leadership/leadership.js';
import { LIMITS } from './base/limits.js';
import type { Liveness, SuspicionCause } from './peers/liveness.js';
import type { Outbox } from './multiraft/outbox.js';
import { PacedGroups } from './multiraft/paced-groups.js';
import type { Scheduler } from './multiraft/scheduler.js';
import type { Workload } from './base/workload.js';

/** The same for idle ones that hear of a lost broker while others are in use: about a thousand a second. */
const IDLE_GROUPS_PACE = { atOnceMax: 0, unsettledMax: 40, lookMs: 40, takeMs: 50, isGentle: true };
/** A group is in use for this long after it was written to, and while a client waits for it. */
const IN_USE_MS = 60_000;

export interface GroupEventsContext {
  readonly clock: Clock;
  readonly table: LeaderTable;
  readonly liveness: Liveness;
  readonly leadership: Leadership;
  readonly balancer: Balancer;
  readonly announcer: Announcer;
  readonly outbox: Outbox;
  readonly scheduler: Scheduler;
  readonly workload: Workload;
  readonly log: BrokerParts['log'];
  /** Runs it; a broken invariant ends the broker. */
  guarded(act: () => void): void;
}

type Act = (group: RaftGroup, nowMs: number) => void;

/** An event is garbage once all groups have heard of it. */
interface GroupEvent {
  readonly act: Act;
  next: GroupEvent | undefined;
}

export class RaftGroupEvents {
  readonly #context: GroupEventsContext;
  /** The oldest event that each group has not heard of. */
  readonly #untold = new Map<GroupId, GroupEvent>();
  #newest: GroupEvent | undefined;
  readonly #urgent: PacedGroups;
  readonly #idle: PacedGroups;

  constructor(context: GroupEventsContext) {
    this.#context = context;
    const { clock, workload } = context;
    const paced = { clock, workload, look: (id: GroupId) => this.#tellInTurn(id), isSettled: () => true };
    this.#urgent = new PacedGroups(paced);
    this.#idle = new PacedGroups({ ...paced, pace: IDLE_GROUPS_PACE });
  }

  linkUp(peer: BrokerId): void {
    const { balancer, leadership, outbox, announcer, log } = this.#context;
    log('peer is up', { peer });
    balancer.linkUp(peer);
    leadership.timeline.linkUp(peer);
    outbox.announce(peer, announcer.announcements);
    this.#eachGroup(({ raft }, nowMs) => raft.peerUp(nowMs, peer));
  }

  /** The link was never down, yet what was sent on it may be lost. */
  linkRenewed(peer: BrokerId): void {
    const { outbox, announcer, log } = this.#context;
    log('the connection to a peer was renewed', { peer });
    outbox.announce(peer, announcer.announcements);
    this.#eachGroup(({ raft }, nowMs) => raft.peerRenewed(nowMs, peer));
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

  /** Others must lead what this broker cannot write. */
  diskStalled(pendingMs: number): void {
    this.#context.log('the disk does not answer', { pendingMs });
    this.#eachGroup(({ raft }, nowMs) => raft.stepDown(nowMs, 'DISK_STALLED'));
  }

  /** Tells a group now what it has not heard yet: somebody needs it. */
  tell(id: GroupId): void {
    const oldest = this.#untold.get(id);
    if (oldest === undefined) return;
    this.#untold.delete(id);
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
    // A follower that goes on trusting its leader has nothing to do: of thousands most are that.
    if (!followed || raft.deadlineMs !== Infinity) group.wake();
  }

  /** The group is dropped. One that is made in its place knows the links as they are. */
  forget(id: GroupId): void {
    this.#untold.delete(id);
  }

  /** @param idlePace How idle groups are told while clients use others, which their elections would hold up. */
  #eachGroup(act: Act, idlePace: 'quickly' | 'slowly' = 'quickly'): void {
    const { scheduler, table, clock } = this.#context;
    const event: GroupEvent = { act, next: undefined };
    if (this.#newest !== undefined) this.#newest.next = event;
    this.#newest = event;
    const sinceMs = clock.monotonicMs() - IN_USE_MS;
    const inUse: GroupId[] = [];
    const idle: GroupId[] = [];
    for (const { id, writtenMs } of scheduler.groups.values()) {
      if (!this.#untold.has(id)) this.#untold.set(id, event);
      const isInUse = id === CLUSTER_GROUP || writtenMs >= sinceMs || table.isWatched(id);
      (isInUse ? inUse : idle).push(id);
    }
    const hasClients = inUse.some((id) => id !== CLUSTER_GROUP);
    const isSlow = idlePace === 'slowly' && hasClients && idle.length > LIMITS.groupsPace.atOnceMax;
    this.#urgent.add(isSlow ? inUse : inUse.concat(idle));
    if (isSlow) this.#idle.add(idle);
    scheduler.wakeOutbox();
    table.livenessChanged();
  }

  #tellInTurn(id: GroupId): void {
    if (!this.#untold.has(id)) return;
    this.tell(id);
    const raft = this.#context.scheduler.groups.get(id)?.raft;
    const nowMs = this.#context.clock.monotonicMs();
    // An election that is due at once must not wait for the loop to come round to the timers.
    if (raft !== undefined && raft.deadlineMs <= nowMs) this.#context.guarded(() => raft.tick(nowMs));
  }
}
