/** The commands about users and rights, as an operator uses them, against a real broker. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type GuardedBroker, startGuardedBroker } from '../service/guarded-broker.js';
import { type Run, run } from './run.js';

let broker: GuardedBroker;
let folder: string;

beforeAll(async () => {
  broker = await startGuardedBroker(['orders'], {});
  folder = await mkdtemp(join(tmpdir(), 'bellwether-users-'));
  await writeFile(join(folder, 'root'), `${broker.tokens.get('root')}\n`);
});

afterAll(async () => {
  await broker.close();
  await rm(folder, { recursive: true });
});

/** As the user whose token is in this file. */
function as(user: string, ...args: string[]): Promise<Run> {
  return run([...args, '--bootstrap', broker.address], {
    env: { BELLWETHER_TOKEN_FILE: join(folder, user) },
  });
}

it('a user is added, gets a token and rights, uses them, and loses them', async () => {
  expect((await as('root', 'user', 'add', 'billing', '--bytes-per-second', '1000000')).stdout).toBe(
    'billing\ttrue\n',
  );
  const created = await as('root', 'token', 'create', 'billing');
  expect(created.stdout).toMatch(/^bwt_[\w-]{43}\n$/);
  await writeFile(join(folder, 'billing'), created.stdout);
  const id = /token (\w+) for user billing/.exec(created.stderr)?.[1] ?? '';

  const refused = await as('billing', 'fetch', 'orders', '0');
  expect(refused.stderr).toContain(
    'PERMISSION_DENIED: user billing does not have the "read" permission on topic orders',
  );
  expect((await as('root', 'grant', 'billing', 'read', 'orders', 'pay*')).stdout).toBe(
    'billing\tread\torders\nbilling\tread\tpay*\n',
  );
  expect(await as('billing', 'fetch', 'orders', '0')).toMatchObject({ exitCode: 0 });
  expect((await as('root', 'user', 'list')).stdout).toContain(`billing\t${id}\t2\t1000000\n`);
  expect(
    JSON.parse((await as('root', 'revoke', 'billing', 'read', 'orders', '--output', 'json')).stdout),
  ).toEqual({
    grants: [{ user: 'billing', right: 'read', name: 'pay*' }],
    rights_hold: true,
  });
  await as('root', 'token', 'revoke', 'billing', id);
  expect((await as('billing', 'topic', 'list')).stderr).toContain('UNAUTHENTICATED');
  expect((await as('root', 'user', 'remove', 'billing')).exitCode).toBe(0);
  expect((await as('root', 'grants', 'billing')).stdout).toBe('');
});

it.each([
  [['grant', 'root', 'monitor', 'orders'], 'must be empty'],
  [['grant', 'root', 'read'], 'grants.name: must not be empty'],
  [['grant', 'root', 'read', 'a*b'], 'may contain "*" only as the last character'],
  [['grant', 'nobody', 'admin'], 'USER_NOT_FOUND'],
  [['user', 'add', 'a b'], 'user: must be 1 to 64 characters'],
  [['user', 'add', 'slow', '--bytes-per-second', '1'], 'bytes_per_second'],
  [['token', 'create', 'anonymous'], 'cannot have tokens'],
])('%j is refused, and says why', async (args, text) => {
  expect((await as('root', ...args)).stderr).toContain(text);
});

it('a token that cannot be read is no call without one', async () => {
  const { exitCode, stderr } = await as('missing', 'topic', 'list');
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining('cannot read the token')]);
});
