/** Who leads a partition, how that came about, and moving it. */

import { CLUSTER_SUBJECT } from '../../broker/metadata/cluster-host.js';
import { noLeader, unknownPartition } from '../../broker/base/errors.js';
import type { FailoverResult } from '../../broker/leadership/failover.js';
import type { Watch, WatchRequest, WatchSink } from '../../broker/leadership/leadership-watches.js';
import { LIMITS } from '../../broker/base/limits.js';
import { hostsOf } from '../../cluster/desired.js';
import type { LeadershipChange } from '../../cluster/leadership-change.js';
import { BLOCK_MS_MAX, INT32_MAX } from '../../base/limits.js';
import type { BrokerId } from '../../raft/types.js';
import { explainController, type Explanation, explainPartition } from './explain.js';
import {
  checkCount,
  checkInt,
  checkName,
  checkPartitionRef,
  checkTopicName,
  invalid,
} from '../call/fields.js';
import { confirmedReplica } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { knownTopic } from '../topics/topics.js';
import type { ClusterBroker } from './cluster-broker.js';

/** Changes of leadership that one call lists. */
const FAILOVERS_MAX = 1_000;
/** Changes of leadership that one call lists. */
const FAILOVERS_DEFAULT = 100;
/** Topics that one watch names. */
const WATCH_TOPICS_MAX = 1_000;

export interface PartitionLeaderRequest extends PartitionRef {
  /** Have a quorum confirm the leader, which must be this broker. */
  readonly linearizable: boolean;
}

export interface PartitionLeader {
  readonly leader: BrokerId;
  readonly followers: readonly BrokerId[];
  readonly term: number;
  /** HOST:PORT for clients; empty while it is not known. */
  readonly leaderAddress: string;
  readonly inSyncReplicas: readonly BrokerId[];
  /** Undefined at a broker without a replica. */
  readonly highWatermark: number | undefined;
  readonly leaderSinceMs: number;
}

/** Waits for an election that runs. @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NO_LEADER, NOT_LEADER */
export async function partitionLeader(
  broker: ClusterBroker,
  request: PartitionLeaderRequest,
  { timeoutMs, reach }: Call,
): Promise<PartitionLeader> {
  checkPartitionRef(request);
  const assignment = broker.assignment(request.topic, request.partition);
  const { group } = assignment;
  const deadlineMs = broker.clock.monotonicMs() + timeoutMs;
  let leader = await broker.table.waitFor(group, Math.min(LIMITS.leaderWaitMsMax, timeoutMs), () => true);
  if (request.linearizable && leader !== undefined) {
    await confirmedReplica(broker, request, deadlineMs - broker.clock.monotonicMs());
    leader = broker.table.leaderOf(group);
  }
  if (leader === undefined) throw noLeader(assignment);
  return {
    leader: leader.leader,
    followers: hostsOf(assignment).filter((replica) => replica !== leader.leader),
    term: leader.term,
    leaderAddress: reach.address(leader.leader),
    inSyncReplicas: leader.inSyncReplicas,
    highWatermark: broker.replica(group)?.log.highWatermark,
    leaderSinceMs: leader.leaderSinceMs,
  };
}

export interface TransferLeadershipRequest extends PartitionRef {
  /** Do nothing unless this is the newest term. */
  readonly expectedTerm?: number | undefined;
  /** The broker that should lead; the best follower where it is left out. */
  readonly target?: BrokerId | undefined;
  /** For how long a live leader may refuse writes; 1 s where it is left out. */
  readonly maxBlockMs?: number | undefined;
}

export interface PartitionFailoverRequest extends TransferLeadershipRequest {
  readonly failedLeader: BrokerId;
  /** Check everything, move nothing. */
  readonly dryRun: boolean;
}

/** Makes "this broker does not lead the partition" true; see broker/failover.ts. */
export async function partitionFailover(
  broker: ClusterBroker,
  request: PartitionFailoverRequest,
  { timeoutMs }: Call,
): Promise<FailoverResult> {
  const { topic, partition, failedLeader, dryRun } = request;
  checkPartitionRef(request);
  checkName('failed_leader', failedLeader);
  const move = { failedLeader, dryRun, ...checkedMove(request) };
  return broker.failover.run(broker.assignment(topic, partition), move, timeoutMs);
}

