/**
 * The cluster metadata: brokers, topics and replica assignments. The metadata changes only when the metadata group
 * commits an entry.
 */
import { BrokerNumbers } from './broker-numbers.js';
import { unreachable } from '../base/invariant.js';
import type { Membership } from '../raft/membership.js';
import type { BrokerId, RaftGroupId, LogIndex } from '../raft/types.js';
import {
  addPartitions,
  cancelReassignment,
  clusterMembershipCommitted,
  createTopic,
  deleteTopic,
  membershipChanged,
  reassignPartition,
} from './cluster-assignments.js';
import { addBroker, registerBroker, removeBroker, replaceBroker } from './cluster-brokers.js';
import { type ClusterStateJson, tablesFromJson, tablesToJson } from './cluster-json.js';
import { accepted, ClusterTables, rejected, type CommandOutcome } from './cluster-tables.js';
import {
  addToken,
  changeGrants,
  changePasswords,
  putUser,
  removeUser,
  revokeToken,
} from './cluster-users.js';
import type {
  BrokerRegistration,
  ClusterChange,
  PartitionAssignment,
  ReportedMembership,
  TopicState,
} from './cluster-types.js';
import type { AlterTopicConfig, ClusterCommand, RecordLeadership } from './commands.js';
import type { LeadershipChange } from './leadership-change.js';
import type { LeadershipHistoryView } from './leadership-history.js';
import type { ReplicaCounts } from './replica-counts.js';
import { alterOverrides, OVERRIDE_NAMES } from './topic-config.js';
import { firstGroupOf, topicIdOf } from './topic-id.js';
import type { Users } from './users.js';

export class ClusterState {
  readonly #tables: ClusterTables;

  constructor(tables = new ClusterTables()) {
    this.#tables = tables;
  }

  /**
   * Parses the output of `toJson`.
   *
   * @throws InvariantError if the input is malformed.
   */
  static fromJson(json: unknown): ClusterState {
    return new ClusterState(tablesFromJson(json));
  }

