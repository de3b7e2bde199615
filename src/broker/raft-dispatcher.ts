/**
 * Delivers input from peers to the Raft groups, and takes a replica offline if this broker cannot process its
 * input.
 */

import { ForgottenError } from '../raft/forgotten.js';
import type { Message } from '../raft/messages.js';
import type { BrokerId, GroupId } from '../raft/types.js';
import type { BrokerParts } from './base/broker-options.js';
import type { Clock } from './base/clock.js';
import { UnknownFormError, unknownFormIn } from './base/known-forms.js';
import type { LeaderTable } from './base/leader-table.js';
import type { LeaderAnnouncement } from './base/peer-port.js';
import { diverged, type Leaving, outgrown } from './health/leaving.js';
import type { Readiness } from './health/readiness.js';
import type { Balancer } from './leadership/balancer.js';
import type { Leadership } from './leadership/leadership.js';
import { CLUSTER_SUBJECT, type ClusterHost } from './metadata/cluster-host.js';
import type { FeatureLevels } from './metadata/feature-levels.js';
import type { RaftGroup } from './multiraft/raft-group.js';
import type { Scheduler } from './multiraft/scheduler.js';
import type { PartitionHost } from './partition/partition-host.js';

interface DispatchingBroker {
  readonly id: BrokerId;
  readonly clock: Clock;
  readonly log: BrokerParts['log'];
  readonly cluster: ClusterHost;
  readonly table: LeaderTable;
  readonly features: FeatureLevels;
  readonly balancer: Balancer;
  readonly leadership: Leadership;
  readonly readiness: Readiness;
  group(id: GroupId): RaftGroup | undefined;
  replica(id: GroupId): PartitionHost | undefined;
}

export class RaftDispatcher {
  readonly #broker: DispatchingBroker;
  readonly #scheduler: Scheduler;
  readonly #guarded: (act: () => void) => void;

  /** @param guarded Runs a function and fails the broker if it throws. */
  constructor(broker: DispatchingBroker, scheduler: Scheduler, guarded: (act: () => void) => void) {
    this.#broker = broker;
    this.#scheduler = scheduler;
    this.#guarded = guarded;
  }

  step(group: GroupId, message: Message): void {
    const unknown = unknownFormIn(message);
    if (unknown === undefined) this.withRaft(group, (raft, nowMs) => raft.step(nowMs, message));
    else this.#leave(group, outgrown(unknown, this.#broker.features.version));
  }

  leaderAnnounced(from: BrokerId, announcement: LeaderAnnouncement): void {
    const { cluster, table, balancer, leadership, clock } = this.#broker;
    if (cluster.state.isDeleted(announcement.group)) return;
    table.learn(announcement);
    const { group, leader, term } = announcement;
    if (leader === undefined) balancer.resigned(from, group);
    const host = this.#broker.group(group);
    if (host === undefined) return;
    if (leader !== undefined) {
      this.#guarded(() => host.raft.leaderAnnounced(clock.monotonicMs(), leader, term));
      return;
    }
    leadership.resigned(host, from, announcement);
    this.withRaft(group, (raft, nowMs) => raft.leaderResigned(nowMs, from, term));
  }

  /** Calls the group's Raft core, if this broker has the group, and schedules the group for the ready loop. */
  withRaft(group: GroupId, act: (raft: RaftGroup['raft'], nowMs: number) => void): void {
    const broker = this.#broker;
    const host = broker.group(group);
    if (host === undefined) return;
    this.#guarded(() => {
      try {
        act(host.raft, broker.clock.monotonicMs());
        host.wake();
      } catch (error) {
        if (error instanceof UnknownFormError)
          this.#leave(group, outgrown(error.form, broker.features.version));
        else if (error instanceof ForgottenError) this.#leave(group, diverged(error, broker.id));
        else throw error;
      }
    });
  }

  #leave(id: GroupId, { reason, found, next }: Leaving): void {
    const broker = this.#broker;
    const host = broker.group(id);
    if (host === undefined) return;
    const { topic, partition } = broker.cluster.state.assignment(id) ?? CLUSTER_SUBJECT;
    this.#scheduler.leave(host);
    (broker.replica(id) ?? host).dropped();
    const text = `in ${topic}/${String(partition)}, ${found}`;
    broker.readiness.leftGroup(reason, text);
    broker.log(`${text}; the replica on this broker is offline ${next}`, {}, 'warn');
  }
}
