// What a user's program does with the SDK: every call, with its types. Kept with each release; later ones must run it.
import assert from 'node:assert/strict';
import {
  BellwetherError,
  connect,
  isReason,
  partitionForKey,
  TOPIC_CONFIG_NAMES,
  type Acks,
  type Admin,
  type AppendedRange,
  type BatchHandler,
  type BellwetherClient,
  type BrokerDescription,
  type BrokerHealth,
  type BrokerInfo,
  type BrokerLoad,
  type BrokerStatus,
  type BrokerStopCheck,
  type CallOptions,
  type ClusterDescription,
  type ClusterMetadata,
  type CommitOptions,
  type CommittedOffset,
  type Compression,
  type ConnectOptions,
  type ConsumedBatch,
  type ConsumedPartition,
  type ConsumedRecord,
  type Consumer,
  type ConsumerOptions,
  type FailoverFilter,
  type FailoverRequest,
  type FailoverResult,
  type FetchOptions,
  type FetchResult,
  type Grant,
  type GroupConsumerOptions,
  type GroupDescription,
  type GroupMember,
  type GroupSummary,
  type HandlerOptions,
  type LeaderExplanation,
  type LeaderHint,
  type LeadershipCause,
  type LeadershipChange,
  type LeadershipObstacle,
  type LeadershipTimeline,
  type ListedOffset,
  type LogSummary,
  type MessageHandler,
  type NewToken,
  type OffsetPosition,
  type Outcome,
  type OutgoingHeader,
  type OutgoingHeaders,
  type OutgoingRecord,
  type PartitionInfo,
  type PartitionLeader,
  type PartitionLeaderOptions,
  type PartitionRecord,
  type PartitionRef,
  type Payload,
  type ProduceOptions,
  type Producer,
  type ProduceResult,
  type ProducerIdentity,
  type ProducerOptions,
  type ProducerRecord,
  type Reason,
  type ReadableRecord,
  type Reassignment,
  type RecordHeader,
  type RecordPlace,
  type ReplicaStanding,
  type Replication,
  type ReplicationMember,
  type RetryClass,
  type RetryListener,
  type SettledRange,
  type StartPosition,
  type StoredOffset,
  type TopicConfig,
  type TopicConfigChange,
  type TopicConfigEntry,
  type TopicConfigName,
  type TopicDescription,
  type TopicInfo,
  type TopicSummary,
  type TransferOptions,
  type TransferResult,
  type UnreadyReason,
  type UserDescription,
  type WatchLeadershipOptions,
} from 'bellwether/client';
import { startCluster, type TestCluster, type TestClusterOptions } from 'bellwether/testing';

const REF: PartitionRef = { topic: 'orders', partition: 0 };
const WITHIN: CallOptions = { timeoutMs: 20_000 };

function text(payload: Uint8Array | undefined): string | undefined {
  return payload === undefined ? undefined : new TextDecoder().decode(payload);
}

async function topics(admin: Admin): Promise<void> {
  const config: TopicConfig = { retention_ms: -1, segment_bytes: 1_048_576, min_insync_replicas: 2 };
  const made: TopicInfo = await admin.createTopic('orders', {
    partitions: 2,
    replicationFactor: 3,
    config,
    ...WITHIN,
  });
  const partitions: readonly PartitionInfo[] = made.partitions;
  assert.deepEqual(
    partitions.map(({ partition, replicas }) => [partition, replicas.length]),
    [
      [0, 3],
      [1, 3],
    ],
  );
  const listed: TopicSummary[] = await admin.listTopics(WITHIN);
  assert.deepEqual(listed, [{ topic: 'orders', partitionCount: 2, replicationFactor: 3 }]);
  const change: TopicConfigChange = { set: { retention_bytes: 1_000_000 }, reset: ['segment_bytes'] };
  const entries: TopicConfigEntry[] = await admin.alterTopicConfig('orders', change, WITHIN);
  const description: TopicDescription = await admin.describeTopic('orders', WITHIN);
  assert.deepEqual(description.config, entries);
  const valueOf = (name: TopicConfigName): number | undefined =>
    entries.find((entry) => entry.name === name)?.value;
  assert.equal(valueOf('retention_bytes'), 1_000_000);
  assert.equal(valueOf('retention_ms'), -1);
  for (const name of TOPIC_CONFIG_NAMES) assert.equal(typeof valueOf(name), 'number');
}

