/** Chooses the next membership change that moves a Raft group toward its desired membership. */

import type { Membership } from '../raft/membership.js';
import type { BrokerId } from '../raft/types.js';

/** The leader's view of its Raft group's membership, replication progress and peer liveness. */
export interface Members extends Membership {
  readonly leader: BrokerId;
  /** Returns whether the learner is alive and has replicated enough of the log to be promoted to voter. */
  isCaughtUp(learner: BrokerId): boolean;
  isAlive(broker: BrokerId): boolean;
}

export type NextChange =
  | { readonly kind: 'propose'; readonly membership: Membership }
  /**
   * The leader itself must be removed from the group. It must first transfer leadership to a voter that will
   * remain.
   */
  | { readonly kind: 'handOver' }
  /** No change is possible until a learner catches up or a broker starts. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'done' };

/**
 * Returns the next membership change. A change adds or removes at most one voter (Ongaro's thesis, section 4.1).
 * The first matching rule applies:
 * 1. Remove unwanted learners and add all missing brokers as learners, in one change.
 * 2. If there are more voters than desired, remove an unwanted voter, preferring a voter that is down. A live voter
 *    is removed only if a desired broker is already a voter.
 * 3. Promote a learner that has caught up.
 * 4. Reorder the voters by preference.
 *
 * The voter count never falls below the smaller of the original count and the desired count. The last old voter
 * stays until a new voter is promoted.
 *
 * @param desired - The desired voters in order of preference. Must not be empty.
 */
export function nextChange(members: Members, desired: readonly BrokerId[]): NextChange {
  const { voters, learners } = members;
  const wantedLearners = learners.filter((id) => desired.includes(id));
  const missing = desired.filter((id) => !voters.includes(id) && !learners.includes(id));
  if (missing.length > 0 || wantedLearners.length < learners.length) {
    return propose(voters, [...wantedLearners, ...missing]);
  }
  const surplus = voters.filter((id) => !desired.includes(id));
  if (voters.length > desired.length) {
    const removed = removal(members, surplus, desired);
    if (removed !== undefined) return removed;
  }
  const ready = desired.find((id) => learners.includes(id) && members.isCaughtUp(id));
  if (ready !== undefined) {
    return propose(
      inOrder([...voters, ready], desired),
      learners.filter((id) => id !== ready),
    );
  }
  if (learners.length > 0 || surplus.length > 0) return { kind: 'wait' };
  const ordered = voters.every((id, at) => id === desired[at]);
  return ordered ? { kind: 'done' } : propose(desired, []);
}

function removal(
  members: Members,
  surplus: readonly BrokerId[],
  desired: readonly BrokerId[],
): NextChange | undefined {
  const { voters, learners, leader } = members;
  const others = surplus.filter((id) => id !== leader);
  const dead = others.find((id) => !members.isAlive(id));
  const stays = voters.some((id) => desired.includes(id));
  const leaves = dead ?? (stays ? others[0] : undefined);
  if (leaves !== undefined) {
    return propose(
      voters.filter((id) => id !== leaves),
      learners,
    );
  }
  const isLast = others.length === 0 && surplus.includes(leader);
  return isLast && voters.some((id) => desired.includes(id) && members.isAlive(id))
    ? { kind: 'handOver' }
    : undefined;
}

/** Sorts voters by preference. Voters that will be removed come last. */
function inOrder(voters: readonly BrokerId[], desired: readonly BrokerId[]): readonly BrokerId[] {
  const wanted = desired.filter((id) => voters.includes(id));
  return [...wanted, ...voters.filter((id) => !desired.includes(id))];
}

function propose(voters: readonly BrokerId[], learners: readonly BrokerId[]): NextChange {
  return { kind: 'propose', membership: { voters, learners } };
}
