/** Users with Kafka's clients: logins, and what each may do. */
import { Kafka, logLevel, type SASLOptions } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { METADATA, PRODUCE } from '../../src/kafka/protocol/apis.js';
import { KAFKA_ERROR } from '../../src/kafka/protocol/error-codes.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../src/kafka/protocol/sasl-apis.js';
import type { Api, ValueOf } from '../../src/kafka/protocol/schema.js';
import { API_HANDLERS } from '../../src/kafka/api-handlers.js';
import { BYTES_PER_SECOND_MIN } from '../../src/base/limits.js';
import { encodeRecordBatch } from '../../src/records/batch-encode.js';
import { type GuardedBroker, startGuardedBroker } from '../service/guarded-broker.js';
import { RawClient } from './raw-client.js';

let broker: GuardedBroker;

beforeAll(async () => {
  broker = await startGuardedBroker(['orders', 'secret'], {
    reader: [{ right: 'read', name: 'orders' }],
    worker: [
      { right: 'manage', name: 'orders' },
      { right: 'use', name: 'billing' },
    ],
    leaving: [{ right: 'read', name: 'orders' }],
  });
});

afterAll(() => broker.close());

function connect(user: string, password = broker.tokens.get(user) ?? '', mechanism = 'scram-sha-256'): Kafka {
  return new Kafka({
    brokers: [broker.kafkaAddress],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    sasl: { mechanism, username: user, password } as SASLOptions,
  });
}

describe('kafkajs', () => {
  it.each(['scram-sha-256', 'plain'])('writes, reads and commits with %s', async (mechanism) => {
    const kafka = connect('worker', undefined, mechanism);
    const producer = kafka.producer();
    await producer.connect();
    onTestFinished(() => producer.disconnect());
    await producer.send({ topic: 'orders', messages: [{ value: mechanism }] });
    const consumer = kafka.consumer({ groupId: 'billing' });
    await consumer.connect();
    onTestFinished(() => consumer.disconnect());
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    const read = new Promise((resolve) => {
      void consumer.run({
        eachMessage: async ({ message }) => {
          if (message.value?.toString() === mechanism) resolve(mechanism);
        },
      });
    });
    expect(await read).toBe(mechanism);
  });

  it.each(['scram-sha-256', 'plain'])('is told of a wrong token with %s', async (mechanism) => {
    const producer = connect('worker', 'bwt_guess', mechanism).producer();
    await expect(producer.connect()).rejects.toThrow(/authentication failed/i);
    await producer.disconnect();
  });

  it('is told what it may not do', async () => {
    const kafka = connect('reader');
    const producer = kafka.producer();
    await producer.connect();
    onTestFinished(() => producer.disconnect());
    const sent = producer.send({ topic: 'orders', messages: [{ value: 'x' }] });
    await expect(sent).rejects.toMatchObject({ type: 'TOPIC_AUTHORIZATION_FAILED' });
    const admin = kafka.admin();
    await admin.connect();
    onTestFinished(() => admin.disconnect());
    expect(await admin.listTopics()).toEqual(['orders']);
  });

  it('is cut off when its token is revoked', async () => {
    const admin = connect('leaving').admin();
    await admin.connect();
    onTestFinished(() => admin.disconnect());
    expect(await admin.listTopics()).toEqual(['orders']);
    await broker.root.admin.removeUser('leaving');
    await expect(admin.listTopics()).rejects.toThrow();
  });
});

it('a client beyond its quota is told how long to pause', async () => {
  await broker.root.admin.addUser('worker', { bytesPerSecond: BYTES_PER_SECOND_MIN });
  const client = await open('worker');
  const value = new Uint8Array(3 * BYTES_PER_SECOND_MIN);
  const records = encodeRecordBatch([{ key: undefined, value, headers: [], timestampMs: Date.now() }]);
  const topics = [{ name: 'orders', partitions: [{ index: 0, records }] }];
  const written = await client.ask(PRODUCE, 9, { acks: -1, timeoutMs: 5_000, topics });
  expect(written.responses[0]?.partitions[0]?.errorCode).toBe(0);
  // A second of it is free.
  expect(written.throttleTimeMs).toBeGreaterThan(1_000);
  await broker.root.admin.addUser('worker', { bytesPerSecond: 0 });
});

