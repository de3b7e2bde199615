/**
 * Delays produce requests during a leader change. Without the delay, the client would receive NO_LEADER and wait
 * for a retry backoff that is longer than the leader change. A delayed request is redirected as soon as the new
 * leader is known, or accepted if this broker becomes the leader.
 */

import type { BrokerId, RaftGroupId } from '../../raft/types.js';
import type { RaftGroup } from '../../broker/multiraft/raft-group.js';
import type { LeaderTable } from '../../broker/base/leader-table.js';

/** Maximum time that a produce request waits for a leader change to complete. */
const DELAY_MS_MAX = 300;

export interface HeldWritesContext {
  readonly self: BrokerId;
  readonly table: LeaderTable;
  groupOf(id: RaftGroupId): RaftGroup | undefined;
}

export class HeldWrites {
  readonly #context: HeldWritesContext;

  constructor(context: HeldWritesContext) {
    this.#context = context;
  }

  /**
   * Delays a write if the partition's leader is changing. The returned promise resolves when a leader accepts
   * writes, or after at most `DELAY_MS_MAX`. Returns undefined if no delay is needed. A delayed write keeps its
   * reservation in the `produce` memory budget.
   */
  hold(id: RaftGroupId, timeoutMs: number): Promise<unknown> | undefined {
    const { self, table } = this.#context;
    const group = this.#context.groupOf(id);
    if (group === undefined || !this.#isLeaderChanging(group)) return undefined;
    return table.waitFor(
      id,
      Math.min(timeoutMs, DELAY_MS_MAX),
      ({ leader }) => leader !== self || acceptsWrites(group),
    );
  }

  /**
   * Returns whether a leadership transfer or an election is in progress. Elections without a reachable quorum are
   * ignored. Such an election may never finish, so the client should try another broker.
   */
  #isLeaderChanging(group: RaftGroup): boolean {
    const { self, table } = this.#context;
    const { raft, id } = group;
    if (raft.role === 'leader') return raft.isTransferBlockingWrites;
    const known = table.leaderOf(id);
    if (known !== undefined && known.leader !== self) return false;
    const reachable = raft.voters.filter((voter) => voter === self || raft.isAlive(voter));
    return reachable.length * 2 > raft.voters.length;
  }
}

function acceptsWrites({ raft }: RaftGroup): boolean {
  return raft.role === 'leader' && !raft.isTransferBlockingWrites;
}