/** Moves the leadership away from the broker that has it now. */
export async function transferLeadership(
  broker: ClusterBroker,
  request: TransferLeadershipRequest,
  { timeoutMs }: Call,
): Promise<FailoverResult> {
  checkPartitionRef(request);
  const assignment = broker.assignment(request.topic, request.partition);
  return broker.failover.handOver(assignment, checkedMove(request), timeoutMs);
}

function checkedMove({
  expectedTerm,
  target,
  maxBlockMs = LIMITS.maxBlockMsDefault,
}: TransferLeadershipRequest) {
  checkInt('expected_term', expectedTerm, 0, INT32_MAX);
  checkName('target', target);
  checkInt('max_block_ms', maxBlockMs, 1, BLOCK_MS_MAX);
  return { expectedTerm, target, maxBlockMs };
}

export interface WatchLeadershipRequest extends WatchRequest {
  readonly sink: WatchSink;
}

/** Begins to tell of changes; `resume` of the watch sends the first. @throws As `LeadershipWatches.watch`. */
export function watchLeadership(
  broker: ClusterBroker,
  { topics, afterSequence, sink }: WatchLeadershipRequest,
  { access, whenRefused }: Call,
): Watch {
  checkCount('topics', topics, 0, WATCH_TOPICS_MAX);
  for (const topic of topics) checkKnown(broker, topic);
  checkInt('after_sequence', afterSequence, 0, Number.MAX_SAFE_INTEGER);
  const seen: WatchSink = {
    get isFull() {
      return sink.isFull;
    },
    changed: (change) => {
      if (access.may('describe', change.topic)) sink.changed(change);
    },
    ended: (error) => {
      leave();
      sink.ended(error);
    },
  };
  const watch = broker.leadership.watches.watch({ topics, afterSequence }, seen);
  const leave = whenRefused((error) => {
    watch.stop();
    sink.ended(error);
  });
  const stop = (): void => {
    leave();
    watch.stop();
  };
  return { ...watch, stop };
}

export interface ListFailoversRequest {
  /** Only of this topic, and this partition of it. */
  readonly topic?: string | undefined;
  readonly partition?: number | undefined;
  readonly limit?: number | undefined;
}

/** Changes of leadership, the newest first; that a partition got its first leader is none. */
export function listFailovers(
  broker: ClusterBroker,
  { topic, partition, limit = FAILOVERS_DEFAULT }: ListFailoversRequest,
  { access }: Call,
): readonly LeadershipChange[] {
  checkInt('limit', limit, 1, FAILOVERS_MAX);
  checkInt('partition', partition, 0, INT32_MAX);
  if (topic !== undefined) checkTopicName(topic);
  if (topic === undefined && partition !== undefined)
    throw invalid('topic', 'must be set where partition is');
  const found = broker.cluster.state.leadership
    .newestFirst()
    .filter(
      (change) =>
        (topic === undefined ? access.may('describe', change.topic) : change.topic === topic) &&
        (partition === undefined || change.partition === partition),
    );
  if (topic !== undefined && found.length === 0) checkKnown(broker, topic, partition);
  return found.filter(({ cause }) => cause !== 'CREATED').slice(0, limit);
}

/** Why a partition, or the cluster metadata, is led as it is. */
export function explainLeader(broker: ClusterBroker, request: PartitionRef): Explanation {
  const { topic, partition } = request;
  checkPartitionRef(request);
  const isController = topic === CLUSTER_SUBJECT.topic && partition === CLUSTER_SUBJECT.partition;
  return isController
    ? explainController(broker)
    : explainPartition(broker, broker.assignment(topic, partition));
}

/** @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION; the history names the cluster metadata as a topic too */
function checkKnown(broker: ClusterBroker, topic: string, partition?: number): void {
  checkTopicName(topic);
  if (topic === CLUSTER_SUBJECT.topic) return;
  const { partitions } = knownTopic(broker, topic);
  if (partition !== undefined && partitions[partition] === undefined) {
    throw unknownPartition({ topic, partition });
  }
}