describe('a login', () => {
  const bytes = (text: string): Uint8Array => Buffer.from(text);

  it('of the first kind sends bare tokens, and is cut off when it fails', async () => {
    const client = await open();
    const say = (text: string): Promise<Buffer> => {
      const size = Buffer.alloc(4);
      size.writeInt32BE(text.length);
      client.socket.write(Buffer.concat([size, bytes(text)]));
      return client.answer();
    };
    expect(await client.ask(SASL_HANDSHAKE, 0, { mechanism: 'SCRAM-SHA-256' })).toMatchObject({
      errorCode: 0,
    });
    const asked = (await say('n,,n=reader,r=abc')).toString();
    expect(asked).toMatch(/^r=abc.+,s=.+,i=4096$/);
    await expect(say(`c=biws,${asked.split(',')[0]},p=AAAA`)).rejects.toThrow('closed');
  });

  it('needs a mechanism that there is, and to begin with it', async () => {
    const one = await open();
    const refused = await one.ask(SASL_HANDSHAKE, 1, { mechanism: 'GSSAPI' });
    expect(refused).toEqual({
      errorCode: KAFKA_ERROR.UNSUPPORTED_SASL_MECHANISM,
      mechanisms: ['SCRAM-SHA-256', 'SCRAM-SHA-512', 'PLAIN'],
    });
    const other = await open();
    const { errorCode } = await other.ask(SASL_AUTHENTICATE, 2, { authBytes: bytes('x') });
    expect(errorCode).toBe(KAFKA_ERROR.ILLEGAL_SASL_STATE);
  });
});

