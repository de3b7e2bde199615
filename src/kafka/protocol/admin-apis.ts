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
  nullableString,
  saturatingInt64,
  string,
  throttleTimeMs,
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

export const DESCRIBE_ACLS = api({
  key: 29,
  versions: [1, 3],
  flexible: 2,
  request: {
    resourceTypeFilter: int8(),
    resourceNameFilter: nullableString(),
    patternTypeFilter: int8(),
    principalFilter: nullableString(),
    hostFilter: nullableString(),
    operation: int8(),
    permissionType: int8(),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    ...ERROR,
    resources: array({
      ...RESOURCE,
      patternType: int8(),
      acls: array({ principal: string(), host: string(), operation: int8(), permissionType: int8() }),
    }),
  },
});

const PARTITION_ERROR = { partitionIndex: int32(), ...ERROR };

export const ALTER_PARTITION_REASSIGNMENTS = api({
  key: 45,
  versions: [0, 0],
  flexible: 0,
  request: {
    timeoutMs: int32(),
    topics: array({
      name: string(),
      partitions: array({ partitionIndex: int32(), replicas: nullableArray(int32()) }),
    }),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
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
