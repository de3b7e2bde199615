/** Bounds and paces of a broker, each with its unit. */

export const LIMITS = {
  /**
   * A link without a confirmed heartbeat for this long is suspected: between the two, by how long the peer was
   * silent lately; see adaptive-timeout.ts. On a quiet cluster the newest confirmed heartbeat is one interval
   * old at most, and the lower limit allows for two that are lost.
   */
  heartbeatTimeoutMsMax: 350,
  /**
   * A stream between brokers that broke must stand again within this time, or it is lost, though a process listens at the peer.
   * Two that are busy take a good part of it for a handshake. A leader that hears from nobody goes on for so long; what it
   * acknowledges needs a quorum all the same.
   */
  streamGraceMs: 500,
  /** A write without an answer of the disk for this long: peers are told nothing, as if the broker hung. */
  diskSlowMs: 300,
  /** Bytes of the disk that are not for records, unless the configuration says otherwise. */
  diskReserveBytes: 268_435_456,
  /** Longest wait for an election before PartitionLeader answers NO_LEADER, and for all those of a new topic. */
  leaderWaitMsMax: 2_000,
  /** Deadline of a call that came without one. */
  defaultTimeoutMs: 5_000,
  /** Longest deadline that is honoured. */
  timeoutMsMax: 30_000,
  /** Groups that are taken in at a time, as `Pace` says, where they are there already or have lost a leader. */
  groupsPace: { atOnceMax: 256, unsettledMax: 192, lookMs: 5, takeMs: 50 },
  /** Bytes that may wait for one peer before the link is given up as stuck. */
  peerBufferBytesMax: 67_108_864,
  /** Voters and learners of one group, as far as another broker is believed. */
  groupMembersMax: 64,
  /** How long a vote waits for a group that this broker is about to create, and for its disk. */
  voteWaitMs: 1_000,
  /** Bytes that one fetch returns at most, one larger batch aside. */
  fetchBytesMax: 2_097_152,
  /** Bytes that one fetch returns at most, one larger batch aside. */
  fetchBytesDefault: 1_048_576,
  /** Bytes of requests that clients have begun to send and not ended; beyond it the oldest of these is ended. */
  halfSentBytesMax: 134_217_728,
  /** Such a request is ended when nothing more of it has come for this long. */
  halfSentStallMsMax: 30_000,
  /** Bytes of records that all consume streams of a broker hold, shared evenly; a batch at a time where that is less. */
  consumeBytesMax: 134_217_728,
  /** Bytes that may wait for clients to read them before streams end whose client has taken nothing for this long. */
  unreadBytesMax: 67_108_864,
  /** Bytes that may wait for clients to read them before streams end whose client has taken nothing for this long. */
  unreadStallMsMax: 10_000,
  /** Longest time for which a failover may block writes, where it does not say. */
  maxBlockMsDefault: 1_000,
  /** Longest time for which such a move may block writes: it is never urgent. */
  balanceBlockMsMax: 250,
  /** Pause between two passes of retention over all partitions. */
  retentionCheckMs: 60_000,
  /** Partitions that retention looks at in one turn, and the pause before the next turn of the pass. */
  retentionLooksMax: 256,
  /** Partitions that retention looks at in one turn, and the pause before the next turn of the pass. */
  retentionTurnMs: 20,
  /** How long every broker must have known a feature level before it is put in force. */
  featureLevelDelayMs: 600_000,
  /** Pause before a broker that could not register tries again. */
  registerRetryMs: 100,
  /** Pause before a broker whose disk was declared lost by mistake asks again whether it may join. */
  rejoinRetryMs: 1_000,
  /** Pause between two lines of the log that say what a broker waits for. */
  waitLogMs: 5_000,
} as const;
