import { afterAll, beforeAll, expect, it } from 'vitest';
import { DESCRIBE_CLUSTER } from '../../../src/kafka/protocol/admin-apis.js';
import { AUTHORIZED_OPERATIONS_OMITTED, METADATA } from '../../../src/kafka/protocol/apis.js';
import { CONSUMER_GROUP_DESCRIBE } from '../../../src/kafka/protocol/consumer-group-apis.js';
import { DESCRIBE_GROUPS } from '../../../src/kafka/protocol/group-apis.js';
import { type GuardedBroker, startGuardedBroker } from '../../service/guarded-broker.js';
import { open } from '../groups/group-client.js';

/** Kafka's ACL operations, by code. */
const NAMES =
  'UNKNOWN ANY ALL READ WRITE CREATE DELETE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE'.split(
    ' ',
  );

let broker: GuardedBroker;

beforeAll(async () => {
  broker = await startGuardedBroker(['orders'], {
    reader: [
      { right: 'read', name: 'orders' },
      { right: 'use', name: 'other' },
    ],
    worker: [
      { right: 'manage', name: 'orders' },
      { right: 'use', name: 'billing' },
    ],
  });
});

afterAll(() => broker.close());

/** Returns the fields for the topic, for the cluster (from two APIs) and for the group (from two APIs). */
async function fieldsOf(user: string, isRequested: boolean): Promise<number[]> {
  const raw = await open(broker.kafkaAddress, [user, broker.tokens.get(user) ?? '']);
  const cluster = { includeClusterAuthorizedOperations: isRequested };
  const group = { includeAuthorizedOperations: isRequested };
  const metadata = await raw.ask(METADATA, 10, {
    topics: [{ name: 'orders', topicId: '' }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: isRequested,
    ...cluster,
  });
  return [
    metadata.topics[0]!.topicAuthorizedOperations,
    metadata.clusterAuthorizedOperations,
    (await raw.ask(DESCRIBE_CLUSTER, 1, { endpointType: 1, ...cluster })).clusterAuthorizedOperations,
    (await raw.ask(DESCRIBE_GROUPS, 5, { groups: ['billing'], ...group })).groups[0]!.authorizedOperations,
    (await raw.ask(CONSUMER_GROUP_DESCRIBE, 0, { groupIds: ['billing'], ...group })).groups[0]!
      .authorizedOperations,
  ];
}

it.each([
  ['reader', 'READ DESCRIBE DESCRIBE_CONFIGS', '', ''],
  [
    'worker',
    'READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS',
    'IDEMPOTENT_WRITE',
    'READ DELETE DESCRIBE',
  ],
])('reports the authorized operations of the user %s', async (user, topic, cluster, group) => {
  const names = (await fieldsOf(user, true)).map((field) =>
    NAMES.filter((_, code) => (field & (1 << code)) !== 0).join(' '),
  );
  expect(names).toEqual([topic, cluster, cluster, group, group]);
});

it('omits authorized operations unless the request asks for them', async () => {
  expect(new Set(await fieldsOf('worker', false))).toEqual(new Set([AUTHORIZED_OPERATIONS_OMITTED]));
});
