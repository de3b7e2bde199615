/**
 * Schemas of the Kafka admin APIs for configs, partitions, log directories and the cluster. `versions` is the range
 * that the broker advertises.
 */

import {
  api,
  array,
  bool,
  int16,
  int32,
  int64,
  int8,
  nullableArray,
  nullableNested,
  nullableString,
  saturatingInt64,
  string,
  throttleTimeMs,
  uint16,
  uuid,
} from './schema.js';

const RESOURCE = { resourceType: int8(), resourceName: string() };
const ERROR = { errorCode: int16(), errorMessage: nullableString() };

export const DESCRIBE_CONFIGS = api({
  key: 32,
  versions: [1, 4],
  flexible: 4,
  request: {
    resources: array({ ...RESOURCE, configurationKeys: nullableArray(string()) }),
    includeSynonyms: bool(),
    includeDocumentation: bool({ since: 3 }),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    results: array({
      ...ERROR,
      ...RESOURCE,
      configs: array({
        name: string(),
        value: nullableString(),
        readOnly: bool(),
        configSource: int8(),
        isSensitive: bool(),
        synonyms: array({ name: string(), value: nullableString(), source: int8() }),
        configType: int8({ since: 3 }),
        documentation: nullableString({ since: 3 }),
      }),
    }),
  },
});

export const ALTER_CONFIGS = api({
  key: 33,
  versions: [0, 2],
  flexible: 2,
  request: {
    resources: array({ ...RESOURCE, configs: array({ name: string(), value: nullableString() }) }),
    validateOnly: bool(),
  },
  response: { throttleTimeMs: throttleTimeMs(), responses: array({ ...ERROR, ...RESOURCE }) },
});

export const INCREMENTAL_ALTER_CONFIGS = api({
  key: 44,
  versions: [0, 1],
  flexible: 1,
  request: {
    resources: array({
      ...RESOURCE,
      configs: array({ name: string(), configOperation: int8(), value: nullableString() }),
    }),
    validateOnly: bool(),
  },
  response: { throttleTimeMs: throttleTimeMs(), responses: array({ ...ERROR, ...RESOURCE }) },
});

export const CREATE_PARTITIONS = api({
  key: 37,
  versions: [0, 3],
  flexible: 2,
  request: {
    topics: array({
      name: string(),
      count: int32(),
      assignments: nullableArray({ brokerIds: array(int32()) }),
    }),
    timeoutMs: int32(),
    validateOnly: bool(),
  },
  response: { throttleTimeMs: throttleTimeMs(), results: array({ name: string(), ...ERROR }) },
});

export const DELETE_RECORDS = api({
  key: 21,
  versions: [0, 2],
  flexible: 2,
  request: {
    topics: array({
      name: string(),
      partitions: array({ partitionIndex: int32(), offset: saturatingInt64() }),
    }),
    timeoutMs: int32(),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    topics: array({
      name: string(),
      partitions: array({ partitionIndex: int32(), lowWatermark: int64(), errorCode: int16() }),
    }),
  },
});

export const DESCRIBE_CLUSTER = api({
  key: 60,
  versions: [0, 1],
  flexible: 0,
  request: { includeClusterAuthorizedOperations: bool(), endpointType: int8({ since: 1 }) },
  response: {
    throttleTimeMs: throttleTimeMs(),
    ...ERROR,
    endpointType: int8({ since: 1 }),
    clusterId: string(),
    controllerId: int32(),
    brokers: array({ brokerId: int32(), host: string(), port: int32(), rack: nullableString() }),
    clusterAuthorizedOperations: int32(),
  },
});

export const DESCRIBE_LOG_DIRS = api({
  key: 35,
  versions: [1, 4],
  flexible: 2,
  request: { topics: nullableArray({ topic: string(), partitions: array(int32()) }) },
  response: {
    throttleTimeMs: throttleTimeMs(),
    errorCode: int16({ since: 3 }),
    results: array({
      errorCode: int16(),
      logDir: string(),
      topics: array({
        name: string(),
        partitions: array({
          partitionIndex: int32(),
          partitionSize: int64(),
          offsetLag: int64(),
          isFutureKey: bool(),
        }),
      }),
      totalBytes: int64({ since: 4 }),
      usableBytes: int64({ since: 4 }),
    }),
  },
});

