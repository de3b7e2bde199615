/**
 * The mutable tables of the cluster metadata, with methods that keep them consistent.
 *
 * Only the command handlers in this directory modify the tables. Other code reads them through `ClusterState`.
 */

import { BrokerNumbers } from './broker-numbers.js';
import { FEATURE_LEVEL_FIRST, hasFeature } from '../base/feature-level.js';
import { invariant } from '../base/invariant.js';
import { asRaftGroupId, asLogIndex, type BrokerId, type RaftGroupId } from '../raft/types.js';
import type { CommandResult, CommandErrorReason } from './commands.js';
import { isBrokerUnused, hasNoMemberships } from './desired.js';
import { LeadershipHistory } from './leadership-history.js';
import { ReplicaCounts } from './replica-counts.js';
import type { TopicOverrides } from './topic-config.js';
import { Users } from './users.js';
import type {
  BrokerRegistration,
  ClusterChange,
  PartitionAssignment,
  ReportedMembership,
  TopicState,
} from './cluster-types.js';

/** The result of applying a metadata command, and the changes that it made. */
export interface CommandOutcome {
  readonly result: CommandResult;
  /** The changes in the order they were made. Empty if nothing changed. */
  readonly changes: readonly ClusterChange[];
}

/** Builds the outcome of a successful command. */
export function accepted(...changes: readonly ClusterChange[]): CommandOutcome {
  return { result: { ok: true }, changes };
}

/** Builds the outcome of a rejected command, which changes nothing. */
export function rejected(
  reason: CommandErrorReason,
  message: string,
  metadata: Readonly<Record<string, string>>,
): CommandOutcome {
  return { result: { ok: false, reason, message, metadata }, changes: [] };
}

export class ClusterTables {
  clusterId = '';
  featureLevel = FEATURE_LEVEL_FIRST;
  /**
   * The next Raft group ID. IDs are never reused, so a delayed message for a deleted group cannot reach a new one.
   */
  nextGroup = 1;
  /** ID of the first Raft group that has an initial leader. Set when the cluster reaches feature level 2. */
  firstFoundedGroup = Infinity;
  /** The next producer ID. IDs are never reused. They start at 1 because proto3 JSON omits a zero value. */
  nextProducerId = 1;
  /**
   * The membership of the metadata group. Until the first membership entry is committed, `index` is 0 and `voters`
   * lists the initial brokers that have registered.
   */
  clusterMembership: ReportedMembership = { index: asLogIndex(0), voters: [], learners: [] };
  readonly brokers = new Map<BrokerId, BrokerRegistration>();
  /** Kafka node IDs. Empty below feature level 2. */
  brokerNumbers = new BrokerNumbers();
  readonly topics = new Map<string, TopicState>();
  readonly byGroup = new Map<RaftGroupId, PartitionAssignment>();
  /** Partitions from before feature level 3 whose committed offsets are not in the group coordinator yet. */
  readonly unmigrated = new Set<RaftGroupId>();
  readonly replicaCounts = new ReplicaCounts();
  leadership = new LeadershipHistory();
  readonly users = new Users();

  assignment(group: RaftGroupId): PartitionAssignment | undefined {
    return this.byGroup.get(group);
  }

  allocateGroupId(): RaftGroupId {
    const group = asRaftGroupId(this.nextGroup);
    this.nextGroup += 1;
    return group;
  }

  /** Allocates `count` producer IDs and returns the first. */
  allocateProducerIds(count: number): number {
    const first = this.nextProducerId;
    this.nextProducerId += count;
    return first;
  }

  /**
   * Stores a topic and indexes its new partitions.
   *
   * @param before The topic's existing partitions, when partitions are being added.
   */
  addTopic(topic: TopicState, before: readonly PartitionAssignment[] = []): void {
    this.topics.set(topic.topic, { ...topic, partitions: [...before, ...topic.partitions] });
    for (const assignment of topic.partitions) {
      this.byGroup.set(assignment.group, assignment);
      if (topic.isUnlisted !== true) this.replicaCounts.add(assignment);
    }
  }

