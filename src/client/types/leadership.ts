/** Public SDK types for partition leadership: current leaders, failovers and the leadership history. */

/** Result of `client.partitionLeader`: the leader and replicas of a partition. */
export interface PartitionLeader {
  /** ID of the leader. */
  readonly leader: string;
  /** IDs of the other replicas, in assignment order. */
  readonly followers: readonly string[];
  /** Term (leader epoch) of the leader. */
  readonly term: number;
  /** Advertised address of the leader, as HOST:PORT. */
  readonly leaderAddress: string;
  /** IDs of the in-sync replicas, including the leader. */
  readonly inSyncReplicas: readonly string[];
  /** High watermark (exclusive) as known to the responding broker. Undefined if that broker has no replica. */
  readonly highWatermark: number | undefined;
  /** Time at which the leader took over, in milliseconds since the Unix epoch. */
  readonly leaderSinceMs: number;
}

/** Result of `client.partitionFailover`. */
export interface FailoverResult {
  /** ID of the new leader. In a dry run, the ID of the broker that would become leader. */
  readonly newLeader: string;
  /** Term of the new leader. A dry run returns the current term, because it does not start an election. */
  readonly newTerm: number;
  /**
   * Milliseconds from the acceptance of the request to the first commit in the new term. 0 if leadership did not
   * move.
   */
  readonly failoverMs: number;
  /**
   * Result of the request.
   * - `MOVED`: leadership moved to `newLeader`.
   * - `ALREADY_MOVED`: a broker other than `failedLeader` was already the leader.
   * - `WOULD_MOVE`: a dry run passed all checks, and leadership did not move.
   */
  readonly outcome: 'MOVED' | 'ALREADY_MOVED' | 'WOULD_MOVE';
  /** Duration of each failover phase. Undefined if this call did not move leadership. */
  readonly timeline: LeadershipTimeline | undefined;
}

/** Result of `Admin.transferLeadership`. */
export interface TransferResult {
  /** ID of the leader after the transfer. This broker has committed an entry in its term. */
  readonly leader: string;
  /** Term of the leader after the transfer. */
  readonly term: number;
  /**
   * Milliseconds from the acceptance of the request to the first commit in the new term. 0 if leadership did not
   * move.
   */
  readonly transferMs: number;
  /** `ALREADY_MOVED` if the target was already the leader, and `MOVED` otherwise. */
  readonly outcome: 'MOVED' | 'ALREADY_MOVED';
  /** Duration of each phase of the transfer. Undefined if this call did not move leadership. */
  readonly timeline: LeadershipTimeline | undefined;
}

/**
 * Cause of a leader change.
 * - `CREATED`: the partition was created and got its first leader.
 * - `CONNECTION_LOST`: the connection to the leader closed, because its process exited or its host reset the
 *   connection.
 * - `HEARTBEAT_MISSED`: the leader's heartbeats timed out, because it hung or the network was partitioned.
 * - `REQUESTED`: a client called `partitionFailover` or `transferLeadership`.
 * - `SHUTDOWN`: the leader transferred leadership during a controlled shutdown.
 * - `DISK_STALLED`: the leader stepped down because its disk stopped responding.
 * - `BALANCED`: leader balancing moved leadership back to the preferred leader.
 * - `REASSIGNED`: the leader's replica was reassigned to another broker.
 * - `QUORUM_LOST`: the leader stepped down because it could not reach a quorum.
 * - `RESTARTED`: the replicas elected a leader after they restarted.
 * - `DISK_FULL`: the leader was low on disk space and another broker was not.
 * - `UNKNOWN`: the cluster could not determine the cause.
 * - `CAUSE_<n>`: a newer broker reported cause number n, which this SDK version does not recognize.
 */
export type LeadershipCause =
  | 'CREATED'
  | 'CONNECTION_LOST'
  | 'HEARTBEAT_MISSED'
  | 'REQUESTED'
  | 'SHUTDOWN'
  | 'DISK_STALLED'
  | 'BALANCED'
  | 'REASSIGNED'
  | 'QUORUM_LOST'
  | 'RESTARTED'
  | 'DISK_FULL'
  | 'UNKNOWN'
  | `CAUSE_${number}`;

/**
 * Duration of the phases of one leader change. The phases are, in order, failure detection, election and first
 * commit. All values are fractional milliseconds, measured with the monotonic clock of one broker.
 */
export interface LeadershipTimeline {
  /**
   * Time from the last contact with the old leader until its failure was detected. Undefined if no failure was
   * detected.
   */
  readonly detectMs: number | undefined;
  /**
   * Time from failure detection, or from the request to start an election, until the election was won. Undefined if
   * unknown.
   */
  readonly electMs: number | undefined;
  /** Time from the election to the first commit in the new term, after which the partition accepts writes. */
  readonly commitMs: number;
  /** Sum of `detectMs`, `electMs` and `commitMs`. Undefined phases count as 0. */
  readonly totalMs: number;
  /**
   * Time for which writes were blocked during a leadership transfer. Undefined if the change was not a transfer.
   */
  readonly blockedMs: number | undefined;
  /**
   * Time from the first commit to the first acknowledged record. Undefined if no record has been acknowledged yet,
   * or none was acknowledged within 10 s.
   */
  readonly firstWriteMs: number | undefined;
}

