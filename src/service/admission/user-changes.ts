/** Tells whatever goes on for long that users have changed: its caller may have lost the right to it. */

import type { ClusterChange } from '../../cluster/cluster-types.js';
import type { ClusterEvents } from '../../broker/metadata/cluster-host.js';

export class UserChanges implements ClusterEvents {
  readonly #looks = new Set<() => void>();

  /** Has `look` called after each change; the returned function ends that. */
  watch(look: () => void): () => void {
    this.#looks.add(look);
    return () => {
      this.#looks.delete(look);
    };
  }

  changed(changes: readonly ClusterChange[]): void {
    if (changes.some(({ kind }) => kind === 'userChanged')) this.restored();
  }

  restored(): void {
    for (const look of [...this.#looks]) look();
  }
}