async function write(client: BellwetherClient): Promise<void> {
  const headers: readonly OutgoingHeader[] = [{ key: 'trace', value: 'a1' }, { key: 'none' }];
  const payload: Payload = new TextEncoder().encode('tea');
  const first: ProducerRecord = {
    key: 'customer-1',
    value: payload,
    headers,
    timestampMs: 1_700_000_000_000,
  };
  const acks: Acks = 'all';
  const options: ProduceOptions = { acks, ...WITHIN };
  const produced: ProduceResult = await client.produce(REF, [first, { value: null }], options);
  assert.deepEqual([produced.partition, produced.baseOffset, produced.recordCount], [0, 0, 2]);
  assert.ok(produced.term >= 1);

  const compression: Compression = 'gzip';
  const settings: ProducerOptions = {
    acks: 'all',
    batchBytes: 65_536,
    lingerMs: 1,
    bufferBytes: 1_048_576,
    deliveryTimeoutMs: 20_000,
    compression,
  };
  const producer: Producer = client.producer(settings);
  const named: OutgoingHeaders = { trace: 'b2' };
  const record: OutgoingRecord = { partition: 0, value: 'coffee', headers: named };
  const place: RecordPlace = await producer.send('orders', record);
  assert.deepEqual([place.partition, place.offset], [0, 2]);
  assert.equal((await producer.trySend('orders', record))?.offset, 3);
  const appended: readonly AppendedRange[] = await producer.sendAll('orders', [record, record]);
  assert.deepEqual([appended[0]?.baseOffset, appended[0]?.recordCount], [4, 2]);
  const settled: readonly SettledRange[] = await producer.sendAllSettled('orders', [record]);
  assert.deepEqual([settled[0]?.baseOffset, settled[0]?.error], [6, undefined]);
  const keyed = await producer.send('orders', { key: 'customer-1', value: 'milk' });
  assert.equal(keyed.partition, partitionForKey(new TextEncoder().encode('customer-1'), 2));
  await producer.flush();
  assert.equal(producer.bufferedBytes, 0);
  await producer.close();
}

async function read(client: BellwetherClient): Promise<void> {
  const options: FetchOptions = { maxRecords: 2, maxBytes: 100_000, maxWaitMs: 100, allowFollower: false };
  const fetched: FetchResult = await client.fetch(REF, 0, { ...options, wholeBatches: false });
  const records: readonly ConsumedRecord[] = fetched.records;
  const headers: readonly RecordHeader[] = records[0]?.headers ?? [];
  assert.deepEqual(
    headers.map(({ key, value }) => [key, text(value)]),
    [
      ['trace', 'a1'],
      ['none', undefined],
    ],
  );
  assert.deepEqual(
    records.map(({ offset, key, value }) => [offset, text(key), text(value)]),
    [
      [0, 'customer-1', 'tea'],
      [1, undefined, undefined],
    ],
  );
  assert.equal(records[0]?.timestampMs, 1_700_000_000_000);
  assert.deepEqual([fetched.nextOffset, fetched.logStartOffset], [2, 0]);

  const at: OffsetPosition = { timestampMs: 1_700_000_000_001 };
  const found: ListedOffset = await client.listOffsets(REF, at, WITHIN);
  assert.ok(found.offset >= 1 && found.term >= 1);
  const end = (await client.listOffsets(REF, 'latest')).offset;
  assert.equal(end, fetched.highWatermark);
  assert.equal((await client.listOffsets(REF, 'earliest')).offset, 0);
}

