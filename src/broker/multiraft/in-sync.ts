/**
 * Tracks the in-sync replicas (ISR) of a Raft group on the leader. The ISR does not determine when an entry is
 * committed.
 *
 * As in Kafka, a follower is in sync if it caught up to the leader's log end within the last `REPLICA_LAG_MS_MAX`.
 * The follower does not need to be caught up right now, because under load a follower is always slightly behind.
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import type { Raft } from '../../raft/raft.js';
import type { BrokerId, LogIndex } from '../../raft/types.js';
import type { RaftGroup } from './raft-group.js';
import type { LeaderTable } from '../base/leader-table.js';

/**
 * Maximum time that a follower may lag behind the leader before it is removed from the ISR. Kafka:
 * `replica.lag.time.max.ms`.
 */
export const REPLICA_LAG_MS_MAX = 2_000;

/** The subset of `Broker` that is needed to choose the target of a leadership transfer. */
interface EligibilityContext {
  readonly cluster: { readonly state: ClusterState };
  readonly table: LeaderTable;
  isAlive(broker: BrokerId): boolean;
}

/**
 * Returns whether `target` is eligible for a leadership transfer from this broker. The target must be a reachable,
 * in-sync voter with broker status ACTIVE. Its log must also be nearly caught up.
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
  /**
   * The leader's last log index at an earlier check. When the follower reaches this index, the follower counts as
   * caught up as of `grownAtMs`.
   */
  index: LogIndex;
  /**
   * Time when the leader's log was first observed to have grown beyond `index`. Undefined if the log has not grown.
   */
  grownAtMs: number | undefined;
  /** Time when the follower was last known to be caught up. Undefined if the follower has never caught up. */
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
