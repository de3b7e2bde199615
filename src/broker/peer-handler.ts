/** Handles the requests, messages and connection events that a broker receives from its peers. */

import { type ClusterCommand, decodeCommand } from '../cluster/commands.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { ConsumerGroupOffset } from '../log/consumer-group-offset.js';
import { decodeOffsetCommit, type OffsetCommit } from '../log/offset-commit.js';
import type { Replication, ReplicationReply, TimeoutNow, VoteReply, VoteRequest } from '../raft/messages.js';
import {
  asLogIndex,
  type BrokerId,
  type Entry,
  ENTRY_KIND,
  type RaftGroupId,
  type LogIndex,
} from '../raft/types.js';
import type { Broker } from './broker.js';
import { leaderPosition } from './groups/log-positions.js';
import { cleanerProgressOf } from './maintenance/cleaned-replicas.js';
import { CLUSTER_GROUP, type EncodedCommand, requiresPropagation } from './metadata/cluster-host.js';
import { requiresDiskSpace } from './leadership/disk-full-transfers.js';
import { LIMITS, streamGraceMs } from './base/limits.js';
import type { PartitionHost } from './partition/partition-host.js';
import { shuttingDown } from './base/errors.js';
import type {
  BrokerLoad,
  CleanerProgress,
  CoordinatorRequest,
  InGroup,
  LeaderAnnouncement,
  LogPosition,
  LogPositionQuery,
  PeerEvents,
  PeerIdentity,
  SubmitRequest,
  SubmitResult,
  TransferRequest,
} from './base/peer-port.js';

/** Maximum bytes of entries in one response to a peer that is repairing a segment. */
const REPAIR_RESPONSE_BYTES_MAX = 1_048_576;

/** How long a broker with an empty data directory waits for any peer to accept it after a peer has rejected its disk. */
const DISK_REJECTED_MS_MAX = 5_000;

const EMPTY = new Uint8Array(0);

export class PeerHandler implements PeerEvents {
  readonly #broker: Broker;
  readonly #rejectedBy = new Set<BrokerId>();
  /** Time of the first OTHER_DISK rejection since a peer last accepted this broker. */
  #diskRejectedSinceMs: number | undefined;
  #lastWaitLogMs = -Infinity;

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  get identity(): PeerIdentity {
    const { id, options, cluster, peerAddress, features } = this.#broker;
    return {
      clusterId: cluster.state.clusterId,
      broker: id,
      incarnation: options.incarnation,
      peerAddress,
      metadataIndex: cluster.appliedIndex,
      featureLevel: features.own,
      version: features.version,
      kafkaAddress: options.kafkaAddress ?? '',
      outside: options.outside,
    };
  }

  admit(peer: PeerIdentity): void {
    this.#broker.checkServing();
    this.#broker.peers.admit(peer);
    this.#broker.features.recordPeer(peer);
  }

  isConnectedTo(peer: BrokerId): boolean {
    const { disk, conditions, liveness } = this.#broker;
    return !disk.isSlow && !conditions.isStallingAlone && liveness.isConnectedTo(peer);
  }

  isLinkUp(peer: BrokerId): boolean {
    return this.#broker.liveness.isUp(peer);
  }

  dataStreamOpened(peer: BrokerId): void {
    this.#rejectedBy.delete(peer);
    this.#diskRejectedSinceMs = undefined;
    this.#broker.liveness.dataStream(peer, true);
  }

  dataStreamClosed(peer: BrokerId): void {
    this.#broker.liveness.dataStream(peer, false);
  }

  heartbeatStreamOpened(peer: BrokerId): void {
    this.#broker.liveness.heartbeatStream(peer, true);
  }

  heartbeatStreamClosed(peer: BrokerId): void {
    this.#broker.liveness.heartbeatStream(peer, false);
  }

