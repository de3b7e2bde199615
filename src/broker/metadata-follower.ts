/**
 * Applies cluster metadata changes to this broker: creates and deletes replicas, drives reassignments, and resets
 * the replication progress of replaced peers.
 */

import type { ClusterChange } from '../cluster/cluster-types.js';
import type { ClusterState } from '../cluster/cluster-state.js';
import type { BrokerId } from '../raft/types.js';
import type { BrokerDependencies } from './base/broker-options.js';
import type { ClusterEvents } from './metadata/cluster-host.js';
import type { LeaderTable } from './base/leader-table.js';
import { type CleanerContext, LogCleaner } from './maintenance/log-cleaner.js';
import type { ParkedMessages } from './multiraft/parked-messages.js';
import { Partitions, type PartitionsContext } from './partition/partitions.js';
import { Reassignment, type ReassignmentContext } from './partition/reassignment.js';
import { Retention } from './maintenance/retention.js';

export interface FollowerContext extends PartitionsContext, ReassignmentContext, CleanerContext {
  state(): ClusterState;
  readonly log: BrokerDependencies['log'];
  readonly table: LeaderTable;
  readonly parking: ParkedMessages;
  /** Interval between retention checks. See `BrokerOptions.retentionCheckMs`. */
  readonly retentionCheckMs: number | undefined;
}

export class MetadataFollower implements ClusterEvents {
  readonly partitions: Partitions;
  readonly reassignment: Reassignment;
  readonly #retention: Retention;
  readonly #cleaner: LogCleaner;
  readonly #context: FollowerContext;

  constructor(context: FollowerContext) {
    this.#context = context;
    this.partitions = new Partitions(context);
    this.reassignment = new Reassignment(context);
    this.#retention = new Retention(context, this.partitions, context.retentionCheckMs);
    this.#cleaner = new LogCleaner(context, this.partitions, context.retentionCheckMs);
  }

  /** Starts retention and the log cleaner. */
  start(): void {
    this.#retention.start();
    this.#cleaner.start();
  }

  stop(): void {
    this.#retention.stop();
    this.#cleaner.stop();
  }

  changed(changes: readonly ClusterChange[]): void {
    this.partitions.metadataChanged(changes);
    this.reassignment.metadataChanged(changes);
    for (const { kind, ...change } of changes) {
      if ('broker' in change) this.#resetPeerProgress([change.broker.id]);
      if (kind === 'topicCreated' || kind === 'topicDeleted') this.#forgetDeletedGroups();
    }
  }

  restored(): void {
    const state = this.#context.state();
    this.partitions.reconcileAll();
    this.reassignment.recheckAll();
    this.#resetPeerProgress(state.brokers.keys());
    this.#forgetDeletedGroups();
  }

  /**
   * Resets the replication progress of the given brokers. A broker whose disk was replaced may have lost
   * acknowledged entries (B12).
   */
  #resetPeerProgress(brokers: Iterable<BrokerId>): void {
    for (const id of brokers) for (const { raft } of this.#context.groups()) raft.peerReplaced(id);
  }

  /**
   * Removes deleted partitions from the leader table. Also discards buffered messages for Raft groups that this
   * broker will not host.
   */
  #forgetDeletedGroups(): void {
    const { table, parking } = this.#context;
    const state = this.#context.state();
    table.forgetAll((group) => state.isDeleted(group));
    parking.forget((group) => group < state.nextGroup && !this.partitions.isQueued(group));
  }
}