async function open(user?: string): Promise<RawClient> {
  const client = await RawClient.open(broker.kafkaAddress);
  onTestFinished(() => client.close());
  if (user === undefined) return client;
  await client.ask(SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' });
  const authBytes = Buffer.from(`\0${user}\0${broker.tokens.get(user)}`);
  expect(await client.ask(SASL_AUTHENTICATE, 2, { authBytes })).toMatchObject({ errorCode: 0 });
  return client;
}

const TOPIC = { name: 'secret', topic: 'secret', topicId: '' };
const PARTITION = {
  ...{ index: 0, partition: 0, partitionIndex: 0, timestamp: -1, offset: 0, replicas: [1] },
  ...{
    currentLeaderEpoch: -1,
    fetchOffset: 0,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: 1,
  },
  ...{ committedOffset: 0, committedLeaderEpoch: -1, committedMetadata: '' },
  records: encodeRecordBatch([{ key: undefined, value: undefined, headers: [], timestampMs: 1 }]),
};
const NEW_TOPIC = { numPartitions: 1, replicationFactor: 1, count: 2, assignments: [], configs: [] };
const SETTING = { name: 'retention.ms', value: '1', configOperation: 0 };

/** Asks for what belongs to others; each request takes the fields that it has. */
const SECRET: Readonly<Record<string, unknown>> = {
  ...{ acks: -1, timeoutMs: 5_000, maxBytes: 1, minBytes: 1, replicaId: -1, maxWaitMs: 0 },
  ...{ groupId: 'others', coordinatorKeys: ['others'], groupsNames: ['others'], generationId: -1 },
  ...{ memberId: 'x', sessionTimeoutMs: 10_000, protocolType: 'consumer' },
  protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
  members: [{ memberId: 'x' }],
  topics: [{ ...TOPIC, ...NEW_TOPIC, partitions: [PARTITION] }],
  topicPartitions: [{ topic: 'secret', partitions: [0] }],
  resources: [{ resourceType: 2, resourceName: 'secret', configs: [SETTING] }],
};

const ACL = { principal: 'User:reader', host: '*', operation: 3, permissionType: 3 };

const { NONE } = KAFKA_ERROR;
const TOPIC_DENIED = KAFKA_ERROR.TOPIC_AUTHORIZATION_FAILED;
const GROUP_DENIED = KAFKA_ERROR.GROUP_AUTHORIZATION_FAILED;
const CLUSTER_DENIED = KAFKA_ERROR.CLUSTER_AUTHORIZATION_FAILED;

/** By key: what such a user hears; with other fields, or in another version than the last, where the request needs that. */
const HEARD: Readonly<
  Record<number, { readonly code: number; readonly version?: number; readonly fields?: object }>
> = {
  0: { code: TOPIC_DENIED },
  1: { code: TOPIC_DENIED, version: 12 },
  2: { code: TOPIC_DENIED },
  3: { code: TOPIC_DENIED },
  8: { code: GROUP_DENIED },
  9: { code: GROUP_DENIED, fields: { groups: [{ groupId: 'others' }] } },
  10: { code: GROUP_DENIED },
  11: { code: GROUP_DENIED },
  12: { code: GROUP_DENIED },
  13: { code: GROUP_DENIED },
  14: { code: GROUP_DENIED },
  15: { code: GROUP_DENIED, fields: { groups: ['others'] } },
  16: { code: NONE },
  17: { code: NONE, fields: { mechanism: 'PLAIN' } },
  18: { code: NONE, fields: { clientSoftwareName: 'a', clientSoftwareVersion: '1' } },
  19: { code: TOPIC_DENIED },
  20: { code: TOPIC_DENIED },
  21: { code: TOPIC_DENIED },
  22: { code: CLUSTER_DENIED },
  23: { code: TOPIC_DENIED },
  29: { code: CLUSTER_DENIED },
  30: {
    code: CLUSTER_DENIED,
    fields: { creations: [{ ...ACL, resourceType: 2, resourceName: 'secret', resourcePatternType: 3 }] },
  },
  31: {
    code: CLUSTER_DENIED,
    fields: { filters: [{ ...ACL, resourceTypeFilter: 1, patternTypeFilter: 1 }] },
  },
  32: { code: TOPIC_DENIED },
  33: { code: TOPIC_DENIED },
  34: {
    code: CLUSTER_DENIED,
    fields: { dirs: [{ path: '/data', topics: [{ name: 'secret', partitions: [0] }] }] },
  },
  35: { code: NONE, fields: { topics: undefined } },
  36: { code: KAFKA_ERROR.ILLEGAL_SASL_STATE },
  37: { code: TOPIC_DENIED },
  42: { code: GROUP_DENIED },
  43: { code: TOPIC_DENIED },
  44: { code: TOPIC_DENIED },
  45: { code: CLUSTER_DENIED },
  46: { code: CLUSTER_DENIED, fields: { topics: undefined } },
  47: { code: GROUP_DENIED },
  48: { code: CLUSTER_DENIED },
  49: { code: CLUSTER_DENIED, fields: { entries: [{ entity: [], ops: [] }] } },
  50: { code: CLUSTER_DENIED },
  51: { code: CLUSTER_DENIED, fields: { deletions: [{ name: 'worker', mechanism: 1 }] } },
  55: { code: CLUSTER_DENIED, fields: { topics: [] } },
  60: { code: NONE },
  68: { code: GROUP_DENIED },
  69: { code: GROUP_DENIED, fields: { groupIds: ['others'] } },
  75: { code: TOPIC_DENIED },
};

function errorCodes(response: unknown): unknown[] {
  if (typeof response !== 'object' || response === null) return [];
  return Object.entries(response).flatMap(([name, value]: [string, unknown]) =>
    name === 'errorCode' ? [value] : errorCodes(value),
  );
}

it('a user who may only read one topic is refused all else, whatever API is asked', async () => {
  for (const { api } of API_HANDLERS.values()) {
    const { code, version = api.versions[1], fields } = HEARD[api.key] ?? {};
    const entries = Object.entries(api.request).map(([name, { defaultValue: absent }]) => [
      name,
      SECRET[name] ?? absent,
    ]);
    const request = { ...Object.fromEntries(entries), ...fields } as ValueOf<Api['request']>;
    const client = await open('reader');
    const response = await client.ask(api, version, request);
    client.close();
    const heard = errorCodes(response).filter((each) => each !== NONE);
    expect([...new Set(heard)], `API ${api.key}`).toEqual(code === NONE ? [] : [code]);
    if (code === NONE) expect(JSON.stringify(response)).not.toMatch(/secret|others/);
  }
});

it('somebody unknown finds brokers, and no topic', async () => {
  const client = await open();
  const request = Object.fromEntries(
    Object.entries(METADATA.request).map(([name, { defaultValue: absent }]) => [name, absent]),
  );
  const response = await client.ask(METADATA, 12, request as ValueOf<typeof METADATA.request>);
  expect(response).toMatchObject({ brokers: [{ nodeId: 1 }], topics: [] });
});