async function consume(client: BellwetherClient): Promise<void> {
  const from: StartPosition = 'committed';
  const partitions: readonly ConsumedPartition[] = [{ ...REF, from }];
  const options: ConsumerOptions = {
    partitions,
    group: 'billing',
    fallback: 'earliest',
    generation: 'claim',
    prefetchBytes: 65_536,
    maxBytes: 65_536,
    untilEnd: true,
    timeoutMs: 20_000,
    signal: new AbortController().signal,
  };
  const consumer: Consumer = client.consumer(options);
  const seen: PartitionRecord[] = [];
  for await (const record of consumer) {
    seen.push(record);
    assert.equal(typeof consumer.lag(REF), 'number');
    if (record.offset === 2) break;
  }
  assert.deepEqual(
    seen.map(({ topic, partition, offset }) => [topic, partition, offset]),
    [0, 1, 2].map((offset) => ['orders', 0, offset]),
  );
  await consumer.commit();
  assert.equal(consumer.position(REF), 3);
  assert.equal(typeof consumer.generation, 'number');
  consumer.pause([REF]);
  consumer.resume([REF]);
  consumer.seek(REF, 4);
  const batches: ConsumedBatch[] = [];
  for await (const batch of consumer.batches()) batches.push(batch);
  assert.equal(batches[0]?.baseOffset, 4);
  assert.equal(text(batches[0]?.records()[0]?.value), 'coffee');
  for await (const { offset } of client.consumer({ partitions: [REF], untilEnd: true }).records()) {
    assert.ok(offset >= 0);
  }

  const stored: StoredOffset[] = await client.fetchOffsets('billing', [REF], WITHIN);
  assert.deepEqual([stored[0]?.offset, stored[0]?.generation], [3, consumer.generation]);
  const offsets: readonly CommittedOffset[] = [{ ...REF, offset: 5 }];
  const commit: CommitOptions = { generation: 7, claim: true, ...WITHIN };
  await client.commitOffsets('billing', offsets, commit);
  await assert.rejects(client.commitOffsets('billing', offsets, { generation: 1 }), (error) => {
    assert.ok(error instanceof BellwetherError);
    const reason: Reason = error.reason;
    const outcome: Outcome = error.outcome;
    const retry: RetryClass = error.row.retry;
    const hint: LeaderHint | undefined = error.leaderHint;
    assert.deepEqual(
      [reason, outcome, hint, error.retryable],
      ['FENCED_GENERATION', 'NOT_APPLIED', undefined, false],
    );
    assert.ok(isReason(reason) && retry.length > 0 && error.message.length > 0);
    return typeof error.metadata === 'object';
  });
}

/** A member of a group, to which the cluster gives its partitions. */
async function share(client: BellwetherClient): Promise<void> {
  const { admin } = client;
  const logs: LogSummary[] = await admin.describeLogs('orders', WITHIN);
  const count = logs.reduce(
    (sum, { logStartOffset, highWatermark }) => sum + highWatermark - logStartOffset,
    0,
  );
  const assigned: PartitionRef[] = [];
  let ended = 0;
  const options: GroupConsumerOptions = {
    topics: ['orders', /^pay/],
    group: 'shipping',
    fallback: 'earliest',
    autoCommitIntervalMs: 100,
    onAssigned: (partitions) => assigned.push(...partitions),
    onRevoked: (partitions) => (ended += partitions.length),
  };
  const member: Consumer = client.consumer(options);
  const seen: ReadableRecord[] = [];
  let done: () => void = () => undefined;
  const all = new Promise<void>((resolve) => (done = resolve));
  const handler: MessageHandler = (record) => {
    if (seen.push(record) === count) done();
  };
  const together: HandlerOptions = { partitionsConsumedConcurrently: 2 };
  const reading = member.eachMessage(handler, together);
  await all;
  const first = seen.find((record) => record.text() === 'tea');
  assert.deepEqual([first?.header('trace'), first?.header('none')], ['a1', undefined]);
  const described: GroupDescription = await admin.describeGroup('shipping', WITHIN);
  const [only]: readonly GroupMember[] = described.members;
  assert.deepEqual([described.state, only?.partitions.length, assigned.length], ['Stable', 2, 2]);
  await member.close();
  await reading;
  assert.equal(ended, 2);

  const summaries: GroupSummary[] = await admin.listGroups(WITHIN);
  const shipping = summaries.find(({ group }) => group === 'shipping');
  assert.deepEqual([shipping?.state, shipping?.lag, shipping?.partitionCount], ['Empty', 0, 2]);
  await admin.deleteGroup('shipping', WITHIN);
  assert.ok((await admin.listGroups()).every(({ group }) => group !== 'shipping'));

  let records = 0;
  const batched: BatchHandler = ({ recordCount }) => (records += recordCount);
  await client.consumer({ partitions: [REF], untilEnd: true }).eachBatch(batched);
  assert.ok(records > 0);
}

