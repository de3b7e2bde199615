/**
 * Controlled shutdown: before the broker stops, it transfers the leadership of each Raft group to a fully caught-up
 * follower (Ongaro's thesis, section 3.10; Kafka KIP-11). Each partition blocks writes only during its own
 * transfer, which takes milliseconds.
 *
 * A draining broker does not start elections or accept leadership transfers (`RaftConfig.mayLead`), so it cannot
 * become a leader again. If the target is also draining, the target rejects the transfer immediately.
 */

import type { BrokerId, RaftGroupId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { LeaderTable } from '../base/leader-table.js';
import { LIMITS } from '../base/limits.js';

/** Maximum time that a broker spends transferring leadership during a controlled shutdown. */
export const DRAIN_MS_MAX = 2_000;
/** Polling interval while waiting for leadership transfers to complete. */
const DRAIN_POLL_MS = 5;
/** Maximum time to wait for the new leaders' announcements after all leaderships have been transferred. */
export const SUCCESSOR_WAIT_MS = 300;
/**
 * Delay between the end of draining and shutdown. During the delay, the broker redirects late requests to the new
 * leaders.
 */
export const LINGER_MS = 50;

export interface DrainContext {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly table: LeaderTable;
  groups(): Iterable<RaftGroup>;
  /**
   * Delivers a Raft group's pending link events, so that an unreachable broker is not chosen as the transfer
   * target.
   */
  expedite(group: RaftGroupId): void;
  /** Called when draining starts, to stop leader balancing and mark the broker as not ready. */
  begun(): void;
  /** Completes all pending long polls, so that the shutdown does not abort them. */
  endPolls(): void;
}

export class Drain {
  readonly #context: DrainContext;
  #hasBegun = false;

  constructor(context: DrainContext) {
    this.#context = context;
  }

  /** Whether draining has started. Draining cannot be cancelled. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /**
   * Transfers leadership of as many Raft groups as possible, and waits up to `timeoutMs` for the new leaders to be
   * announced. Once a new leader is known, pending writes have been acknowledged and new writes are redirected. The
   * method then waits another `LINGER_MS` to redirect late requests.
   *
   * @returns The Raft groups that this broker still leads because no eligible follower caught up.
   */
  async run(timeoutMs: number): Promise<readonly RaftGroupId[]> {
    const { clock } = this.#context;
    this.#hasBegun = true;
    this.#context.begun();
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const transferred = new Set<RaftGroupId>();
    let successorsByMs = -Infinity;
    for (;;) {
      const nowMs = clock.monotonicMs();
      const led = this.#led();
      const open = led.filter((group) => startTransfer(this.#context, group));
      for (const { id } of open) transferred.add(id);
      if (open.length > 0) successorsByMs = nowMs + SUCCESSOR_WAIT_MS;
      const isDone = open.length === 0 && (nowMs >= successorsByMs || this.#haveNewLeaders(transferred));
      if (isDone || nowMs >= deadlineMs) break;
      await pause(clock, DRAIN_POLL_MS);
    }
    this.#context.endPolls();
    // Gives redirected clients time to reach the new leader before this process exits.
    if (transferred.size > 0) await pause(clock, LINGER_MS);
    return this.#led().map(({ id }) => id);
  }

  #led(): RaftGroup[] {
    return [...this.#context.groups()].filter(({ raft }) => raft.role === 'leader');
  }

  /** Returns whether every given Raft group has a known leader other than this broker. */
  #haveNewLeaders(groups: ReadonlySet<RaftGroupId>): boolean {
    const { self, table } = this.#context;
    return [...groups].every((id) => (table.leaderOf(id)?.leader ?? self) !== self);
  }
}

function pause(clock: Clock, pauseMs: number): Promise<void> {
  return new Promise((resolve) => {
    clock.schedule(pauseMs, resolve);
  });
}

/**
 * Starts a leadership transfer if no transfer is in progress. Returns false if no follower is eligible to become
 * the leader.
 */
function startTransfer(context: DrainContext, group: RaftGroup): boolean {
  const { self, clock } = context;
  const { raft } = group;
  context.expedite(group.id);
  if (raft.transferTarget !== undefined) return true;
  // A new leader must commit an entry in its term before it can transfer leadership. That commit is expected
  // shortly.
  if (!raft.leadsWithCommit) return raft.voters.some((voter) => voter !== self && raft.isAlive(voter));
  const { ok } = raft.transferLeadership(
    clock.monotonicMs(),
    undefined,
    LIMITS.maxBlockMsDefault,
    'SHUTDOWN',
  );
  group.wake();
  return ok;
}
