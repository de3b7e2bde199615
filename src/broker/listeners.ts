/** Dispatches a broker's internal events to the registered components, in registration order. */

import type { ClusterChange } from '../cluster/cluster-types.js';
import type { RaftGroupId } from '../raft/types.js';
import type { ClusterEvents } from './metadata/cluster-host.js';
import type { RaftGroup } from './multiraft/raft-group.js';

/** A component that stores per-Raft-group state and listens for Raft group events. */
export interface RaftGroupListener {
  /** Called after the ready loop has processed the group. */
  groupAdvanced?(group: RaftGroup): void;
  /** Called before the group's replica is removed from this broker. */
  forget?(group: RaftGroupId): void;
}

/** A component with timers or background work. */
export interface Stoppable {
  stop(): void;
}

export class BrokerListeners implements ClusterEvents {
  readonly #raftGroups: RaftGroupListener[] = [];
  readonly #metadata: ClusterEvents[] = [];
  readonly #stoppables: Stoppable[] = [];

  onRaftGroups(...listeners: readonly RaftGroupListener[]): void {
    this.#raftGroups.push(...listeners);
  }

  onMetadata(...listeners: readonly ClusterEvents[]): void {
    this.#metadata.push(...listeners);
  }

  onStop(...components: readonly Stoppable[]): void {
    this.#stoppables.push(...components);
  }

  groupAdvanced(group: RaftGroup): void {
    for (const listener of this.#raftGroups) listener.groupAdvanced?.(group);
  }

  groupDropped(group: RaftGroupId): void {
    for (const listener of this.#raftGroups) listener.forget?.(group);
  }

  changed(changes: readonly ClusterChange[]): void {
    for (const listener of this.#metadata) listener.changed(changes);
  }

  restored(): void {
    for (const listener of this.#metadata) listener.restored();
  }

  stop(): void {
    for (const component of this.#stoppables) component.stop();
  }
}