  heartbeatStreamReconnecting(peer: BrokerId): void {
    this.#broker.liveness.heartbeatStreamReconnecting(peer, streamGraceMs(this.roundTripMs(peer)));
  }

  heartbeatConfirmed(peer: BrokerId, sequence: number, load?: BrokerLoad): void {
    this.#broker.liveness.confirmed(peer, sequence, load);
  }

  dataReceived(peer: BrokerId): void {
    this.#broker.liveness.received(peer);
  }

  get load(): BrokerLoad {
    return this.#broker.conditions.load;
  }

  roundTripMs(peer: BrokerId): number {
    return this.#broker.conditions.roundTripMs(peer);
  }

  /**
   * Handles a CLUSTER_MISMATCH rejection from a peer. The rejection is normally fatal only if a majority of peers
   * reject this broker, because a single peer may be misconfigured.
   */
  rejectedByPeer(peer: BrokerId, { message, metadata }: BellwetherError): void {
    const { id, options, cluster, peers, log } = this.#broker;
    log('a peer rejected this broker', { peer, reason: message });
    // Ignore a rejection from the wrong broker. The intended peer has changed its address, and another broker now
    // listens at the old address.
    if (metadata['meant'] !== undefined && cluster.state.clusterId !== '') return;
    // A new broker with no cluster data may be started before the operator adds it to the cluster.
    const isNew = options.bootstrap.length === 0 && cluster.state.clusterId === '';
    if (isNew && (metadata['refusal'] === 'UNKNOWN' || metadata['refusal'] === 'REMOVED')) {
      this.#waitToBeAdded(peer, message);
      return;
    }
    this.#rejectedBy.add(peer);
    const rejecting = peers.ids.filter((each) => this.#rejectedBy.has(each));
    // Fail as soon as one peer reports a duplicate broker ID. The other peers may be down now, and could accept
    // this duplicate process after the original process exits.
    const isDuplicate = metadata['refusal'] === 'RUNS_ELSEWHERE';
    const isMajority = rejecting.length * 2 > peers.ids.length;
    if (isDuplicate || isMajority || (metadata['refusal'] === 'OTHER_DISK' && this.#isDiskRejected())) {
      const who =
        isMajority && !isDuplicate
          ? `a majority of peers rejected broker ${id}`
          : `${peer} rejected this process`;
      const text = `${who}: ${message}; ${this.#remedyFor(metadata['refusal'])}`;
      this.#broker.fail(new BellwetherError('CLUSTER_MISMATCH', text, { metadata: { ...metadata } }));
    }
  }

  /**
   * Records an OTHER_DISK rejection, and returns whether it is final. A broker without metadata knows its peers only
   * from `--peers`. If half of those were removed since, a majority can never reject it.
   */
  #isDiskRejected(): boolean {
    const { clock, cluster, peers, liveness } = this.#broker;
    if (cluster.state.clusterId !== '' || peers.ids.some((peer) => liveness.isUp(peer))) return false;
    this.#diskRejectedSinceMs ??= clock.monotonicMs();
    return clock.monotonicMs() - this.#diskRejectedSinceMs >= DISK_REJECTED_MS_MAX;
  }

  /**
   * Logs that the broker is waiting to be added to the cluster. The message is rate-limited because connection
   * attempts repeat continuously.
   */
  #waitToBeAdded(peer: BrokerId, reason: string): void {
    const { clock, log } = this.#broker;
    const next = `run ${this.#addCommand}`;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#lastWaitLogMs + LIMITS.waitLogMs) return;
    this.#lastWaitLogMs = nowMs;
    log('waiting to be added to the cluster', { peer, reason, next }, 'warn');
  }

