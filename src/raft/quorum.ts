/** Majority quorum calculations. Property tests compare these functions with a naive implementation. */

import { invariant } from '../base/invariant.js';
import type { LogIndex } from './types.js';

/** The current result of an election. */
export type VoteResult = 'won' | 'lost' | 'pending';

/** Returns the smallest majority of `voterCount` voters. */
export function quorumSize(voterCount: number): number {
  invariant(voterCount >= 1, 'a Raft group must have at least one voter', { voterCount });
  return Math.floor(voterCount / 2) + 1;
}

/**
 * Returns the highest index that is durable on a majority of the voters (Raft section 5.3).
 *
 * @param matched - The durable index of each voter, including the leader, in any order.
 */
export function committedIndex(matched: readonly LogIndex[]): LogIndex {
  return highestOfQuorum(matched);
}

/**
 * Returns the highest value that a majority of the voters has reached. `reached` has one value per voter, in any
 * order.
 */
export function highestOfQuorum<N extends number>(reached: readonly N[]): N {
  const descending = [...reached].sort((a, b) => b - a);
  const value = descending[quorumSize(reached.length) - 1];
  invariant(value !== undefined, 'the quorum size must not exceed the voter count');
  return value;
}

/**
 * Returns the result of an election (Raft section 5.2). Voters that have not responded count as neither granted nor
 * rejected.
 */
export function voteResult(voterCount: number, granted: number, rejected: number): VoteResult {
  invariant(granted + rejected <= voterCount, 'the vote count must not exceed the voter count', {
    voterCount,
    granted,
    refused: rejected,
  });
  const needed = quorumSize(voterCount);
  if (granted >= needed) return 'won';
  if (voterCount - rejected < needed) return 'lost';
  return 'pending';
}
