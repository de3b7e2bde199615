/**
 * Notifies long-running requests of changes to users, so that each request can recheck its caller's permissions.
 */

import type { ClusterChange } from '../../cluster/cluster-types.js';
import type { ClusterEvents } from '../../broker/metadata/cluster-host.js';

export class UserChanges implements ClusterEvents {
  readonly #listeners = new Set<() => void>();

  /** Calls `listener` after each change to a user. Returns a function that removes the listener. */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  changed(changes: readonly ClusterChange[]): void {
    if (changes.some(({ kind }) => kind === 'userChanged')) this.restored();
  }

  restored(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}