/** One leader change of a partition, as recorded in the leadership history. */
export interface LeadershipChange {
  /** Sequence number in the cluster's leadership history. It starts at 1 and is the same on every broker. */
  readonly sequence: number;
  /** Topic name. */
  readonly topic: string;
  /** Partition number, starting at 0. */
  readonly partition: number;
  /** ID of the new leader. */
  readonly leader: string;
  /** Term of the new leader. */
  readonly term: number;
  /** ID of the previous leader. Undefined if there was none or it is unknown. */
  readonly previousLeader: string | undefined;
  /** Term of the previous leader, or 0 if there was none. */
  readonly previousTerm: number;
  /** Cause of the leader change. */
  readonly cause: LeadershipCause;
  /**
   * Time of the new leader's first commit in its term, in milliseconds since the Unix epoch on that leader's clock.
   */
  readonly changedAtMs: number;
  /** Duration of each phase of the change. Undefined if the broker did not report it. */
  readonly timeline: LeadershipTimeline | undefined;
}

/** Filter for `client.listFailovers`. */
export interface FailoverFilter {
  /** Topic to list failovers for. Defaults to all topics. */
  readonly topic?: string | undefined;
  /** Partition to list failovers for. Requires `topic`. Defaults to all partitions. */
  readonly partition?: number | undefined;
  /** Maximum number of failovers to return, from 1 to 1000. Defaults to 100. */
  readonly limit?: number | undefined;
}

/** Options for `client.watchLeadership`. */
export interface WatchLeadershipOptions {
  /** Topics to watch. Defaults to all topics, including topics that are created later. */
  readonly topics?: readonly string[] | undefined;
  /**
   * Sequence number after which the watch starts, usually that of the last change received. Pass 0 to start at the
   * beginning of the history. By default, the watch reports only new changes.
   */
  readonly afterSequence?: number | undefined;
  /** Signal that stops the watch. When it is aborted, the iteration completes without an error. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Maximum time to wait for any broker to accept the watch, in milliseconds, from 1 ms to 1 hour. Defaults to the
   * client's `timeoutMs`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Callback that is invoked once, when a broker first accepts the watch. The watch reports every change after
   * `sequence`, so pass that value as `afterSequence` to resume a watch that has not received a change yet.
   *
   * `lastSequence` is the sequence number of the newest change in the history. If it is lower than `sequence`, the
   * watch reports nothing until the history has passed `sequence`.
   */
  readonly onStart?: ((sequence: number, lastSequence: number | undefined) => void) | undefined;
}

/**
 * Reason why a replica is not the leader or cannot currently become the leader.
 * - `NOT_HEARD_FROM`: the responding broker considers the replica's broker to be down.
 * - `LAGGING`: the replica is missing committed entries.
 * - `COOLING_DOWN`: the replica recently failed or had its leadership moved away. `coolDownMs` is the remaining
 *   cool-down.
 * - `LEARNER`: the replica is still being added and cannot vote yet.
 * - `NO_QUORUM`: the replica is eligible, but too few replicas are reachable to elect it.
 * - `BALANCE_OFF`: the replica is the preferred leader and is eligible, but leader balancing is disabled.
 * - `BALANCE_PENDING`: the replica is the preferred leader and is eligible, and leader balancing will soon move
 *   leadership to it.
 * - `OBSTACLE_<n>`: a newer broker reported reason number n, which this SDK version does not recognize.
 */
export type LeadershipObstacle =
  | 'NOT_HEARD_FROM'
  | 'LAGGING'
  | 'COOLING_DOWN'
  | 'LEARNER'
  | 'NO_QUORUM'
  | 'BALANCE_OFF'
  | 'BALANCE_PENDING'
  | `OBSTACLE_${number}`;

/** Eligibility of one replica to become the partition leader. */
export interface ReplicaStanding {
  /** Broker ID. */
  readonly broker: string;
  /** Whether this replica is the leader. */
  readonly leads: boolean;
  /**
   * Reasons why this replica is not the leader. Empty for the leader, and for an eligible replica that is not the
   * preferred leader.
   */
  readonly obstacles: readonly LeadershipObstacle[];
  /**
   * Number of log entries by which this replica lags behind the leader. Undefined if the leader could not be
   * queried.
   */
  readonly lagEntries: number | undefined;
  /**
   * Remaining cool-down before leadership can move back to this replica, in milliseconds. 0 if there is no
   * cool-down.
   */
  readonly coolDownMs: number;
}

/** Result of `client.explainLeader`: the current leader of a partition and the eligibility of each replica. */
export interface LeaderExplanation {
  /** ID of the current leader. Undefined if no leader is known. */
  readonly leader: string | undefined;
  /** Term of the current leader, or the latest known term if there is no leader. */
  readonly term: number;
  /** ID of the preferred leader, which is the first replica in the partition's assignment. */
  readonly preferredLeader: string;
  /** Human-readable explanation in one sentence. */
  readonly summary: string;
  /** Eligibility of each replica, in assignment order. */
  readonly replicas: readonly ReplicaStanding[];
  /**
   * Most recent leader changes, newest first and at most 8. The partition's initial leader also counts as a change.
   */
  readonly changes: readonly LeadershipChange[];
}
