/** Applies the metadata commands for users, tokens, passwords and grants. Each command is safe to retry. */

import { GRANTS_MAX, TOKENS_MAX, USERS_MAX } from '../base/limits.js';
import { accepted, type ClusterTables, rejected, type CommandOutcome } from './cluster-tables.js';
import type {
  AddToken,
  ChangeGrants,
  ChangePasswords,
  PutUser,
  RemoveUser,
  RevokeToken,
} from './commands.js';
import { isSameGrant, newUser, tokenId, type User } from './users.js';

export function putUser(tables: ClusterTables, { user, bytesPerSecond }: PutUser): CommandOutcome {
  const known = tables.users.get(user) ?? newUser(user);
  return updateUser(tables, { ...known, bytesPerSecond: bytesPerSecond ?? known.bytesPerSecond });
}

export function removeUser(tables: ClusterTables, { user }: RemoveUser): CommandOutcome {
  if (tables.users.get(user) === undefined) return notFound(user);
  tables.users.delete(user);
  return accepted({ kind: 'userChanged', user });
}

export function addToken(tables: ClusterTables, { user, token }: AddToken): CommandOutcome {
  const known = tables.users.get(user);
  if (known === undefined) return notFound(user);
  const others = known.tokens.filter(({ sha256 }) => sha256 !== token.sha256);
  return updateUser(tables, { ...known, tokens: [...others, token] });
}

export function revokeToken(tables: ClusterTables, { user, id }: RevokeToken): CommandOutcome {
  const known = tables.users.get(user);
  if (known === undefined) return notFound(user);
  const tokens = known.tokens.filter((token) => tokenId(token) !== id);
  if (tokens.length < known.tokens.length) return updateUser(tables, { ...known, tokens });
  return rejected('USER_NOT_FOUND', `user ${user} has no token ${id}`, { user, token: id });
}

export function changeGrants(tables: ClusterTables, { user, add, remove }: ChangeGrants): CommandOutcome {
  const known = tables.users.get(user);
  if (known === undefined) return notFound(user);
  const others = known.grants.filter(
    (grant) => ![...add, ...remove].some((each) => isSameGrant(each, grant)),
  );
  return updateUser(tables, { ...known, grants: [...others, ...add] });
}

export function changePasswords(
  tables: ClusterTables,
  { user, set, remove }: ChangePasswords,
): CommandOutcome {
  const { passwords: before = [], ...known } = tables.users.get(user) ?? newUser(user);
  const missing = remove.find((mechanism) => !before.some((each) => each.mechanism === mechanism));
  if (missing !== undefined)
    return rejected('USER_NOT_FOUND', `user ${user} has no ${missing} password`, { user });
  const replaced = [...remove, ...set.map(({ mechanism }) => mechanism)];
  const passwords = [...before.filter(({ mechanism }) => !replaced.includes(mechanism)), ...set];
  return updateUser(tables, { ...known, ...(passwords.length > 0 && { passwords }) });
}

function updateUser(tables: ClusterTables, user: User): CommandOutcome {
  const { users } = tables;
  const count = users.get(user.user) === undefined ? users.size + 1 : users.size;
  if (count > USERS_MAX) return tooMany(user, 'users', USERS_MAX);
  if (user.tokens.length > TOKENS_MAX) return tooMany(user, 'tokens per user', TOKENS_MAX);
  if (user.grants.length > GRANTS_MAX) return tooMany(user, 'grants per user', GRANTS_MAX);
  users.put(user);
  return accepted({ kind: 'userChanged', user: user.user });
}

function notFound(user: string): CommandOutcome {
  return rejected('USER_NOT_FOUND', `user ${user} does not exist`, { user });
}

function tooMany({ user }: User, what: string, max: number): CommandOutcome {
  return rejected('USER_CHANGE_REFUSED', `the limit of ${String(max)} ${what} has been reached`, {
    user,
    max: String(max),
  });
}
