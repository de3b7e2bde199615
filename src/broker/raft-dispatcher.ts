/**
 * Delivers messages from peers to the Raft groups. Takes a replica offline if the replica cannot safely process a
 * message.
 */

import { SafetyViolationError } from '../raft/safety-checks.js';
import type { Message } from '../raft/messages.js';
import type { BrokerId, RaftGroupId } from '../raft/types.js';
import type { BrokerDependencies } from './base/broker-options.js';
import type { Clock } from './base/clock.js';
import { UnsupportedFormatError, unsupportedFormatIn } from './base/format-checks.js';
import type { LeaderTable } from './base/leader-table.js';
import type { LeaderAnnouncement } from './base/peer-port.js';
import { divergedCause, type OfflineCause, unsupportedFormatCause } from './health/offline-cause.js';
import type { Readiness } from './health/readiness.js';
import type { Balancer } from './leadership/balancer.js';
import type { Leadership } from './leadership/leadership.js';
import { CLUSTER_SUBJECT, type ClusterHost } from './metadata/cluster-host.js';
import type { FeatureLevels } from './metadata/feature-levels.js';
import type { RaftGroup } from './multiraft/raft-group.js';
import type { Scheduler } from './multiraft/scheduler.js';
import type { PartitionHost } from './partition/partition-host.js';
import type { ReplicationFlow } from './multiraft/replication-flow.js';

interface DispatchingBroker {
  readonly id: BrokerId;
  readonly clock: Clock;
  readonly log: BrokerDependencies['log'];
  readonly cluster: ClusterHost;
  readonly table: LeaderTable;
  readonly features: FeatureLevels;
  readonly balancer: Balancer;
  readonly leadership: Leadership;
  readonly readiness: Readiness;
  readonly replication: ReplicationFlow;
  raftGroup(id: RaftGroupId): RaftGroup | undefined;
  replica(id: RaftGroupId): PartitionHost | undefined;
}

export class RaftDispatcher {
  readonly #broker: DispatchingBroker;
  readonly #scheduler: Scheduler;
  readonly #guarded: (act: () => void) => void;

  /** @param guarded Runs a function and treats any exception as fatal to the broker. */
  constructor(broker: DispatchingBroker, scheduler: Scheduler, guarded: (act: () => void) => void) {
    this.#broker = broker;
    this.#scheduler = scheduler;
    this.#guarded = guarded;
  }

  step(raftGroup: RaftGroupId, message: Message): void {
    const unknown = unsupportedFormatIn(message);
    if (unknown === undefined) this.withRaft(raftGroup, (raft, nowMs) => raft.step(nowMs, message));
    else this.#takeOffline(raftGroup, unsupportedFormatCause(unknown, this.#broker.features.version));
  }

  leaderAnnounced(from: BrokerId, announcement: LeaderAnnouncement): void {
    const { cluster, table, balancer, leadership, clock } = this.#broker;
    if (cluster.state.isDeleted(announcement.group)) return;
    table.learn(announcement);
    const { group: raftGroup, leader, term } = announcement;
    if (leader === undefined) balancer.resigned(from, raftGroup);
    const host = this.#broker.raftGroup(raftGroup);
    if (host === undefined) return;
    if (leader !== undefined) {
      this.#guarded(() => host.raft.leaderAnnounced(clock.monotonicMs(), leader, term));
      return;
    }
    leadership.resigned(host, from, announcement);
    this.withRaft(raftGroup, (raft, nowMs) => raft.leaderResigned(nowMs, from, term));
  }

  /**
   * Calls `act` with the group's Raft core and schedules the group for the ready loop. Does nothing if this broker
   * does not host the group.
   */
  withRaft(raftGroup: RaftGroupId, act: (raft: RaftGroup['raft'], nowMs: number) => void): void {
    const broker = this.#broker;
    const host = broker.raftGroup(raftGroup);
    if (host === undefined) return;
    this.#guarded(() => {
      try {
        act(host.raft, broker.clock.monotonicMs());
        host.wake();
      } catch (error) {
        if (error instanceof UnsupportedFormatError)
          this.#takeOffline(raftGroup, unsupportedFormatCause(error.format, broker.features.version));
        else if (error instanceof SafetyViolationError)
          this.#takeOffline(raftGroup, divergedCause(error, broker.id));
        else throw error;
      }
    });
  }

  #takeOffline(id: RaftGroupId, { reason, found, next }: OfflineCause): void {
    const broker = this.#broker;
    const host = broker.raftGroup(id);
    if (host === undefined) return;
    const { topic, partition } = broker.cluster.state.assignment(id) ?? CLUSTER_SUBJECT;
    this.#scheduler.detach(host);
    broker.replication.forget(id);
    (broker.replica(id) ?? host).dropped();
    const text = `in ${topic}/${String(partition)}, ${found}`;
    broker.readiness.replicaWentOffline(reason, text);
    broker.log(`${text}; the replica on this broker is offline ${next}`, {}, 'warn');
  }
}
