import { pbkdf2Sync } from 'node:crypto';
import { once } from 'node:events';
import { Kafka, logLevel, type SASLOptions } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { KAFKA_ERROR } from '../../../src/kafka/protocol/error-codes.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../../src/kafka/protocol/sasl-apis.js';
import * as apis from '../../../src/kafka/protocol/security-apis.js';
import { input, run } from '../../cli/run.js';
import { type GuardedBroker, startGuardedBroker } from '../../service/guarded-broker.js';
import { RawClient } from '../raw-client.js';

const MECHANISMS = ['scram-sha-256', 'scram-sha-512', 'plain'];
const { NONE, INVALID_REQUEST } = KAFKA_ERROR;
let broker: GuardedBroker;
let root: RawClient;

beforeAll(async () => {
  broker = await startGuardedBroker(['orders'], { reader: [{ right: 'read', name: 'orders' }] });
  root = await logIn('root', broker.tokens.get('root')!);
});

afterAll(async () => {
  root.close();
  await broker.close();
});

async function logIn(user: string, password: string): Promise<RawClient> {
  const client = await RawClient.open(broker.kafkaAddress);
  await client.ask(SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' });
  const authBytes = Buffer.from(`\0${user}\0${password}`);
  expect(await client.ask(SASL_AUTHENTICATE, 2, { authBytes })).toMatchObject({ errorCode: NONE });
  return client;
}

async function listTopics(mechanism: string, username: string, password: string): Promise<string[]> {
  const sasl = { mechanism, username, password } as SASLOptions;
  const admin = new Kafka({
    brokers: [broker.kafkaAddress],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    sasl,
  }).admin();
  onTestFinished(() => admin.disconnect());
  await admin.connect();
  return admin.listTopics();
}

async function userOf(name: string) {
  return (await broker.root.admin.listUsers()).users.find(({ user }) => user === name);
}

describe('passwords', () => {
  const upsertion = (name: string, password: string, iterations = 8_192) => {
    const salt = Buffer.from('0123456789abcdefghijklmno');
    return {
      name,
      mechanism: 2,
      iterations,
      salt,
      saltedPassword: pbkdf2Sync(password, salt, iterations, 64, 'sha512'),
    };
  };
  const alter = async (
    upsertions: ReturnType<typeof upsertion>[],
    deletions: { name: string; mechanism: number }[] = [],
  ) =>
    (await root.ask(apis.ALTER_USER_SCRAM_CREDENTIALS, 0, { upsertions, deletions })).results.map(
      ({ errorCode }) => errorCode,
    );

  it('accepts a password and a token of one user with every mechanism', async () => {
    await broker.root.admin.setPassword('reader', 'chosen-secret');
    const { token } = await broker.root.admin.createToken('reader');
    for (const mechanism of MECHANISMS)
      for (const secret of ['chosen-secret', token])
        expect(await listTopics(mechanism, 'reader', secret)).toEqual(['orders']);
    expect(broker.log.join()).not.toContain('chosen-secret');
  });

  it('fails in the same way for a wrong password and an unknown user', async () => {
    const attempts = MECHANISMS.flatMap((mechanism) =>
      ['reader', 'nobody'].map((user) => listTopics(mechanism, user, 'wrong')),
    );
    await Promise.all(
      attempts.map((each) => expect(each).rejects.toThrow('invalid user name, token or password')),
    );
  });

  it('closes connections when the password is changed or deleted, but not when it is set again', async () => {
    const { admin } = broker.root;
    await admin.addUser('rotating');
    await admin.setPassword('rotating', 'one');
    const first = await logIn('rotating', 'one');
    await admin.setPassword('rotating', 'one');
    expect(await first.ask(apis.DESCRIBE_USER_SCRAM_CREDENTIALS, 0, {})).toMatchObject({
      errorCode: KAFKA_ERROR.CLUSTER_AUTHORIZATION_FAILED,
    });
    await Promise.all([once(first.socket, 'close'), admin.setPassword('rotating', 'two')]);
    const second = await logIn('rotating', 'two');
    await Promise.all([once(second.socket, 'close'), admin.deletePassword('rotating')]);
    await expect(admin.deletePassword('rotating')).rejects.toMatchObject({ reason: 'USER_NOT_FOUND' });
  });

  it('creates, describes and deletes a credential through the Kafka APIs', async () => {
    expect(await alter([upsertion('migrated', 'kept')])).toEqual([NONE]);
    for (const mechanism of ['scram-sha-512', 'plain'])
      expect(await listTopics(mechanism, 'migrated', 'kept')).toEqual([]);
    const { results } = await root.ask(apis.DESCRIBE_USER_SCRAM_CREDENTIALS, 0, {
      users: [{ name: 'migrated' }, { name: 'nobody' }],
    });
    expect(results).toMatchObject([
      { credentialInfos: [{ mechanism: 2, iterations: 8_192 }] },
      { errorCode: KAFKA_ERROR.RESOURCE_NOT_FOUND },
    ]);
    const deletion = { name: 'migrated', mechanism: 2 };
    expect(await alter([upsertion('migrated', 'x')], [deletion])).toEqual([KAFKA_ERROR.DUPLICATE_RESOURCE]);
    expect(await alter([upsertion('migrated', 'x', 100)])).toEqual([KAFKA_ERROR.UNACCEPTABLE_CREDENTIAL]);
    expect(await alter([], [{ ...deletion, mechanism: 0 }])).toEqual([
      KAFKA_ERROR.UNSUPPORTED_SASL_MECHANISM,
    ]);
    expect(await alter([], [deletion])).toEqual([NONE]);
    expect(await alter([], [deletion])).toEqual([KAFKA_ERROR.RESOURCE_NOT_FOUND]);
  });

  it('requires the admin permission', async () => {
    const { admin } = await broker.client('reader');
    await expect(admin.setPassword('reader', 'x')).rejects.toMatchObject({ reason: 'PERMISSION_DENIED' });
    await expect(admin.deletePassword('reader')).rejects.toMatchObject({ reason: 'PERMISSION_DENIED' });
  });

  it('reads the password from stdin in the CLI', async () => {
    await broker.root.admin.addUser('anonymous');
    await broker.root.admin.grant('anonymous', [{ right: 'admin' }]);
    onTestFinished(() => broker.root.admin.removeUser('anonymous'));
    const set = (text: string) =>
      run(['user', 'set-password', 'reader', '--bootstrap', broker.address], { stdin: input(text) });
    expect(await set('piped\n')).toMatchObject({ exitCode: 0 });
    expect(await listTopics('scram-sha-512', 'reader', 'piped')).toEqual(['orders']);
    expect((await set('x'.repeat(2_000))).stderr).toContain('longer than 1024 bytes');
    expect((await set('a\0b')).stderr).toContain('must be 1 to 1024 bytes');
  });
});

describe('ACLs', () => {
  const READ = {
    resourceType: 2,
    resourceName: 'ord',
    resourcePatternType: 4,
    principal: 'User:app',
    host: '*',
    operation: 3,
    permissionType: 3,
  };
  const ANY = {
    resourceTypeFilter: 1,
    patternTypeFilter: 1,
    principalFilter: 'User:app',
    operation: 1,
    permissionType: 1,
  };
  const create = async (...creations: (typeof READ)[]) =>
    (await root.ask(apis.CREATE_ACLS, 3, { creations })).results.map(({ errorCode }) => errorCode);

  it('creates, describes and deletes grants', async () => {
    const group = { ...READ, resourceType: 3, resourcePatternType: 3, resourceName: 'billing', operation: 2 };
    expect(await create({ ...READ, operation: 8 }, READ, group)).toEqual([NONE, NONE, NONE]);
    expect((await userOf('app'))?.grants).toEqual([
      { right: 'read', name: 'ord*' },
      { right: 'use', name: 'billing' },
    ]);
    const { resources } = await root.ask(apis.DESCRIBE_ACLS, 3, {
      ...ANY,
      patternTypeFilter: 2,
      resourceNameFilter: 'orders',
    });
    expect(resources).toMatchObject([{ resourceName: 'ord', patternType: 4, acls: [{ operation: 3 }] }]);
    const filters = [
      { ...ANY, permissionType: 2 },
      { ...ANY, operation: 2 },
    ];
    const { filterResults } = await root.ask(apis.DELETE_ACLS, 3, { filters });
    expect(filterResults).toMatchObject([
      { matchingAcls: [] },
      { matchingAcls: [{ resourceName: 'billing' }] },
    ]);
    expect((await userOf('app'))?.grants).toEqual([{ right: 'read', name: 'ord*' }]);
  });

  it.each([
    { permissionType: 2 },
    { host: '192.0.2.1' },
    { principal: 'User:*' },
    { principal: 'User:anonymous' },
    { resourceType: 5 },
    { resourceName: '' },
    { resourceName: 'ord*', resourcePatternType: 3 },
    { operation: 5 },
    { operation: 8, resourceName: 'o' },
  ])('rejects %o and grants nothing', async (change) => {
    const before = await broker.root.admin.listUsers();
    expect(await create({ ...READ, ...change })).toEqual([INVALID_REQUEST]);
    expect(await broker.root.admin.listUsers()).toEqual(before);
  });
});

it('sets, describes and deletes a quota, and rejects quotas that it cannot enforce', async () => {
  const entity = [{ entityType: 'user', entityName: 'limited' }];
  const rates = (value: number, remove = false) =>
    ['producer_byte_rate', 'consumer_byte_rate'].map((key) => ({ key, value, remove }));
  const alter = async (ops: ReturnType<typeof rates>, validateOnly = false, target = entity) =>
    (await root.ask(apis.ALTER_CLIENT_QUOTAS, 1, { entries: [{ entity: target, ops }], validateOnly }))
      .entries[0]?.errorCode;
  expect(await alter(rates(1e6), true)).toBe(NONE);
  for (const ops of [rates(1e6).slice(1), rates(10), rates(0), rates(NaN)])
    expect(await alter(ops)).toBe(INVALID_REQUEST);
  expect(await alter(rates(1e6), false, [{ entityType: 'client-id', entityName: 'limited' }])).toBe(
    INVALID_REQUEST,
  );
  expect(await userOf('limited')).toBeUndefined();
  expect(await alter(rates(1e6))).toBe(NONE);
  const { entries } = await root.ask(apis.DESCRIBE_CLIENT_QUOTAS, 1, {
    components: [{ entityType: 'user', matchType: 2 }],
    strict: true,
  });
  expect(entries).toMatchObject([{ entity, values: [{ value: 1e6 }, { value: 1e6 }] }]);
  expect(await alter(rates(0, true))).toBe(NONE);
  expect((await userOf('limited'))?.bytesPerSecond).toBe(0);
});