async function leadership(client: BellwetherClient): Promise<void> {
  const options: PartitionLeaderOptions = { linearizable: true, ...WITHIN };
  const before: PartitionLeader = await client.partitionLeader(REF, options);
  assert.equal(before.followers.length, 2);
  assert.ok(before.inSyncReplicas.includes(before.leader) && before.leaderAddress.includes(':'));
  assert.ok(before.leaderSinceMs > 0 && (before.highWatermark ?? 0) > 0);

  const told: LeadershipChange[] = [];
  const ended = new AbortController();
  let begin: () => void = () => undefined;
  const begun = new Promise<void>((resolve) => (begin = resolve));
  const watch: WatchLeadershipOptions = { topics: ['orders'], signal: ended.signal, onStart: () => begin() };
  const watching = (async () => {
    for await (const change of client.watchLeadership(watch)) {
      told.push(change);
      if (told.length === 2) ended.abort();
    }
  })();
  await begun;

  const request: FailoverRequest = { ...REF, failedLeader: before.leader, maxBlockMs: 5_000 };
  assert.equal((await client.partitionFailover({ ...request, dryRun: true })).outcome, 'WOULD_MOVE');
  const moved: FailoverResult = await client.partitionFailover(request, WITHIN);
  assert.equal(moved.outcome, 'MOVED');
  assert.ok(moved.newLeader !== before.leader && moved.newTerm > before.term && moved.failoverMs >= 0);
  const timeline: LeadershipTimeline | undefined = moved.timeline;
  assert.equal(typeof timeline?.commitMs, 'number');
  const back: TransferOptions = { target: before.leader, maxBlockMs: 5_000, ...WITHIN };
  const transferred: TransferResult = await client.admin.transferLeadership(REF, back);
  assert.deepEqual([transferred.leader, transferred.outcome], [before.leader, 'MOVED']);
  await watching;

  const filter: FailoverFilter = { topic: 'orders', partition: 0, limit: 2 };
  const listed: LeadershipChange[] = await client.listFailovers(filter, WITHIN);
  assert.deepEqual(
    listed.map(({ sequence }) => sequence),
    told.map(({ sequence }) => sequence).reverse(),
  );
  const cause: LeadershipCause | undefined = listed[0]?.cause;
  assert.equal(cause, 'REQUESTED');
  const why: LeaderExplanation = await client.explainLeader(REF, WITHIN);
  const standing: ReplicaStanding | undefined = why.replicas[0];
  const obstacles: readonly LeadershipObstacle[] = standing?.obstacles ?? [];
  assert.ok(why.leader === before.leader && why.summary.length > 0 && Array.isArray(obstacles));
}

