/** Handlers for the leader lookup, failover, metadata, produce and fetch requests. */
import type { ConsumedRecord, FetchOptions, PartitionInfo } from '../client/types/types.js';
import { handler } from './handler.js';
import type { JsonObject } from './json-writer.js';
import {
  fetchBody,
  metadataRequestBody,
  partitionFailoverBody,
  partitionLeaderBody,
  produceBody,
} from './messages.js';
import { fromRecordBytes, toRecordBytes } from './record-json.js';

/** Handles `partition_leader` by returning the partition's leader, followers and term. */
export const partitionLeader = handler(
  partitionLeaderBody,
  async (ref, { client, autoCreator, deadline }) => {
    const found = await autoCreator.run(ref, deadline, (options) => client.partitionLeader(ref, options));
    return {
      type: 'partition_leader_ok',
      fields: { leader: found.leader, followers: found.followers, term: found.term },
    };
  },
);

/** Handles `partition_failover` by moving the partition's leadership away from `failed_leader`. */
export const partitionFailover = handler(
  partitionFailoverBody,
  async ({ topic, partition, failed_leader: failedLeader }, { client, autoCreator, deadline }) => {
    const request = { topic, partition, failedLeader };
    const result = await autoCreator.run(request, deadline, (options) =>
      client.partitionFailover(request, options),
    );
    return {
      type: 'partition_failover_ok',
      fields: { new_leader: result.newLeader, new_term: result.newTerm, failover_ms: result.failoverMs },
    };
  },
);

/**
 * Handles `metadata_request` by returning brokers and partition leaders. If `topics` is missing, null or empty, all
 * topics are returned.
 */
export const metadataRequest = handler(metadataRequestBody, async ({ topics }, { client, deadline }) => {
  const metadata = await client.metadata(topics ?? [], deadline.call());
  return {
    type: 'metadata_request_ok',
    fields: {
      brokers: metadata.brokers.map(({ id, address }) => ({ id, address })),
      topics: metadata.topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(describePartition),
      })),
    },
  };
});

function describePartition(info: PartitionInfo): JsonObject {
  return {
    partition: info.partition,
    leader: info.leader ?? null,
    term: info.term,
    replicas: info.replicas,
    in_sync_replicas: info.inSyncReplicas,
  };
}

/**
 * Handles `produce` by appending one record. The key and value can be any JSON. With acks 0, the returned offset is
 * -1.
 */
export const produce = handler(produceBody, async ({ topic, partition, acks }, context) => {
  const ref = { topic, partition };
  const record = {
    key: toRecordBytes(context.source('key')),
    value: toRecordBytes(context.source('value')),
  };
  const result = await context.autoCreator.run(ref, context.deadline, (options) =>
    context.client.produce(ref, [record], { ...options, acks }),
  );
  return {
    type: 'produce_ok',
    fields: { partition: result.partition, offset: result.baseOffset, term: result.term },
  };
});

/**
 * Handles `fetch` by returning committed records, starting at the requested offset. The handler does not create
 * topics or wait for new records.
 */
export const fetch = handler(fetchBody, async (body, { client, deadline }) => {
  const { topic, partition, offset, max_records: maxRecords } = body;
  const options: FetchOptions =
    maxRecords === undefined ? deadline.call() : { ...deadline.call(), maxRecords };
  const result = await client.fetch({ topic, partition }, offset, options);
  return {
    type: 'fetch_ok',
    fields: { records: result.records.map(describeRecord), high_watermark: result.highWatermark },
  };
});

function describeRecord(record: ConsumedRecord): JsonObject {
  return {
    offset: record.offset,
    key: fromRecordBytes(record.key),
    value: fromRecordBytes(record.value),
    timestamp: record.timestampMs,
  };
}
