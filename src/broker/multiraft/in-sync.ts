/**
 * Tracks the in-sync replicas (ISR) of a Raft group on its leader. The ISR is reported, but commits never depend on
 * it.
 *
 * As in Kafka, a follower is in sync if it was caught up to the leader's log end within the last
 * `REPLICA_LAG_MS_MAX`. It need not be caught up at this instant, which under load it never is.
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import type { Raft } from '../../raft/raft.js';
import type { BrokerId, LogIndex } from '../../raft/types.js';
import type { RaftGroup } from './raft-group.js';
import type { LeaderTable } from '../base/leader-table.js';

/**
 * Maximum time since a follower was last caught up for it to remain in the ISR. Kafka: `replica.lag.time.max.ms`.
 */
export const REPLICA_LAG_MS_MAX = 2_000;

/** The subset of `Broker` that is needed to choose the target of a leadership transfer. */
interface EligibilityContext {
  readonly cluster: { readonly state: ClusterState };
  readonly table: LeaderTable;
  isAlive(broker: BrokerId): boolean;
}

/**
 * Returns whether `target` can take over a Raft group that this broker leads. The target must be a reachable voter
 * with broker status ACTIVE, be in the ISR, and be nearly caught up now.
 */
export function isEligibleLeader(
  context: EligibilityContext,
  { id, raft }: RaftGroup,
  target: BrokerId,
): boolean {
  const { cluster, table } = context;
  return (
    context.isAlive(target) &&
    cluster.state.brokers.get(target)?.status === 'ACTIVE' &&
    raft.voters.includes(target) &&
    raft.isCaughtUp(target) &&
    table.leaderOf(id)?.inSyncReplicas.includes(target) === true
  );
}

interface FollowerLag {
  /** An earlier last index of the leader's log. A follower that reaches it was caught up as of `grownAtMs`. */
  index: LogIndex;
  /** Time when the leader's log was first seen to extend beyond `index`. Undefined if it has not grown. */
  grownAtMs: number | undefined;
  /** Time when the follower was last known to be caught up. Undefined if it never was. */
  caughtUpAtMs: number | undefined;
}

export class InSyncReplicas {
  readonly #marks = new Map<BrokerId, FollowerLag>();

  /** Updates and returns the ISR in preference order, including the leader. Call only on the leader. */
  observe(raft: Raft, self: BrokerId, nowMs: number): readonly BrokerId[] {
    return raft.voters.filter((voter) => voter === self || this.#isInSync(raft, voter, nowMs));
  }

  #isInSync(raft: Raft, follower: BrokerId, nowMs: number): boolean {
    const match = raft.progress.get(follower)?.match;
    if (match === undefined || !raft.isAlive(follower)) {
      this.#marks.delete(follower);
      return false;
    }
    let mark = this.#marks.get(follower);
    if (mark === undefined) {
      mark = { index: raft.lastIndex, grownAtMs: undefined, caughtUpAtMs: undefined };
      this.#marks.set(follower, mark);
    }
    if (raft.lastIndex > mark.index) mark.grownAtMs ??= nowMs;
    if (match >= mark.index) {
      mark.caughtUpAtMs = match >= raft.lastIndex ? nowMs : mark.grownAtMs;
      mark.index = raft.lastIndex;
      mark.grownAtMs = undefined;
    }
    return mark.caughtUpAtMs !== undefined && nowMs - mark.caughtUpAtMs <= REPLICA_LAG_MS_MAX;
  }
}