export const ALTER_REPLICA_LOG_DIRS = api({
  key: 34,
  versions: [1, 2],
  flexible: 2,
  request: { dirs: array({ path: string(), topics: array({ name: string(), partitions: array(int32()) }) }) },
  response: {
    throttleTimeMs: throttleTimeMs(),
    results: array({
      topicName: string(),
      partitions: array({ partitionIndex: int32(), errorCode: int16() }),
    }),
  },
});

const REPLICA_STATE = {
  replicaId: int32(),
  replicaDirectoryId: uuid({ since: 2 }),
  logEndOffset: int64(),
  lastFetchTimestamp: int64({ since: 1 }),
  lastCaughtUpTimestamp: int64({ since: 1 }),
};

export const DESCRIBE_QUORUM = api({
  key: 55,
  versions: [0, 2],
  flexible: 0,
  request: { topics: array({ topicName: string(), partitions: array({ partitionIndex: int32() }) }) },
  response: {
    errorCode: int16(),
    errorMessage: nullableString({ since: 2 }),
    topics: array({
      topicName: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: nullableString({ since: 2 }),
        leaderId: int32(),
        leaderEpoch: int32(),
        highWatermark: int64(),
        currentVoters: array(REPLICA_STATE),
        observers: array(REPLICA_STATE),
      }),
    }),
    nodes: array(
      { nodeId: int32(), listeners: array({ name: string(), host: string(), port: uint16() }) },
      { since: 2 },
    ),
  },
});

const CURSOR = { topicName: string(), partitionIndex: int32() };

export const DESCRIBE_TOPIC_PARTITIONS = api({
  key: 75,
  versions: [0, 0],
  flexible: 0,
  request: {
    topics: array({ name: string() }),
    responsePartitionLimit: int32(),
    cursor: nullableNested(CURSOR),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    topics: array({
      errorCode: int16(),
      name: nullableString(),
      topicId: uuid(),
      isInternal: bool(),
      partitions: array({
        errorCode: int16(),
        partitionIndex: int32(),
        leaderId: int32(),
        leaderEpoch: int32(),
        replicaNodes: array(int32()),
        isrNodes: array(int32()),
        eligibleLeaderReplicas: nullableArray(int32()),
        lastKnownElr: nullableArray(int32()),
        offlineReplicas: array(int32()),
      }),
      topicAuthorizedOperations: int32(),
    }),
    nextCursor: nullableNested(CURSOR),
  },
});

const PARTITION_ERROR = { partitionIndex: int32(), ...ERROR };

export const ALTER_PARTITION_REASSIGNMENTS = api({
  key: 45,
  versions: [0, 1],
  flexible: 0,
  request: {
    timeoutMs: int32(),
    allowReplicationFactorChange: bool({ since: 1 }),
    topics: array({
      name: string(),
      partitions: array({ partitionIndex: int32(), replicas: nullableArray(int32()) }),
    }),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    allowReplicationFactorChange: bool({ since: 1 }),
    ...ERROR,
    responses: array({ name: string(), partitions: array(PARTITION_ERROR) }),
  },
});

export const LIST_PARTITION_REASSIGNMENTS = api({
  key: 46,
  versions: [0, 0],
  flexible: 0,
  request: {
    timeoutMs: int32(),
    topics: nullableArray({ name: string(), partitionIndexes: array(int32()) }),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    ...ERROR,
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        replicas: array(int32()),
        addingReplicas: array(int32()),
        removingReplicas: array(int32()),
      }),
    }),
  },
});

export const ELECT_LEADERS = api({
  key: 43,
  versions: [0, 2],
  flexible: 2,
  request: {
    electionType: int8({ since: 1 }),
    topicPartitions: nullableArray({ topic: string(), partitions: array(int32()) }),
    timeoutMs: int32(),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    errorCode: int16({ since: 1 }),
    replicaElectionResults: array({
      topic: string(),
      partitionResult: array({ partitionId: int32(), ...ERROR }),
    }),
  },
});