  /** Returns the full state as JSON data. The result is identical on brokers that have applied the same entries. */
  toJson(): ClusterStateJson {
    return tablesToJson(this.#tables);
  }

  /** The cluster ID. Empty until the first command has been applied. */
  get clusterId(): string {
    return this.#tables.clusterId;
  }

  /**
   * The active feature level. Brokers must not write or send formats that require a higher level
   * (src/base/feature-level.ts).
   */
  get featureLevel(): number {
    return this.#tables.featureLevel;
  }

  /** The next Raft group ID to allocate. All lower IDs have been used. */
  get nextGroup(): number {
    return this.#tables.nextGroup;
  }

  /**
   * Returns whether the Raft group has an initial leader. An initial leader is the group's first replica, and leads
   * term 1 without an election.
   */
  hasInitialLeader(group: RaftGroupId): boolean {
    return group >= this.#tables.firstFoundedGroup;
  }

  /** The brokers in the cluster, in the order in which they were added. */
  get brokers(): ReadonlyMap<BrokerId, BrokerRegistration> {
    return this.#tables.brokers;
  }

  /**
   * Returns a broker's Kafka node ID. If the metadata does not store node IDs yet, returns the broker's future node
   * ID, which can be 0 only if `allowsZero` is true.
   */
  brokerNumber(id: BrokerId, allowsZero = false): number {
    const kept = this.#tables.brokerNumbers.get(id);
    if (kept !== undefined) return kept;
    const numbers = new BrokerNumbers();
    for (const each of this.brokers.keys()) numbers.add(each, allowsZero);
    return numbers.get(id) ?? 0;
  }

  get topics(): ReadonlyMap<string, TopicState> {
    return this.#tables.topics;
  }

  /** All partition assignments, keyed by Raft group ID. */
  get byGroup(): ReadonlyMap<RaftGroupId, PartitionAssignment> {
    return this.#tables.byGroup;
  }

  /** Partitions from before feature level 3 whose committed offsets are not in the group coordinator yet. */
  get unmigrated(): ReadonlySet<RaftGroupId> {
    return this.#tables.unmigrated;
  }

  /** Counts for the listed topics. */
  get replicaCounts(): Omit<ReplicaCounts, 'add' | 'remove'> {
    return this.#tables.replicaCounts;
  }

  /** The voters and learners of the metadata group. */
  get clusterMembership(): ReportedMembership {
    return this.#tables.clusterMembership;
  }

  /** The history of recent leader changes. */
  get leadership(): LeadershipHistoryView {
    return this.#tables.leadership;
  }

  get users(): Pick<Users, 'get' | 'ofToken' | typeof Symbol.iterator> {
    return this.#tables.users;
  }

  /** Returns false for a topic that is left out of listings, and true for any other name. */
  isListed(topic: string): boolean {
    return this.topics.get(topic)?.isUnlisted !== true;
  }

  /** Returns the partitions of all listed topics. */
  listedPartitions(): PartitionAssignment[] {
    const listed: PartitionAssignment[] = [];
    for (const { isUnlisted, partitions } of this.topics.values()) {
      if (isUnlisted !== true) for (const assignment of partitions) listed.push(assignment);
    }
    return listed;
  }

  partition(topic: string, partition: number): PartitionAssignment | undefined {
    return this.topics.get(topic)?.partitions[partition];
  }

  /** Returns the ID of a topic, or undefined if the topic does not exist. */
  topicId(topic: string): string | undefined {
    const firstGroup = this.partition(topic, 0)?.group;
    return firstGroup === undefined ? undefined : topicIdOf(this.clusterId, firstGroup);
  }

  /** Returns the name of the topic with this ID, or undefined if the topic does not exist. */
  topicById(id: string): string | undefined {
    const name = this.#tables.assignment(firstGroupOf(this.clusterId, id))?.topic;
    return name !== undefined && this.topicId(name) === id ? name : undefined;
  }

  assignment(group: RaftGroupId): PartitionAssignment | undefined {
    return this.#tables.assignment(group);
  }

  /** Returns whether the Raft group belonged to a deleted topic. Messages about such a group are ignored. */
  isDeleted(group: RaftGroupId): boolean {
    return group >= 1 && group < this.nextGroup && !this.byGroup.has(group);
  }

  /** Applies one committed command. This is deterministic, so every broker computes the same state and result. */
  apply(command: ClusterCommand): CommandOutcome {
    const tables = this.#tables;
    switch (command.kind) {
      case 'initCluster':
        if (tables.clusterId === '') tables.clusterId = command.clusterId;
        return accepted();
      case 'registerBroker':
        return registerBroker(tables, command);
      case 'addBroker':
        return addBroker(tables, command);
      case 'removeBroker':
        return removeBroker(tables, command.id);
      case 'replaceBroker':
        return replaceBroker(tables, command.id);
      case 'createTopic':
        return createTopic(tables, command);
      case 'listTopic':
        tables.listTopic(command.topic);
        return accepted();
      case 'alterTopicConfig':
        return alterTopicConfig(tables, command);
      case 'addPartitions':
        return addPartitions(tables, command);
      case 'deleteTopic':
        return deleteTopic(tables, command.topic);
      case 'reassignPartition':
        return reassignPartition(tables, command);
      case 'cancelReassignment':
        return cancelReassignment(tables, command.topic, command.partition);
      case 'membershipChanged':
        return membershipChanged(tables, command);
      case 'recordLeadership':
        return recordLeadership(tables, command);
      case 'takeProducerIds':
        return {
          result: { ok: true, firstProducerId: tables.allocateProducerIds(command.count) },
          changes: [],
        };
      case 'raiseFeatureLevel':
        tables.raiseFeatureLevel(command.level, command.allowsNodeIdZero);
        return accepted();
      case 'offsetsMigrated':
        for (const group of command.groups) tables.unmigrated.delete(group);
        return accepted();
      case 'putUser':
        return putUser(tables, command);
      case 'removeUser':
        return removeUser(tables, command);
      case 'addToken':
        return addToken(tables, command);
      case 'revokeToken':
        return revokeToken(tables, command);
      case 'changePasswords':
        return changePasswords(tables, command);
      case 'changeGrants':
        return changeGrants(tables, command);
      default:
        return unreachable(command);
    }
  }

  /** Records the metadata group's membership from the committed entry at `index`. */
  clusterMembershipCommitted(index: LogIndex, membership: Membership): readonly ClusterChange[] {
    return clusterMembershipCommitted(this.#tables, index, membership).changes;
  }
}

/** Sets and resets topic config overrides. A command that changes nothing succeeds. */
function alterTopicConfig(tables: ClusterTables, { topic, set, reset }: AlterTopicConfig): CommandOutcome {
  const known = tables.topics.get(topic);
  if (known === undefined) {
    return rejected('UNKNOWN_TOPIC_OR_PARTITION', `topic ${topic} does not exist`, { topic });
  }
  const config = alterOverrides(known.config, set, reset);
  if (OVERRIDE_NAMES.every((name) => config[name] === known.config[name])) return accepted();
  return accepted(tables.putConfig(known, config));
}

/** Topic name and partition number that identify the metadata group in the leadership history. */
const CLUSTER_PARTITION = { topic: '__cluster', partition: 0 } as const;

/** Adds reports to the leadership history in arrival order. Ignores reports for deleted Raft groups. */
function recordLeadership(tables: ClusterTables, command: RecordLeadership): CommandOutcome {
  const { leadership } = tables;
  const exists = (group: RaftGroupId): boolean => group === 0 || tables.byGroup.has(group);
  const recorded = new Map<number, LeadershipChange>();
  for (const report of command.changes) {
    const of = report.group === 0 ? CLUSTER_PARTITION : tables.assignment(report.group);
    const change = of && leadership.record(report, of, exists);
    if (change !== undefined) recorded.set(change.sequence, change);
  }
  for (const report of command.firstWrites) {
    const change = leadership.firstWrite(report);
    if (change !== undefined) recorded.set(change.sequence, change);
  }
  if (recorded.size === 0) return accepted();
  return accepted({ kind: 'leadershipRecorded', leadership: [...recorded.values()] });
}
