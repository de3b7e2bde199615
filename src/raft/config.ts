/** Configuration of one Raft replica. The random number generator is injected so that runs are deterministic. */

import { invariant } from '../base/invariant.js';
import type { BrokerId, LogIndex } from './types.js';

export interface RaftTuning {
  /**
   * Lower bound of the randomized election timeout, which is drawn from [min, max). A candidate abandons its
   * campaign after this time if connected voters do not respond, and a voter waits this long for the candidate it
   * voted for.
   *
   * The timeout is only a fallback, because a lost link or a failed RPC counts as a rejected vote immediately. It
   * must exceed the time that a busy broker needs to vote in thousands of groups, or retries would add to the
   * overload.
   */
  readonly electionTimeoutMsMin: number;
  readonly electionTimeoutMsMax: number;
  /** Maximum backoff before a new campaign after failed campaigns. */
  readonly campaignBackoffMsMax: number;
  /** Time for which a follower waits for a leader or candidate whose link is not confirmed to be up. */
  readonly unconfirmedLeaderMs: number;
  /**
   * Campaign delay per position in the preference order, to avoid split votes. It should exceed one round of voting
   * on the local network. KRaft's equivalent is its strict exponential backoff.
   */
  readonly rankDelayMs: number;
  /**
   * Time that a starting replica waits to hear from an existing leader before it campaigns. The first voter of a
   * new group does not wait.
   */
  readonly leaderDiscoveryMs: number;
  /**
   * Time to wait for an initial leader whose link is up. This is only a fallback: the initial leader needs no
   * votes, but its broker may be busy creating thousands of groups.
   */
  readonly initialLeaderWaitMs: number;
  /**
   * Time after which a leader that cannot reach a quorum steps down (CheckQuorum). It can be short, because failure
   * detection has already applied its own timeout. Writes are rejected during this time, and stepping down sends
   * clients to look for the new leader.
   */
  readonly checkQuorumMs: number;
  /** Time after which an unacknowledged append is retransmitted on a live link. */
  readonly retransmitMs: number;
  /**
   * Maximum time to wait for an append on which to piggyback a new commit index, before sending the index alone.
   * The delay does not affect clients: followers serve no reads, and a new leader commits its own no-op.
   */
  readonly commitPiggybackMs: number;
  /** Maximum payload bytes per append. A larger entry is sent alone. */
  readonly appendBytesMax: number;
  /** Maximum number of in-flight appends per follower. */
  readonly inflightMessagesMax: number;
  /** Maximum in-flight payload bytes per follower. The last append can exceed the limit. */
  readonly inflightBytesMax: number;
  /** Maximum payload bytes of uncommitted entries that a leader accepts. */
  readonly uncommittedBytesMax: number;
  /** Size of a snapshot chunk. */
  readonly snapshotChunkBytes: number;
  /** Maximum size of a snapshot. Records are not part of a snapshot and are replicated as log entries. */
  readonly snapshotBytesMax: number;
  /** Maximum lag, in entries, at which a learner counts as caught up. */
  readonly caughtUpEntriesMax: number;
  /** Maximum number of linearizable reads per group that can wait for leadership confirmation. */
  readonly waitingReadsMax: number;
  /** Time for which a replica that lost leadership ranks last in the preference order. */
  readonly deposedCooldownMs: number;
  /** Time after which a leadership transfer is aborted if the target has not caught up. */
  readonly transferCatchUpMs: number;
}

export const DEFAULT_RAFT_TUNING: RaftTuning = {
  electionTimeoutMsMin: 400,
  electionTimeoutMsMax: 800,
  campaignBackoffMsMax: 300,
  unconfirmedLeaderMs: 300,
  rankDelayMs: 10,
  leaderDiscoveryMs: 50,
  initialLeaderWaitMs: 5_000,
  checkQuorumMs: 50,
  retransmitMs: 1_000,
  commitPiggybackMs: 10,
  appendBytesMax: 1_048_576,
  inflightMessagesMax: 64,
  inflightBytesMax: 4_194_304,
  uncommittedBytesMax: 8_388_608,
  snapshotChunkBytes: 262_144,
  snapshotBytesMax: 1_073_741_824,
  caughtUpEntriesMax: 64,
  waitingReadsMax: 10_000,
  deposedCooldownMs: 60_000,
  transferCatchUpMs: 2_000,
};

export interface RaftConfig {
  readonly id: BrokerId;
  /**
   * The initial voters of the group, with the preferred leader first. The list is the same on every replica,
   * including replicas added later. Membership entries in the log supersede it. Empty if this replica does not know
   * the voters yet.
   */
  readonly voters: readonly BrokerId[];
  /**
   * Log index that this replica must reach before it can vote or campaign. A replica created for a running group
   * may have existed before and lost entries that it acknowledged. This index is committed and is later than all
   * such entries (B12). Unset for the group's original replicas.
   */
  readonly votesFrom?: LogIndex;
  /**
   * The voter that leads term 1 without an election. Every replica implicitly votes for it when the replica is
   * created, so no other broker can win that term. Must be the same on every replica. Unset if term 1 uses a normal
   * election.
   */
  readonly initialLeader?: BrokerId | undefined;
  /**
   * Whether to persist every commit index change and send it to followers immediately, so that it survives a
   * restart. Intended for groups with few writes.
   */
  readonly persistCommit: boolean;
  readonly tuning: RaftTuning;
  /**
   * Returns false after the broker starts shutting down. From then on, the replica never campaigns or accepts a
   * leadership transfer. Defaults to always true.
   */
  readonly mayLead?: () => boolean;
  /** Returns a uniformly distributed random number in [0, 1). */
  readonly random: () => number;
}

export function validateRaftConfig(config: RaftConfig): void {
  const { tuning } = config;
  invariant(new Set(config.voters).size === config.voters.length, 'voters must be distinct');
  invariant(
    config.initialLeader === undefined || config.voters.includes(config.initialLeader),
    'the initial leader must be a voter',
  );
  invariant(tuning.electionTimeoutMsMin > 0, 'the election timeout must be positive');
  invariant(
    tuning.electionTimeoutMsMax > tuning.electionTimeoutMsMin,
    'the maximum election timeout must exceed the minimum',
  );
  invariant(
    tuning.inflightMessagesMax > 0 && tuning.inflightBytesMax > 0,
    'the in-flight limits must be positive',
  );
}
