/** The messages about partitions: who leads, moving that, writing and reading. */
import type { ConsumedRecord, FetchOptions, PartitionInfo } from '../client/types/types.js';
import { handler } from './handler.js';
import type { JsonObject } from './json-form.js';
import {
  fetchBody,
  metadataRequestBody,
  partitionFailoverBody,
  partitionLeaderBody,
  produceBody,
} from './messages.js';
import { fromRecordBytes, toRecordBytes } from './record-json.js';

/** Serves partition_leader: who leads a partition, who follows, in which term. */
export const partitionLeader = handler(partitionLeaderBody, async (ref, { client, firstUse, budget }) => {
  const found = await firstUse.run(ref, budget, (options) => client.partitionLeader(ref, options));
  return {
    type: 'partition_leader_ok',
    fields: { leader: found.leader, followers: found.followers, term: found.term },
  };
});

/** Serves partition_failover: afterwards another broker than failed_leader leads the partition. */
export const partitionFailover = handler(
  partitionFailoverBody,
  async ({ topic, partition, failed_leader: failedLeader }, { client, firstUse, budget }) => {
    const request = { topic, partition, failedLeader };
    const result = await firstUse.run(request, budget, (options) =>
      client.partitionFailover(request, options),
    );
    return {
      type: 'partition_failover_ok',
      fields: { new_leader: result.newLeader, new_term: result.newTerm, failover_ms: result.failoverMs },
    };
  },
);

/** Serves metadata_request: the brokers, and who leads what. Absent, null or no topics mean all topics. */
export const metadataRequest = handler(metadataRequestBody, async ({ topics }, { client, budget }) => {
  const metadata = await client.metadata(topics ?? [], budget.call());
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

/** Serves produce: appends one record. Key and value are any JSON; the offset is -1 with acks 0. */
export const produce = handler(produceBody, async ({ topic, partition, acks }, context) => {
  const ref = { topic, partition };
  const record = {
    key: toRecordBytes(context.source('key')),
    value: toRecordBytes(context.source('value')),
  };
  const result = await context.firstUse.run(ref, context.budget, (options) =>
    context.client.produce(ref, [record], { ...options, acks }),
  );
  return {
    type: 'produce_ok',
    fields: { partition: result.partition, offset: result.baseOffset, term: result.term },
  };
});

/** Serves fetch: committed records from an offset on. Creates no topic; waits for nothing. */
export const fetch = handler(fetchBody, async (body, { client, budget }) => {
  const { topic, partition, offset, max_records: maxRecords } = body;
  const options: FetchOptions = maxRecords === undefined ? budget.call() : { ...budget.call(), maxRecords };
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
