import { beforeEach, describe, expect, it } from 'vitest';
import { ClusterState } from '../../src/cluster/cluster-state.js';
import { type ClusterCommand, decodeCommand, encodeCommand } from '../../src/cluster/commands.js';
import { covers, tokenId, type TokenRecord } from '../../src/cluster/users.js';
import { GRANTS_MAX, TOKENS_MAX, USERS_MAX } from '../../src/base/limits.js';

let state: ClusterState;

beforeEach(() => {
  state = new ClusterState();
  apply({ kind: 'putUser', user: 'alice' });
});

/** As brokers apply it, from its bytes. */
function apply(command: ClusterCommand) {
  return state.apply(decodeCommand(encodeCommand(command)));
}

function reasonOf(command: ClusterCommand): string {
  const { result } = apply(command);
  return result.ok ? 'accepted' : result.reason;
}

function token(digit: string): TokenRecord {
  const sha256 = digit.repeat(64);
  return { sha256, storedKey: sha256, serverKey: sha256, createdMs: 1 };
}

const READ = { right: 'read', name: 'orders' } as const;
const MONITOR = { right: 'monitor', name: '' } as const;

describe('users', () => {
  it('have what was granted last, each right once, and are the same from a snapshot', () => {
    apply({ kind: 'changeGrants', user: 'alice', add: [READ, MONITOR], remove: [] });
    apply({ kind: 'changeGrants', user: 'alice', add: [READ], remove: [MONITOR] });
    apply({ kind: 'addToken', user: 'alice', token: token('a') });
    apply({ kind: 'putUser', user: 'alice' });
    const again = ClusterState.fromJson(JSON.parse(JSON.stringify(state.toJson())));
    for (const each of [state, again]) {
      expect(each.users.get('alice')).toEqual({
        user: 'alice',
        grants: [READ],
        tokens: [token('a')],
        bytesPerSecond: 0,
      });
      expect(each.users.ofToken(token('a').sha256)).toBe('alice');
    }
  });

  it('keep their passwords and SCRAM-SHA-512 token keys in a snapshot', () => {
    const keys = { storedKey: 'ab', serverKey: 'cd' };
    const password = {
      mechanism: 'SCRAM-SHA-512',
      salt: 'ef',
      iterations: 4_096,
      decoyKey: '01',
      ...keys,
    } as const;
    apply({ kind: 'changePasswords', user: 'bob', set: [password], remove: [] });
    apply({ kind: 'addToken', user: 'bob', token: { ...token('a'), scramSha512: keys } });
    const again = ClusterState.fromJson(JSON.parse(JSON.stringify(state.toJson())));
    expect(again.users.get('bob')).toMatchObject({ passwords: [password], tokens: [{ scramSha512: keys }] });
    expect(again.users.get('alice')).not.toHaveProperty('passwords');
  });

  it('are not in the metadata of a cluster without any', () => {
    apply({ kind: 'removeUser', user: 'alice' });
    expect(state.toJson()).not.toHaveProperty('users');
  });

  it('lose a token that is revoked, and all that they had when they are removed', () => {
    for (const digit of ['a', 'b']) apply({ kind: 'addToken', user: 'alice', token: token(digit) });
    apply({ kind: 'revokeToken', user: 'alice', id: tokenId(token('a')) });
    expect([token('a'), token('b')].map(({ sha256 }) => state.users.ofToken(sha256))).toEqual([
      undefined,
      'alice',
    ]);
    expect(apply({ kind: 'removeUser', user: 'alice' }).changes).toEqual([
      { kind: 'userChanged', user: 'alice' },
    ]);
    expect(state.users.ofToken(token('b').sha256)).toBeUndefined();
    apply({ kind: 'putUser', user: 'alice' });
    expect(state.users.get('alice')).toMatchObject({ grants: [], tokens: [] });
  });

  it('must be there', () => {
    const user = 'bob';
    for (const command of [
      { kind: 'removeUser', user },
      { kind: 'addToken', user, token: token('a') },
      { kind: 'revokeToken', user, id: 'a' },
      { kind: 'changeGrants', user, add: [READ], remove: [] },
      { kind: 'revokeToken', user: 'alice', id: 'a' },
    ] as const) {
      expect(reasonOf(command), command.kind).toBe('USER_NOT_FOUND');
    }
  });

  it('are bounded in number, in their tokens and in their grants', () => {
    const grants = Array.from(
      { length: GRANTS_MAX + 1 },
      (_, n) => ({ right: 'read', name: `t${n}` }) as const,
    );
    expect(reasonOf({ kind: 'changeGrants', user: 'alice', add: grants, remove: [] })).toBe(
      'USER_CHANGE_REFUSED',
    );
    const added = Array.from({ length: TOKENS_MAX + 1 }, (_, n) =>
      reasonOf({ kind: 'addToken', user: 'alice', token: token(n.toString(16)) }),
    );
    expect(added.filter((reason) => reason === 'accepted')).toHaveLength(TOKENS_MAX);
    for (let n = 1; n < USERS_MAX; n++) apply({ kind: 'putUser', user: `u${n}` });
    expect(reasonOf({ kind: 'putUser', user: 'one-more' })).toBe('USER_CHANGE_REFUSED');
    expect(reasonOf({ kind: 'putUser', user: 'alice' })).toBe('accepted');
  });
});

it.each([
  ['orders', 'orders', true],
  ['orders', 'orders2', false],
  ['o*', 'orders', true],
  ['o*', 'o', true],
  ['orders*', 'order', false],
  ['*', 'orders', true],
  ['', 'orders', false],
])('a grant on "%s" holds for "%s": %s', (granted, name, holds) => {
  expect(covers(granted, name)).toBe(holds);
});
