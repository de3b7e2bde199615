/** Limits, timeouts and intervals that several broker modules share. Each name includes its unit. */

export const LIMITS = {
  /**
   * Upper bound of the adaptive heartbeat timeout, after which a silent peer is suspected. See adaptive-timeout.ts.
   */
  heartbeatTimeoutMsMax: 350,
  /**
   * Time allowed for reconnecting a broken inter-broker stream while the peer's port still accepts connections.
   * After this time the link is considered down. A handshake between two busy brokers can take much of the grace
   * period. An isolated leader keeps its role for this long, but still needs a quorum to commit writes.
   */
  streamGraceMs: 500,
  /**
   * Disk write latency above which the broker stops acknowledging heartbeats, so that its peers treat it as
   * unresponsive.
   */
  diskSlowMs: 300,
  /** Default amount of disk space that is reserved and cannot be used for records. */
  diskReserveBytes: 268_435_456,
  /**
   * Maximum time to wait for a leader election, either before PartitionLeader returns NO_LEADER or for all
   * partitions of a new topic.
   */
  leaderWaitMsMax: 2_000,
  /** Timeout for requests that do not specify a deadline. */
  defaultTimeoutMs: 5_000,
  /** Maximum request timeout. */
  timeoutMsMax: 30_000,
  /**
   * Throttle (see `ThrottleConfig`) for starting existing Raft groups and for delivering link events, such as a
   * lost leader, to them.
   */
  groupsThrottle: { burstMax: 256, unsettledMax: 192, intervalMs: 5, timeSliceMs: 50 },
  /** Maximum bytes buffered for one peer. Above this limit the link is considered stuck and is closed. */
  peerBufferBytesMax: 67_108_864,
  /** Maximum number of voters and learners accepted in a Raft group membership that a peer reports. */
  groupMembersMax: 64,
  /**
   * Maximum time that a vote request waits for its Raft group to be created on this broker and for the vote to be
   * persisted.
   */
  voteWaitMs: 1_000,
  /** Maximum size of a fetch response. A single larger batch is still returned. */
  fetchBytesMax: 2_097_152,
  /**
   * Size limit of a fetch response if the request does not specify one. A single larger batch is still returned.
   */
  fetchBytesDefault: 1_048_576,
  /**
   * Maximum total size of partially received client requests. Above this limit the oldest partial request is
   * aborted.
   */
  partialRequestBytesMax: 134_217_728,
  /** Time without new data after which a partially received request is aborted. */
  partialRequestStallMsMax: 30_000,
  /**
   * Memory budget for records, divided evenly among a broker's consume streams. A stream whose portion is smaller
   * than a batch reads one batch at a time.
   */
  consumeBytesMax: 134_217_728,
  /**
   * Maximum total size of responses that clients have not read. Above this limit the broker closes stalled streams
   * (see `unreadStallMsMax`).
   */
  unreadBytesMax: 67_108_864,
  /**
   * Time after which a stream whose client reads nothing counts as stalled. Stalled streams are closed when
   * `unreadBytesMax` is exceeded.
   */
  unreadStallMsMax: 10_000,
  /** Default for the maximum time that a leadership transfer may block writes. */
  maxBlockMsDefault: 1_000,
  /**
   * Maximum time that a transfer for leader balancing may block writes. The limit is low because balancing is never
   * urgent.
   */
  balanceBlockMsMax: 250,
  /** Default interval between retention checks of all partitions. */
  retentionCheckMs: 60_000,
  /** Maximum number of partitions that retention or the log cleaner checks in one event loop iteration. */
  retentionBatchPartitionsMax: 256,
  /** Delay between consecutive batches of partitions within one retention or log cleaner pass. */
  retentionBatchDelayMs: 20,
  /** Default time for which all brokers must have supported a feature level before it is activated. */
  featureLevelDelayMs: 600_000,
  /** Backoff before retrying a failed broker registration or another failed controller command. */
  registerRetryMs: 100,
  /** Backoff before a broker whose disk was mistakenly declared lost tries to rejoin the cluster. */
  rejoinRetryMs: 1_000,
  /** Minimum interval between repeated log messages about a condition that the broker is waiting for. */
  waitLogMs: 5_000,
} as const;
