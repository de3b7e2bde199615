/** Configuration of one Raft replica. The random number generator is injected so that runs are deterministic. */

import { invariant } from '../base/invariant.js';
import type { BrokerId, Entry, LogIndex } from './types.js';

export interface RaftTuning {
  /**
   * Lower bound of the randomized election timeout. The timeout is drawn from [min, max). A candidate abandons its
   * campaign if connected voters do not respond within the timeout. After granting a vote, a voter waits for one
   * timeout before it campaigns.
   *
   * The timeout is only a fallback, because a lost link or a failed RPC immediately counts as a rejected vote. The
   * timeout must exceed the time that a busy broker needs to vote in thousands of groups. Otherwise, retries would
   * add to the overload.
   */
  readonly electionTimeoutMsMin: number;
  readonly electionTimeoutMsMax: number;
  /** Maximum backoff between failed election attempts. */
  readonly campaignBackoffMsMax: number;
  /**
   * How long a follower waits to hear from a leader or candidate when the link to that broker is not confirmed to
   * be up.
   */
  readonly unconfirmedLeaderMs: number;
  /**
   * Election delay per position in the preference order. Staggering the candidates avoids split votes, like KRaft's
   * strict exponential backoff. The delay should exceed one round of voting on the local network.
   */
  readonly rankDelayMs: number;
  /**
   * Time that a starting replica waits to hear from an existing leader before it campaigns. The first voter of a
   * new group does not wait.
   */
  readonly leaderDiscoveryMs: number;
  /**
   * How long a replica waits for a connected initial leader to start term 1. This timeout is only a fallback. The
   * initial leader needs no votes, but its broker may be busy creating thousands of Raft groups.
   */
  readonly initialLeaderWaitMs: number;
  /**
   * CheckQuorum timeout. A leader steps down if it cannot reach a quorum for this long, and rejects writes in the
   * meantime. Stepping down makes clients look for the new leader. The timeout can be short, because failure
   * detection has already applied its own timeout.
   */
  readonly checkQuorumMs: number;
  /** Time without a response from a connected follower after which the leader checks whether a message was lost. */
  readonly retransmitMs: number;
  /**
   * Maximum time that the leader waits to piggyback a new commit index on an append request. After this time, the
   * leader sends the commit index alone. The delay does not affect clients, because followers serve no reads and a
   * new leader commits its own no-op entry.
   */
  readonly commitPiggybackMs: number;
  /**
   * Maximum payload bytes per AppendEntries request. An entry that exceeds the limit is sent in a request of its
   * own.
   */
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
  /** Maximum number of entries that a learner can lag behind the leader and still count as caught up. */
  readonly caughtUpEntriesMax: number;
  /** Maximum number of linearizable reads per group that can wait for leadership confirmation. */
  readonly waitingReadsMax: number;
  /**
   * Cooldown period after a replica loses leadership. During this period, the replica ranks last in the election
   * preference order.
   */
  readonly deposedCooldownMs: number;
  /**
   * Catch-up timeout for a leadership transfer. The transfer is aborted if the target has not caught up within this
   * time.
   */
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

/** Permission to send one append request or snapshot chunk. */
export interface SendPermit {
  /** Maximum payload bytes. One larger entry is still sent. */
  readonly bytesMax: number;
  /** The entries to send, if they were read from disk. An empty list means that they are temporarily unreadable. */
  readonly entries?: readonly Entry[] | undefined;
}

/** Limits the data that all Raft groups of a broker send to a peer. Messages without a payload are not limited. */
export interface FlowControl {
  /**
   * Asks to send entries starting at `from`, or a snapshot chunk if `from` is undefined. Returns undefined if the
   * leader must wait. The broker requests another `Ready` when the leader may try again.
   */
  permit(peer: BrokerId, from: LogIndex | undefined): SendPermit | undefined;
  sent(peer: BrokerId, bytes: number): void;
}

export interface RaftConfig {
  readonly id: BrokerId;
  /**
   * The initial voters of the group, with the preferred leader first. The list is the same on every replica,
   * including replicas added later. Membership entries in the log supersede it. Empty if this replica does not know
   * the voters yet.
   */
  readonly voters: readonly BrokerId[];
  /**
   * Minimum log index that this replica must reach before it can vote or campaign. A replica that joins a running
   * group may be a recreated replica that lost entries it had acknowledged. This committed index is higher than the
   * index of any lost entry (B12). Unset for the group's original replicas.
   */
  readonly votesFrom?: LogIndex;
  /**
   * The voter that leads term 1 without an election. Each new replica implicitly votes for this broker, so no other
   * broker can win term 1. Must be the same on every replica. Unset if term 1 uses a normal election.
   */
  readonly initialLeader?: BrokerId | undefined;
  /**
   * Whether every change of the commit index is persisted and sent to followers immediately. If true, the commit
   * index survives a restart. Intended for groups with few writes.
   */
  readonly persistCommit: boolean;
  readonly tuning: RaftTuning;
  /**
   * Returns whether the replica may campaign or accept a leadership transfer. Returns false after the broker starts
   * shutting down. If omitted, the replica may always lead.
   */
  readonly mayLead?: () => boolean;
  /** If omitted, only the group's own limits apply. */
  readonly flow?: FlowControl | undefined;
  /** Returns a uniformly distributed random number in [0, 1). */
  readonly random: () => number;
}

export function validateRaftConfig(config: RaftConfig): void {
  const { tuning } = config;
  invariant(
    new Set(config.voters).size === config.voters.length,
    'the voter list must not contain duplicates',
  );
  invariant(
    config.initialLeader === undefined || config.voters.includes(config.initialLeader),
    'the initial leader must be a voter',
  );
  invariant(tuning.electionTimeoutMsMin > 0, 'the election timeout must be positive');
  invariant(
    tuning.electionTimeoutMsMax > tuning.electionTimeoutMsMin,
    'the maximum election timeout must be greater than the minimum election timeout',
  );
  invariant(
    tuning.inflightMessagesMax > 0 && tuning.inflightBytesMax > 0,
    'the limits on in-flight AppendEntries requests must be positive',
  );
}