async function administer(client: BellwetherClient): Promise<void> {
  const { admin } = client;
  const metadata: ClusterMetadata = await client.metadata(['orders'], WITHIN);
  const brokers: readonly BrokerInfo[] = metadata.brokers;
  assert.deepEqual(
    brokers.map(({ id, alive }) => [id, alive]),
    ['n1', 'n2', 'n3'].map((id) => [id, true]),
  );
  const cluster: ClusterDescription = await admin.describeCluster(WITHIN);
  const load: BrokerLoad | undefined = cluster.brokers[0];
  assert.ok(
    cluster.clusterId === metadata.clusterId && (load?.replicaCount ?? 0) >= 2 && cluster.leaderBalance.on,
  );
  const health: BrokerHealth[] = await admin.describeHealth(WITHIN);
  const reasons: UnreadyReason[] = health.flatMap(({ causes }) => causes.map(({ reason }) => reason));
  assert.ok(health.length === 3 && Array.isArray(reasons));
  const described: BrokerDescription[] = await admin.listBrokers(WITHIN);
  const status: BrokerStatus | undefined = described[0]?.status;
  assert.equal(status, 'ACTIVE');
  const check: BrokerStopCheck = await admin.checkBrokerStop('n3', WITHIN);
  assert.deepEqual([check.canStop, check.blockedPartitions, check.examples], [true, 0, []]);
  const identity: ProducerIdentity = await admin.initProducer(WITHIN);
  assert.ok(identity.producerId >= 0 && identity.producerEpoch >= 0);
  const replication: Replication = await admin.describeReplication(REF, WITHIN);
  const member: ReplicationMember | undefined = replication.members[0];
  assert.equal(member?.role, 'LEADER');
  await admin.reassignPartition({ topic: 'orders', partition: 1 }, ['n3', 'n2', 'n1'], WITHIN);
  const reassignments: Reassignment[] = await admin.listReassignments(WITHIN);
  assert.ok(Array.isArray(reassignments));
  assert.deepEqual(await admin.deleteRecords(REF, 2, WITHIN), { logStartOffset: 2 });
  await admin.deleteTopic('orders', WITHIN);
  await assert.rejects(admin.describeTopic('orders'), { reason: 'UNKNOWN_TOPIC_OR_PARTITION' });
}

async function users({ admin }: BellwetherClient, brokers: readonly string[]): Promise<void> {
  const read: Grant = { right: 'read', name: 'bill*' };
  await admin.addUser('billing', { ...WITHIN, bytesPerSecond: 1_000_000 });
  await admin.grant('billing', [read, { right: 'monitor' }], WITHIN);
  await admin.revoke('billing', [{ right: 'monitor' }], WITHIN);
  const { id, token }: NewToken = await admin.createToken('billing', WITHIN);
  const { users: listed, rightsHold } = await admin.listUsers(WITHIN);
  const [billing]: readonly UserDescription[] = listed;
  assert.deepEqual([billing?.grants, billing?.tokens[0]?.id, rightsHold], [[read], id, false]);
  const client = await connect({ brokers, token });
  assert.ok((await client.metadata()).brokers.length > 0);
  await client.close();
  await admin.revokeToken('billing', id, WITHIN);
  await admin.removeUser('billing', WITHIN);
}

async function breakAndMend(cluster: TestCluster): Promise<void> {
  const client = await cluster.client({ timeoutMs: 20_000 });
  await client.admin.createTopic('bills');
  const killed = await cluster.killLeader('bills', 0);
  assert.ok(!cluster.brokers.includes(killed));
  const producer = client.producer();
  await producer.send('bills', { value: 'one' });
  await cluster.restart(killed);
  cluster.cut('n1', 'n2');
  cluster.heal();
  cluster.isolate('n3');
  await producer.send('bills', { value: 'two' });
  cluster.heal();
  await producer.close();
  await cluster.kill('n2');
  await cluster.restart('n2');
  assert.deepEqual(cluster.brokers, ['n1', 'n2', 'n3']);
}

const options: TestClusterOptions = { brokers: 3 };
const cluster = await startCluster(options);
try {
  const onRetry: RetryListener = (error, elapsedMs) => assert.ok(error instanceof Error && elapsedMs >= 0);
  const settings: ConnectOptions = { brokers: cluster.bootstrap, timeoutMs: 20_000, onRetry };
  const client = await connect(settings);
  await topics(client.admin);
  await write(client);
  await read(client);
  await consume(client);
  await share(client);
  await leadership(client);
  await administer(client);
  await users(client, cluster.bootstrap);
  await client.close();
  await assert.rejects(client.metadata(), { reason: 'CLIENT_CLOSED' });
  await breakAndMend(cluster);
} finally {
  await cluster.stop();
}
console.log('every call did what it did');
