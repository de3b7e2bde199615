/** The handlers of all supported Kafka APIs, by API key. The ApiVersions response is generated from this list. */

import { createAcls, deleteAcls, describeAcls } from './admin/acls.js';
import { alterClientQuotas, describeClientQuotas } from './admin/client-quotas.js';
import { describeQuorum } from './admin/quorum.js';
import { alterUserScramCredentials, describeUserScramCredentials } from './admin/scram-credentials.js';
import { describeTopicPartitions } from './admin/topic-partitions.js';
import { apiVersions } from './handlers/api-versions.js';
import { alterReplicaLogDirs, describeCluster, describeLogDirs } from './handlers/cluster.js';
import { alterConfigs, describeConfigs, incrementalAlterConfigs } from './handlers/configs.js';
import { consumerGroupDescribe, consumerGroupHeartbeat } from './handlers/consumer-groups.js';
import { fetch } from './handlers/fetch.js';
import { findCoordinator, heartbeat, joinGroup, leaveGroup, syncGroup } from './handlers/group-members.js';
import { offsetCommit, offsetFetch } from './handlers/group-offsets.js';
import { deleteGroups, describeGroups, listGroups, offsetDelete } from './handlers/groups.js';
import { initProducerId } from './handlers/init-producer-id.js';
import { listOffsets, offsetForLeaderEpoch } from './handlers/list-offsets.js';
import { saslAuthenticate, saslHandshake } from './handlers/sasl.js';
import { metadata } from './handlers/metadata.js';
import {
  alterPartitionReassignments,
  createPartitions,
  deleteRecords,
  electLeaders,
  listPartitionReassignments,
} from './handlers/partitions.js';
import { chunkedProduce } from './handlers/large-produce.js';
import { createTopics, deleteTopics } from './handlers/topics.js';
import type { ApiHandler } from './handlers/handler.js';

const ALL: readonly ApiHandler[] = [
  chunkedProduce,
  fetch,
  listOffsets,
  offsetForLeaderEpoch,
  metadata,
  apiVersions(() => ALL),
  saslHandshake,
  saslAuthenticate,
  createTopics,
  deleteTopics,
  initProducerId,
  findCoordinator,
  joinGroup,
  syncGroup,
  heartbeat,
  leaveGroup,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
  offsetCommit,
  offsetFetch,
  listGroups,
  describeGroups,
  deleteGroups,
  offsetDelete,
  describeConfigs,
  alterConfigs,
  incrementalAlterConfigs,
  createPartitions,
  deleteRecords,
  describeCluster,
  describeLogDirs,
  alterReplicaLogDirs,
  describeQuorum,
  describeTopicPartitions,
  describeAcls,
  createAcls,
  deleteAcls,
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
  electLeaders,
  alterPartitionReassignments,
  listPartitionReassignments,
];

export const API_HANDLERS: ReadonlyMap<number, ApiHandler> = new Map(ALL.map((each) => [each.api.key, each]));
