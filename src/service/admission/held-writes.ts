/**
 * Holds a write while the leadership is on its way from one broker to another. All that could be answered at
 * once is that nobody leads, and the client would come back after a pause that is longer than the move. Held,
 * it is told where to go as soon as that is known, or is taken after all.
 */

import type { BrokerId, GroupId } from '../../raft/types.js';
import type { RaftGroup } from '../../broker/multiraft/raft-group.js';
import type { LeaderTable } from '../../broker/base/leader-table.js';

/** Longest time for which a write waits for the leadership to arrive somewhere; see held-writes.ts. */
const HELD_MS_MAX = 300;
/** Bytes of the writes of all partitions that wait so; further ones are refused at once. */
const HELD_BYTES_MAX = 67_108_864;

export interface HeldWritesContext {
  readonly self: BrokerId;
  readonly table: LeaderTable;
  groupOf(id: GroupId): RaftGroup | undefined;
}

export class HeldWrites {
  readonly #context: HeldWritesContext;
  #bytes = 0;

  constructor(context: HeldWritesContext) {
    this.#context = context;
  }

  /**
   * Undefined where a write of `bytes` need not wait, or may not, as too much waits already. Else resolves
   * once the leadership has arrived somewhere, and after `heldMsMax` at the latest.
   */
  hold(id: GroupId, bytes: number, timeoutMs: number): Promise<void> | undefined {
    const { self, table } = this.#context;
    const group = this.#context.groupOf(id);
    if (group === undefined || !this.#isOnItsWay(group)) return undefined;
    if (this.#bytes + bytes > HELD_BYTES_MAX) return undefined;
    this.#bytes += bytes;
    const arrived = table.waitFor(
      id,
      Math.min(timeoutMs, HELD_MS_MAX),
      ({ leader }) => leader !== self || takesWrites(group),
    );
    return arrived.then(() => {
      this.#bytes -= bytes;
    });
  }

  /** Only while a quorum is heard: else nobody may come to lead, and the client had better ask elsewhere. */
  #isOnItsWay(group: RaftGroup): boolean {
    const { self, table } = this.#context;
    const { raft, id } = group;
    if (raft.role === 'leader') return raft.isHandingOver;
    const known = table.leaderOf(id);
    if (known !== undefined && known.leader !== self) return false;
    const heard = raft.voters.filter((voter) => voter === self || raft.isAlive(voter));
    return heard.length * 2 > raft.voters.length;
  }
}

function takesWrites({ raft }: RaftGroup): boolean {
  return raft.role === 'leader' && !raft.isHandingOver;
}
