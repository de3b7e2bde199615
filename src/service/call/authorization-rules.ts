/**
 * The authorization rule for each operation. The service applies the rule before running the operation. An
 * operation without a rule is a compile error. An operation can also use `call.access` to authorize individual
 * resources or to filter results.
 */

import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import type { Access, Action } from './access.js';

/** Authorizes a request. Throws the errors of `Access.check`. */
export type Rule<Request> = (access: Access, request: Request) => void;

interface TopicScoped {
  readonly topic: string;
}

const onTopic =
  (action: Action): Rule<TopicScoped> =>
  (access, { topic }) =>
    access.check(action, topic);

const onGroup =
  (action: Action): Rule<{ readonly group: string }> =>
  (access, { group }) =>
    access.check(action, group);

/**
 * Creates a rule that does not check a specific resource. For a cluster action, the rule requires the cluster
 * permission. For a topic or group action, a permission on any topic or group is sufficient, and the operation must
 * authorize each resource itself.
 */
const onAnyResource =
  (action: Action): Rule<unknown> =>
  (access) =>
    access.check(action);

const allowAll: Rule<unknown> = () => undefined;

/**
 * Requires read permission on each topic in a request that commits or deletes offsets. `__consumer_offsets` is
 * exempt, because permission on a consumer group covers that group's entry in the topic.
 */
function checkRead(access: Access, topics: readonly TopicScoped[]): void {
  for (const { topic } of topics) if (topic !== GROUPS_TOPIC) access.check('read', topic);
}

function checkDescribe(access: Access, topics: Iterable<string>): void {
  for (const topic of new Set(topics)) access.check('describe', topic);
}

interface CommittingRequest {
  readonly group: string;
  readonly offsets: readonly TopicScoped[];
}

interface GroupPartitions {
  readonly group: string;
  readonly partitions: readonly TopicScoped[];
}

export const AUTHORIZATION_RULES = {
  produce: onTopic('write'),
  openProduceStream: onAnyResource('write'),
  initProducer: onAnyResource('write'),
  fetch: onTopic('read'),
  /** The operation authorizes each partition separately and returns per-partition errors. */
  fetchPartitions: allowAll,
  consume: onTopic('read'),
  listOffset: onTopic('describe'),
  endOfEpoch: onTopic('describe'),
  deleteRecords: onTopic('manage'),

  commitOffsets: (access: Access, { group, offsets }: CommittingRequest) => {
    access.check('use', group);
    checkRead(access, offsets);
  },
  deleteOffsets: (access: Access, { group, partitions }: GroupPartitions) => {
    access.check('use', group);
    checkRead(access, partitions);
  },
  fetchOffsets: (access: Access, { partitions }: GroupPartitions) => {
    checkDescribe(
      access,
      partitions.map(({ topic }) => topic),
    );
  },
  listGroups: onAnyResource('connect'),
  describeGroupLag: onGroup('describeGroup'),
  findGroup: onGroup('describeGroup'),
  findCoordinator: onGroup('describeGroup'),
  openGroupStream: (
    access: Access,
    { group, topics }: { readonly group: string; readonly topics: readonly string[] },
  ) => {
    access.check('use', group);
    for (const topic of topics) access.check('read', topic);
  },
  joinGroup: onGroup('use'),
  syncGroup: onGroup('use'),
  heartbeatGroup: onGroup('use'),
  leaveGroup: onGroup('use'),
  consumerGroupHeartbeat: onGroup('use'),
  describeConsumerGroup: onGroup('describeGroup'),
  commitAsMember: onGroup('use'),
  committedOffsets: onGroup('describeGroup'),
  coordinatedGroups: allowAll,
  describeGroup: onGroup('describeGroup'),
  listMembers: onGroup('describeGroup'),
  deleteGroup: onGroup('use'),
  deleteGroupOffsets: onGroup('use'),

  partitionLeader: onTopic('describe'),
  explainLeader: onTopic('describe'),
  watchLeadership: (access: Access, { topics }: { readonly topics: readonly string[] }) => {
    access.check('connect');
    checkDescribe(access, topics);
  },
  listFailovers: (access: Access, { topic }: { readonly topic?: string | undefined }) =>
    topic === undefined ? access.check('connect') : access.check('describe', topic),
  partitionFailover: onAnyResource('admin'),
  transferLeadership: onAnyResource('admin'),

  createTopic: onTopic('manage'),
  addPartitions: onTopic('manage'),
  deleteTopic: onTopic('manage'),
  alterTopicConfig: onTopic('manage'),
  describeTopic: onTopic('describe'),
  describeReplication: onTopic('describe'),
  describeLogs: onTopic('describe'),
  listTopics: onAnyResource('connect'),
  metadata: (access: Access, { topics }: { readonly topics: readonly string[] }) => {
    access.check('connect');
    checkDescribe(access, topics);
  },
  clusterMap: onAnyResource('connect'),
  /** As in Kafka, a caller without topic permissions gets an empty list instead of an error. */
  lookUpTopics: allowAll,

  /** Kafka clients must fetch the broker list before they can receive an authorization error. */
  describeMembers: allowAll,
  /** Returns only the caller's own permissions. */
  describeAccess: allowAll,
  /** Clients use this operation to discover the brokers, so any permission is sufficient. */
  describeCluster: onAnyResource('connect'),
  describeHealth: onAnyResource('monitor'),
  listBrokers: onAnyResource('monitor'),
  listReassignments: onAnyResource('monitor'),
  describeQuorum: onAnyResource('monitor'),
  /** Serves AlterReplicaLogDirs, which is part of a reassignment. */
  hostsReplica: onAnyResource('admin'),
  addBroker: onAnyResource('admin'),
  removeBroker: onAnyResource('admin'),
  replaceBroker: onAnyResource('admin'),
  checkBrokerStop: onAnyResource('monitor'),
  reassignPartition: onAnyResource('admin'),
  cancelReassignment: onAnyResource('admin'),

  beginLogin: allowAll,
  followLogin: allowAll,
  addUser: onAnyResource('admin'),
  removeUser: onAnyResource('admin'),
  listUsers: onAnyResource('admin'),
  createToken: onAnyResource('admin'),
  revokeToken: onAnyResource('admin'),
  setPassword: onAnyResource('admin'),
  deletePassword: onAnyResource('admin'),
  alterScramCredentials: onAnyResource('admin'),
  changeGrants: onAnyResource('admin'),
};
