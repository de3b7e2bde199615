/**
 * How far all replicas of a partition were cleaned. A tombstone may go only where none of them has anything left that it
 * deletes: a replica that lags, or one that is new and copies what another has, would keep that for ever.
 */

import type { BrokerId, LogIndex } from '../../raft/types.js';
import { asLogIndex } from '../../raft/types.js';
import { LIMITS } from '../base/limits.js';
import type { PeerTransport, ReplicaCleaning } from '../base/peer-port.js';
import type { RaftGroup } from '../multiraft/raft-group.js';

/** How long a replica may take to tell how far it was cleaned. */
const CLEANING_ANSWER_MS_MAX = 2_000;

/** What this broker's replica tells of itself. */
export function cleaningOf({ raft, log }: RaftGroup): ReplicaCleaning {
  const members = [raft.membership, raft.newestMembership.membership].flatMap(({ voters, learners }) => [
    ...voters,
    ...learners,
  ]);
  return { cleanedIndex: log.stored?.cleanedIndex ?? asLogIndex(0), members: [...new Set(members)] };
}

/**
 * Asks every broker that any of them names. Whoever is added later copies what was cleaned by now.
 *
 * @returns 0 when one of them does not answer.
 */
export async function cleanedEverywhere(
  group: RaftGroup,
  self: BrokerId,
  transport: Pick<PeerTransport, 'readCleaning'>,
): Promise<LogIndex> {
  const own = cleaningOf(group);
  let everywhere: number = own.cleanedIndex;
  const members = new Set(own.members);
  for (const member of members) {
    if (everywhere === 0 || members.size > LIMITS.groupMembersMax) return asLogIndex(0);
    if (member === self) continue;
    const answer = transport.readCleaning(member, group.id, CLEANING_ANSWER_MS_MAX);
    const cleaning = await answer.catch(() => undefined);
    everywhere = Math.min(everywhere, cleaning?.cleanedIndex ?? 0);
    // A set that grows while it is walked through is walked through to its end.
    for (const other of cleaning?.members ?? []) members.add(other);
  }
  return asLogIndex(everywhere);
}
