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
  /** Start time of the current leadership, in milliseconds since the Unix epoch. */
  readonly leaderSinceMs: number;
}

/** Result of `client.partitionFailover`. */
export interface FailoverResult {
  /** ID of the new leader. In a dry run, the ID of the broker that would become leader. */
  readonly newLeader: string;
  /** Term of the new leader. A dry run returns the current term, because it does not start an election. */
  readonly newTerm: number;
  /**
   * Failover duration in milliseconds, from when the broker accepted the request until the first commit in the new
   * term. The value is 0 if leadership did not move.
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
  /** ID of the leader after the transfer. This leader has already committed an entry in its term. */
  readonly leader: string;
  /** Term of the leader after the transfer. */
  readonly term: number;
  /**
   * Transfer duration in milliseconds, from when the broker accepted the request until the first commit in the new
   * term. The value is 0 if leadership did not move.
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
 * - `CONNECTION_LOST`: the connection to the leader closed. The leader's process exited, or its host reset the
 *   connection.
 * - `HEARTBEAT_MISSED`: the leader's heartbeats timed out. The leader hung, or the network was partitioned.
 * - `REQUESTED`: a client called `partitionFailover` or `transferLeadership`.
 * - `SHUTDOWN`: the leader transferred leadership during a controlled shutdown.
 * - `DISK_STALLED`: the leader stepped down because its disk stopped responding.
 * - `BALANCED`: leader balancing moved leadership back to the preferred leader.
 * - `REASSIGNED`: the leader's replica was reassigned to another broker.
 * - `QUORUM_LOST`: the leader stepped down because it could not reach a quorum.
 * - `RESTARTED`: the replicas elected a leader after they restarted.
 * - `DISK_FULL`: the leader was low on disk space, so leadership moved to a broker with enough space.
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
   * Failure detection time, from the last contact with the old leader until its failure was detected. Undefined if
   * no failure was detected.
   */
  readonly detectMs: number | undefined;
  /**
   * Election duration. Starts when the failure is detected or an election is requested, and ends when the election
   * is won. Undefined if unknown.
   */
  readonly electMs: number | undefined;
  /**
   * Time from winning the election to the first commit in the new term. The partition accepts writes after that
   * commit.
   */
  readonly commitMs: number;
  /** Sum of `detectMs`, `electMs` and `commitMs`. Undefined phases count as 0. */
  readonly totalMs: number;
  /**
   * How long writes were blocked during a leadership transfer. Undefined if the leader change was not a transfer.
   */
  readonly blockedMs: number | undefined;
  /**
   * Time from the first commit to the first acknowledged record. Undefined until a record is acknowledged. Remains
   * undefined if no record is acknowledged within 10 s.
   */
  readonly firstWriteMs: number | undefined;
}

/** One leader change of a partition, as recorded in the leadership history. */
export interface LeadershipChange {
  /**
   * Sequence number in the cluster's leadership history. Sequence numbers start at 1 and are the same on every
   * broker.
   */
  readonly sequence: number;
  /** Topic name. */
  readonly topic: string;
  /** Partition number, starting at 0. */
  readonly partition: number;
  /** ID of the new leader. */
  readonly leader: string;
  /** Term of the new leader. */
  readonly term: number;
  /**
   * ID of the previous leader. Undefined if the partition had no previous leader or the previous leader is unknown.
   */
  readonly previousLeader: string | undefined;
  /** Term of the previous leader, or 0 if the partition had no previous leader. */
  readonly previousTerm: number;
  /** Cause of the leader change. */
  readonly cause: LeadershipCause;
  /**
   * Time of the first commit in the new term, in milliseconds since the Unix epoch. Measured with the new leader's
   * clock.
   */
  readonly changedAtMs: number;
  /** Duration of each phase of the leader change. Undefined if the broker did not report the timings. */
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
   * The watch reports the changes after this sequence number. To resume a watch, pass the sequence number of the
   * last change received. Pass 0 to start at the beginning of the history. By default, the watch reports only new
   * changes.
   */
  readonly afterSequence?: number | undefined;
  /** Signal that stops the watch. When the signal is aborted, the iteration completes without an error. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Maximum time to wait for any broker to accept the watch, in milliseconds, from 1 ms to 1 hour. Defaults to the
   * client's `timeoutMs`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Callback that is invoked once, when a broker first accepts the watch. The watch reports every change after
   * `sequence`. To resume a watch that has not received a change yet, pass `sequence` as `afterSequence`.
   *
   * `lastSequence` is the sequence number of the newest change in the history. If `lastSequence` is lower than
   * `sequence`, the watch reports nothing until a change has a sequence number higher than `sequence`.
   */
  readonly onStart?: ((sequence: number, lastSequence: number | undefined) => void) | undefined;
}

/**
 * Reason why a replica is not the leader or cannot currently become the leader.
 * - `NOT_HEARD_FROM`: the responding broker considers the replica's broker to be down.
 * - `LAGGING`: the replica is missing committed entries.
 * - `COOLING_DOWN`: the replica recently failed, or leadership was recently moved away from it. `coolDownMs` is the
 *   remaining cool-down.
 * - `LEARNER`: the replica is still being added and cannot vote yet.
 * - `NO_QUORUM`: the replica is eligible, but too few replicas are reachable to form a quorum.
 * - `BALANCE_OFF`: the replica is the preferred leader and is eligible, but leader balancing is disabled.
 * - `BALANCE_PENDING`: the replica is the preferred leader and is eligible. Leader balancing will make it the
 *   leader soon.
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
   * Reasons why this replica is not the leader. The list is empty if the replica is the leader. It is also empty if
   * the replica is eligible but is not the preferred leader.
   */
  readonly obstacles: readonly LeadershipObstacle[];
  /** Replication lag behind the leader, in log entries. Undefined if the leader could not be queried. */
  readonly lagEntries: number | undefined;
  /**
   * Remaining cool-down before leadership can move back to this replica, in milliseconds. The value is 0 if no
   * cool-down is active.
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
   * Up to 8 of the most recent leader changes, newest first. The partition's initial leader also counts as a
   * change.
   */
  readonly changes: readonly LeadershipChange[];
}
