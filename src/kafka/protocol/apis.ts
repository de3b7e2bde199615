/**
 * Schemas of the core Kafka APIs for producing, fetching and metadata, following Apache Kafka's message
 * definitions. `versions` is the range that the broker advertises; docs/KAFKA.md explains the ranges.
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
  nullableBytes,
  nullableString,
  saturatingInt64,
  string,
  pieces,
  tagged,
  taggedArray,
  throttleTimeMs,
  uuid,
} from './schema.js';

/**
 * Sentinel value for an authorized operations field. It means that the response does not list the authorized
 * operations.
 */
export const AUTHORIZED_OPERATIONS_OMITTED = -(2 ** 31);

const ENDPOINT = { nodeId: int32(), host: string(), port: int32(), rack: nullableString() };
const LEADER = { leaderId: int32(), leaderEpoch: int32() };

export const API_VERSIONS = api({
  key: 18,
  versions: [0, 4],
  flexible: 3,
  request: { clientSoftwareName: string({ since: 3 }), clientSoftwareVersion: string({ since: 3 }) },
  response: {
    errorCode: int16(),
    apiKeys: array({ apiKey: int16(), minVersion: int16(), maxVersion: int16() }),
    throttleTimeMs: throttleTimeMs({ since: 1 }),
  },
});

export const METADATA = api({
  key: 3,
  versions: [0, 13],
  flexible: 9,
  request: {
    topics: nullableArray(
      { topicId: uuid({ since: 10 }), name: nullableString({ nullSince: 10 }) },
      { nullSince: 1 },
    ),
    allowAutoTopicCreation: bool({ since: 4 }),
    includeClusterAuthorizedOperations: bool({ since: 8, until: 10 }),
    includeTopicAuthorizedOperations: bool({ since: 8 }),
  },
  response: {
    throttleTimeMs: throttleTimeMs({ since: 3 }),
    brokers: array({ nodeId: int32(), host: string(), port: int32(), rack: nullableString({ since: 1 }) }),
    clusterId: nullableString({ since: 2 }),
    controllerId: int32({ since: 1 }),
    topics: array({
      errorCode: int16(),
      name: nullableString({ nullSince: 12 }),
      topicId: uuid({ since: 10 }),
      isInternal: bool({ since: 1 }),
      partitions: array({
        errorCode: int16(),
        partitionIndex: int32(),
        leaderId: int32(),
        leaderEpoch: int32({ since: 7 }),
        replicaNodes: array(int32()),
        isrNodes: array(int32()),
        offlineReplicas: array(int32(), { since: 5 }),
      }),
      topicAuthorizedOperations: int32({ since: 8 }),
    }),
    clusterAuthorizedOperations: int32({ since: 8, until: 10 }),
    errorCode: int16({ since: 13 }),
  },
});

export const PRODUCE = api({
  key: 0,
  versions: [0, 10],
  flexible: 9,
  request: {
    transactionalId: nullableString({ since: 3 }),
    acks: int16(),
    timeoutMs: int32(),
    topics: array({
      name: string(),
      partitions: array({ index: int32(), records: nullableBytes() }),
    }),
  },
  response: {
    responses: array({
      name: string(),
      partitions: array({
        index: int32(),
        errorCode: int16(),
        baseOffset: int64(),
        logAppendTimeMs: int64({ since: 2 }),
        logStartOffset: int64({ since: 5 }),
        recordErrors: array({ batchIndex: int32(), batchIndexErrorMessage: nullableString() }, { since: 8 }),
        errorMessage: nullableString({ since: 8 }),
        currentLeader: tagged(0, LEADER, { since: 10 }),
      }),
    }),
    throttleTimeMs: throttleTimeMs({ since: 1 }),
    nodeEndpoints: taggedArray(0, ENDPOINT, { since: 10 }),
  },
});

export const FETCH = api({
  key: 1,
  versions: [4, 16],
  flexible: 12,
  request: {
    replicaId: int32({ until: 14 }),
    maxWaitMs: int32(),
    minBytes: int32(),
    maxBytes: int32(),
    isolationLevel: int8(),
    sessionId: int32({ since: 7 }),
    sessionEpoch: int32({ since: 7 }),
    topics: array({
      topic: string({ until: 12 }),
      topicId: uuid({ since: 13 }),
      partitions: array({
        partition: int32(),
        currentLeaderEpoch: int32({ since: 9 }),
        fetchOffset: saturatingInt64(),
        lastFetchedEpoch: int32({ since: 12 }),
        logStartOffset: int64({ since: 5 }),
        partitionMaxBytes: int32(),
      }),
    }),
    forgottenTopicsData: array(
      { topic: string({ until: 12 }), topicId: uuid({ since: 13 }), partitions: array(int32()) },
      { since: 7 },
    ),
    rackId: string({ since: 11 }),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    errorCode: int16({ since: 7 }),
    sessionId: int32({ since: 7 }),
    responses: array({
      topic: string({ until: 12 }),
      topicId: uuid({ since: 13 }),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        highWatermark: int64(),
        lastStableOffset: int64(),
        logStartOffset: int64({ since: 5 }),
        currentLeader: tagged(1, LEADER, { since: 12 }),
        abortedTransactions: nullableArray({ producerId: int64(), firstOffset: int64() }),
        preferredReadReplica: int32({ since: 11 }),
        records: pieces(),
      }),
    }),
    nodeEndpoints: taggedArray(0, ENDPOINT, { since: 16 }),
  },
});

export const LIST_OFFSETS = api({
  key: 2,
  versions: [1, 7],
  flexible: 6,
  request: {
    replicaId: int32(),
    isolationLevel: int8({ since: 2 }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        currentLeaderEpoch: int32({ since: 4 }),
        timestamp: saturatingInt64(),
      }),
    }),
  },
  response: {
    throttleTimeMs: throttleTimeMs({ since: 2 }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        timestamp: int64(),
        offset: int64(),
        leaderEpoch: int32({ since: 4 }),
      }),
    }),
  },
});

export const OFFSET_FOR_LEADER_EPOCH = api({
  key: 23,
  versions: [2, 4],
  flexible: 4,
  request: {
    replicaId: int32({ since: 3 }),
    topics: array({
      topic: string(),
      partitions: array({ partition: int32(), currentLeaderEpoch: int32(), leaderEpoch: int32() }),
    }),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    topics: array({
      topic: string(),
      partitions: array({ errorCode: int16(), partition: int32(), leaderEpoch: int32(), endOffset: int64() }),
    }),
  },
});

export const INIT_PRODUCER_ID = api({
  key: 22,
  versions: [0, 4],
  flexible: 2,
  request: {
    transactionalId: nullableString(),
    transactionTimeoutMs: int32(),
    producerId: int64({ since: 3 }),
    producerEpoch: int16({ since: 3 }),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    errorCode: int16(),
    producerId: int64(),
    producerEpoch: int16(),
  },
});