  get #addCommand(): string {
    const { id, peerAddress } = this.#broker;
    return `"bellwether broker add ${id}=${peerAddress}"`;
  }

  #remedyFor(refusal: string | undefined): string {
    switch (refusal) {
      case 'UNKNOWN':
        return `run ${this.#addCommand}, then start the broker with --join`;
      case 'REMOVED':
        return `to add it back, run ${this.#addCommand}, then start the broker with --join and an empty data directory`;
      case 'OTHER_DISK':
        return `start the broker with its previous data directory; if that disk is lost, run "bellwether broker replace ${this.#broker.id}" first`;
      case 'OLD_RELEASE':
        return 'upgrade this broker to the same release as its peers, or to a later release';
      case 'RUNS_ELSEWHERE':
        return 'a copy of a data directory cannot run as a separate broker: start this broker with a different --id and an empty data directory';
      default:
        return 'check --peers and --data';
    }
  }

  appendsReceived(
    from: BrokerId,
    appends: readonly InGroup<Replication>[],
    announcements: readonly LeaderAnnouncement[],
  ): void {
    for (const { group, message } of appends) this.#stepOrPark(group, message);
    for (const announcement of announcements) this.#broker.leaderAnnounced(from, announcement);
  }

  caughtUp(): Promise<void> | undefined {
    return this.#broker.disk.caughtUp();
  }

  appendRepliesReceived(_from: BrokerId, replies: readonly InGroup<ReplicationReply>[]): void {
    for (const { group, message } of replies) this.#broker.step(group, message);
  }

  votesRequested(
    _from: BrokerId,
    requests: readonly InGroup<VoteRequest>[],
  ): Promise<readonly InGroup<VoteReply>[]> {
    // Wait only for votes from Raft groups that exist on this broker. Deleted groups never respond. Groups that are
    // not created yet could block the metadata group's election, which their creation may depend on.
    const here = requests.filter(({ group }) => this.#isHosted(group));
    const coming = requests.filter(({ group }) => !this.#isHosted(group) && !this.#wasCreated(group));
    const {
      votes,
      conditions,
      leadership: { timeline },
    } = this.#broker;
    const replies = votes.collect(here.length > 0 ? here : coming, conditions.voteWaitMs);
    for (const { group, cause } of requests) timeline.causeReported(group, cause);
    for (const { group, message } of [...here, ...coming]) this.#stepOrPark(group, message);
    return replies.then((all) => all.map((reply) => timeline.withCause(reply)));
  }

  campaignsOrdered(_from: BrokerId, orders: readonly InGroup<TimeoutNow>[]): void {
    // Reject the request during shutdown, so that the sender does not wait for an election.
    if (this.#broker.drain.hasBegun) throw shuttingDown(this.#broker.id);
    const { space } = this.#broker.disk;
    const accepted = space.isLow ? orders.filter((order) => !requiresDiskSpace(order)) : orders;
    for (const { group, message } of accepted) {
      const host = this.#broker.raftGroup(group);
      if (host !== undefined) this.#broker.leadership.timeline.timeoutNowReceived(host, message);
      this.#broker.step(group, message);
    }
    // Throw DISK_FULL so that the sender aborts the declined transfers.
    if (accepted.length < orders.length) space.check(this.#broker.id);
  }

  transferRequested({ group, term, target, maxBlockMs }: TransferRequest): void {
    const host = this.#broker.raftGroup(group);
    if (host === undefined || host.raft.role !== 'leader' || host.raft.term !== term) {
      throw this.#notLeader(group);
    }
    this.#broker.failover.transfer(host, target, maxBlockMs);
  }

  async submitRequested(request: SubmitRequest, timeoutMs: number): Promise<SubmitResult> {
    this.#broker.checkServing();
    const { group, payload } = request;
    const checked = checkPayload(request);
    if ('kind' in checked) {
      const host = this.#broker.cluster;
      const command: EncodedCommand = { payload, requiresPropagation: requiresPropagation(checked) };
      return host.append(command, timeoutMs, () => this.#broker.notControllerError());
    }
    const index = await this.#broker.coordinator.commitLegacy(group, checked, timeoutMs);
    return { index, result: EMPTY };
  }

  /**
   * Returns committed entries to a peer that is repairing a segment. If the local copy is also corrupt, no repair
   * is started, because the two brokers could deadlock waiting for each other.
   */
  async entriesRequested(group: RaftGroupId, from: LogIndex): Promise<readonly Entry[]> {
    this.#broker.checkServing();
    const host = this.#broker.raftGroup(group);
    if (host === undefined || from < host.log.firstIndex || from > host.appliedIndex) return [];
    return host.log.readEntries(from, asLogIndex(host.appliedIndex + 1), REPAIR_RESPONSE_BYTES_MAX, false);
  }

  cleaningRequested(group: RaftGroupId): CleanerProgress {
    this.#broker.checkServing();
    return cleanerProgressOf(this.#partition(group).group);
  }

  async coordinationRequested(request: CoordinatorRequest, timeoutMs: number): Promise<Uint8Array> {
    this.#broker.checkServing();
    return this.#broker.coordinator.serve(request, timeoutMs);
  }

  logPositionsRequested(queries: readonly LogPositionQuery[]): readonly (LogPosition | undefined)[] {
    this.#broker.checkServing();
    return queries.map((query) => leaderPosition(this.#broker, query));
  }

  async offsetsRequested(
    consumerGroup: string,
    groups: readonly RaftGroupId[],
    timeoutMs: number,
  ): Promise<readonly (ConsumerGroupOffset | undefined)[]> {
    this.#broker.checkServing();
    const partitions = groups.map((group) => this.#partition(group));
    return Promise.all(partitions.map((partition) => partition.committedOffset(consumerGroup, timeoutMs)));
  }

  #partition(group: RaftGroupId): PartitionHost {
    const partition = this.#broker.replica(group);
    if (partition === undefined) throw this.#notLeader(group);
    return partition;
  }

  #notLeader(group: RaftGroupId): BellwetherError {
    const subject = this.#broker.cluster.state.assignment(group) ?? {
      topic: `group ${String(group)}`,
      partition: 0,
    };
    return this.#broker.notLeaderError(group, subject);
  }

  /**
   * Delivers a message to its Raft group. Buffers the message if the group has not been created yet. Drops the
   * message if the group was deleted.
   */
  #stepOrPark(group: RaftGroupId, message: Replication | VoteRequest): void {
    if (this.#isHosted(group) || this.#wasCreated(group)) this.#broker.step(group, message);
    else this.#broker.parking.park(group, message);
  }

  /**
   * Returns whether this broker hosts the Raft group. If the replica is queued for creation, creates it
   * immediately, because a peer has data to replicate.
   */
  #isHosted(group: RaftGroupId): boolean {
    this.#broker.partitions.expedite(group);
    return this.#broker.raftGroup(group) !== undefined;
  }

  #wasCreated(group: RaftGroupId): boolean {
    return group < this.#broker.cluster.state.nextGroup && !this.#broker.partitions.isQueued(group);
  }
}

/**
 * Decodes and validates a payload that a peer submitted for appending. An invalid payload must never reach the log,
 * because applying it would violate an invariant on every replica.
 */
function checkPayload({ group, kind, payload }: SubmitRequest): ClusterCommand | OffsetCommit {
  try {
    if (group === CLUSTER_GROUP && kind === ENTRY_KIND.CLUSTER_COMMAND) return decodeCommand(payload);
    if (group === CLUSTER_GROUP || kind !== ENTRY_KIND.COMMIT_OFFSETS) {
      throw new Error(`entries of kind ${String(kind)} cannot be submitted to Raft group ${String(group)}`);
    }
    return decodeOffsetCommit(payload);
  } catch (cause) {
    const text = cause instanceof Error ? cause.message : String(cause);
    throw new BellwetherError('INVALID_REQUEST', `payload: ${text}`, {
      metadata: { field: 'payload' },
      cause,
    });
  }
}
