/**
 * What each operation asks of its caller. The service checks it before the operation runs; one that is missing here does not
 * compile. Of what stands in the parts of a request, or of a result, the operation itself asks `call.access`.
 */

import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import type { Access, Asked } from './access.js';

/** Throws what `Access.check` does. */
export type Rule<Request> = (access: Access, request: Request) => void;

interface OfTopic {
  readonly topic: string;
}

const onTopic =
  (asked: Asked): Rule<OfTopic> =>
  (access, { topic }) =>
    access.check(asked, topic);

const onGroup =
  (asked: Asked): Rule<{ readonly group: string }> =>
  (access, { group }) =>
    access.check(asked, group);

/** On the cluster; or on any topic or group at all, where the operation looks at each by itself. */
const anywhere =
  (asked: Asked): Rule<unknown> =>
  (access) =>
    access.check(asked);

const anybody: Rule<unknown> = () => undefined;

/** A group may read, and so commit, only what its member may read; what says that there is a group belongs to the group. */
function checkRead(access: Access, topics: readonly OfTopic[]): void {
  for (const { topic } of topics) if (topic !== GROUPS_TOPIC) access.check('read', topic);
}

function checkDescribe(access: Access, topics: Iterable<string>): void {
  for (const topic of new Set(topics)) access.check('describe', topic);
}

interface CommittingRequest {
  readonly group: string;
  readonly offsets: readonly OfTopic[];
}

interface GroupPartitions {
  readonly group: string;
  readonly partitions: readonly OfTopic[];
}

export const RIGHTS_ASKED = {
  produce: onTopic('write'),
  openProduceStream: anywhere('write'),
  initProducer: anywhere('write'),
  fetch: onTopic('read'),
  /** Each partition has an answer of its own. */
  fetchPartitions: anybody,
  consume: onTopic('read'),
  listOffset: onTopic('describe'),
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
  listGroups: anywhere('connect'),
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
  commitAsMember: onGroup('use'),
  committedOffsets: onGroup('describeGroup'),
  coordinatedGroups: anybody,
  describeGroup: onGroup('describeGroup'),
  listMembers: onGroup('describeGroup'),
  deleteGroup: onGroup('use'),

  partitionLeader: onTopic('describe'),
  explainLeader: onTopic('describe'),
  watchLeadership: (access: Access, { topics }: { readonly topics: readonly string[] }) => {
    access.check('connect');
    checkDescribe(access, topics);
  },
  listFailovers: (access: Access, { topic }: { readonly topic?: string | undefined }) =>
    topic === undefined ? access.check('connect') : access.check('describe', topic),
  partitionFailover: anywhere('admin'),
  transferLeadership: anywhere('admin'),

  createTopic: onTopic('manage'),
  addPartitions: onTopic('manage'),
  deleteTopic: onTopic('manage'),
  alterTopicConfig: onTopic('manage'),
  describeTopic: onTopic('describe'),
  describeReplication: onTopic('describe'),
  describeLogs: onTopic('describe'),
  listTopics: anywhere('connect'),
  metadata: (access: Access, { topics }: { readonly topics: readonly string[] }) => {
    access.check('connect');
    checkDescribe(access, topics);
  },
  clusterMap: anywhere('connect'),
  /** As with Kafka, whoever may see no topic finds none. */
  lookUpTopics: anybody,

  /** Kafka's clients ask for the brokers before they can be told that they may do nothing. */
  describeMembers: anybody,
  /** Clients learn from it where the brokers are. */
  describeCluster: anywhere('connect'),
  describeHealth: anywhere('monitor'),
  listBrokers: anywhere('monitor'),
  listReassignments: anywhere('monitor'),
  addBroker: anywhere('admin'),
  removeBroker: anywhere('admin'),
  replaceBroker: anywhere('admin'),
  checkBrokerStop: anywhere('monitor'),
  reassignPartition: anywhere('admin'),
  cancelReassignment: anywhere('admin'),

  beginLogin: anybody,
  followLogin: anybody,
  addUser: anywhere('admin'),
  removeUser: anywhere('admin'),
  listUsers: anywhere('admin'),
  createToken: anywhere('admin'),
  revokeToken: anywhere('admin'),
  changeGrants: anywhere('admin'),
};