  listTopic(name: string): void {
    const known = this.topics.get(name);
    if (known?.isUnlisted !== true) return;
    const { topic, replicationFactor, config, partitions } = known;
    this.addTopic({ topic, replicationFactor, config, partitions });
  }

  putConfig(before: TopicState, config: TopicOverrides): ClusterChange {
    const topic = { ...before, config };
    this.topics.set(topic.topic, topic);
    return { kind: 'topicConfigChanged', topic };
  }

  deleteTopic(topic: TopicState): void {
    this.topics.delete(topic.topic);
    for (const assignment of topic.partitions) {
      this.byGroup.delete(assignment.group);
      this.unmigrated.delete(assignment.group);
      if (topic.isUnlisted !== true) this.replicaCounts.remove(assignment);
      this.leadership.groupDeleted(assignment.group);
    }
  }

  putBroker(broker: BrokerRegistration): ClusterChange {
    this.brokers.set(broker.id, broker);
    if (hasFeature(this, 'brokerNumbers')) this.brokerNumbers.add(broker.id, hasFeature(this, 'nodeIdZero'));
    return { kind: 'brokerChanged', broker };
  }

  raiseFeatureLevel(level: number, allowsNodeIdZero = false): void {
    const hadCoordinator = hasFeature(this, 'groupCoordinator');
    this.featureLevel = Math.max(this.featureLevel, level);
    if (hasFeature(this, 'initialLeaders')) {
      this.firstFoundedGroup = Math.min(this.firstFoundedGroup, this.nextGroup);
    }
    if (hasFeature(this, 'brokerNumbers'))
      for (const id of this.brokers.keys()) this.brokerNumbers.add(id, allowsNodeIdZero);
    if (!hadCoordinator && hasFeature(this, 'groupCoordinator')) {
      for (const group of this.byGroup.keys()) this.unmigrated.add(group);
    }
  }

  putAssignment(after: PartitionAssignment): ClusterChange {
    const before = this.byGroup.get(after.group);
    const topic = this.topics.get(after.topic);
    invariant(
      before !== undefined && topic !== undefined,
      'cannot update the replica assignment: the topic or partition does not exist',
      {
        group: after.group,
      },
    );
    this.byGroup.set(after.group, after);
    if (topic.isUnlisted !== true) {
      this.replicaCounts.remove(before);
      this.replicaCounts.add(after);
    }
    const partitions = topic.partitions.map((partition) => (partition === before ? after : partition));
    this.topics.set(after.topic, { ...topic, partitions });
    return { kind: 'assignmentChanged', before, after };
  }

  /**
   * Advances broker statuses after an assignment or membership change:
   * - When a `REPLACING` broker has left all Raft groups, its incarnation is cleared and it becomes `JOINING`.
   * - If a delayed membership report lists a `JOINING` broker, the broker returns to `REPLACING`. A `JOINING`
   *   broker must not be a member of any Raft group (B34).
   * - A `REMOVING` broker with no memberships or assignments is deleted.
   */
  advanceBrokerStatuses(): ClusterChange[] {
    const changes: ClusterChange[] = [];
    for (const broker of [...this.brokers.values()]) {
      if (broker.status === 'REPLACING' && hasNoMemberships(this, broker.id)) {
        changes.push(this.putBroker({ ...broker, incarnation: '', status: 'JOINING' }));
      } else if (broker.status === 'JOINING' && !hasNoMemberships(this, broker.id)) {
        changes.push(this.putBroker({ ...broker, status: 'REPLACING' }));
      } else if (broker.status === 'REMOVING' && isBrokerUnused(this, broker.id)) {
        this.brokers.delete(broker.id);
        this.brokerNumbers.delete(broker.id);
        changes.push({ kind: 'brokerGone', broker });
      }
    }
    return changes;
  }
}
