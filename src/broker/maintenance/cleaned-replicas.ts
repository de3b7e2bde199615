/**
 * Determines the log compaction progress of all replicas of a partition. A tombstone may be removed only after
 * every replica has removed the earlier records for that key. Otherwise, a lagging replica would retain the deleted
 * records forever and could copy them to new replicas.
 */

import type { BrokerId, LogIndex } from '../../raft/types.js';
import { asLogIndex } from '../../raft/types.js';
import { LIMITS } from '../base/limits.js';
import type { PeerTransport, CleanerProgress } from '../base/peer-port.js';
import type { RaftGroup } from '../multiraft/raft-group.js';

/** Timeout for requesting a replica's log compaction progress. */
const CLEANER_PROGRESS_TIMEOUT_MS = 2_000;

/** Returns the log compaction progress of the local replica. */
export function cleanerProgressOf({ raft, log }: RaftGroup): CleanerProgress {
  const members = [raft.membership, raft.newestMembership.membership].flatMap(({ voters, learners }) => [
    ...voters,
    ...learners,
  ]);
  return { cleanedIndex: log.stored?.cleanedIndex ?? asLogIndex(0), members: [...new Set(members)] };
}

/**
 * Returns the lowest compacted log index among all replicas. Queries every broker that appears in any replica's
 * membership. A replica that is added later copies a log that is already compacted up to the returned index.
 *
 * @returns 0 if any replica does not respond.
 */
export async function minCleanedIndex(
  group: RaftGroup,
  self: BrokerId,
  transport: Pick<PeerTransport, 'readCleaning'>,
): Promise<LogIndex> {
  const own = cleanerProgressOf(group);
  let minIndex: number = own.cleanedIndex;
  const members = new Set(own.members);
  for (const member of members) {
    if (minIndex === 0 || members.size > LIMITS.groupMembersMax) return asLogIndex(0);
    if (member === self) continue;
    const response = transport.readCleaning(member, group.id, CLEANER_PROGRESS_TIMEOUT_MS);
    const cleaning = await response.catch(() => undefined);
    minIndex = Math.min(minIndex, cleaning?.cleanedIndex ?? 0);
    // The enclosing loop also visits members that are added to the set during iteration.
    for (const other of cleaning?.members ?? []) members.add(other);
  }
  return asLogIndex(minIndex);
}
