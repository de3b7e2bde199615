/** Operations that manage users, their tokens and their grants. */

import { submitCommand } from '../../broker/metadata/submit.js';
import type { ClusterCommand } from '../../cluster/commands.js';
import {
  type Grant,
  isSameGrant,
  PERMISSION_RESOURCE_TYPE,
  tokenId,
  type User,
} from '../../cluster/users.js';
import { hasFeature } from '../../base/feature-level.js';
import { ANONYMOUS, isUserName } from '../../base/config.js';
import { BYTES_PER_SECOND_MIN, GRANTS_MAX } from '../../base/limits.js';
import { createVerifier } from '../../security/scram.js';
import { hashToken, generateToken } from '../../security/tokens.js';
import { checkCount, checkInt, checkName, invalid } from '../call/fields.js';
import type { Call } from '../call/operation.js';
import type { AuthBroker } from './auth-broker.js';

export interface UserRequest {
  readonly user: string;
}

export function checkUser({ user }: UserRequest): void {
  if (!isUserName(user))
    throw invalid('user', 'must be 1 to 64 characters from a-z, A-Z, 0-9, ".", "_", "@" and "-"', user);
}

async function submit(
  broker: AuthBroker,
  command: ClusterCommand & UserRequest,
  timeoutMs: number,
): Promise<void> {
  checkUser(command);
  broker.metadataBarrier.checkFeature('users', 'to manage users');
  await submitCommand(broker, command, timeoutMs);
}

export interface AddUserRequest extends UserRequest {
  /**
   * Byte rate quota, in bytes per second. Each broker applies the quota separately to produce and fetch traffic. 0
   * means unlimited. If omitted, the quota is unchanged.
   */
  readonly bytesPerSecond?: number | undefined;
  /** Validates the request without applying it. */
  readonly isDryRun?: boolean;
}

/**
 * Creates a user, or updates the quota of an existing user.
 *
 * @throws BellwetherError USER_CHANGE_REFUSED, or any error of `submitCommand`.
 */
export async function addUser(
  broker: AuthBroker,
  { user, bytesPerSecond, isDryRun = false }: AddUserRequest,
  { timeoutMs }: Call,
): Promise<void> {
  if (bytesPerSecond !== 0) {
    checkInt('bytes_per_second', bytesPerSecond, BYTES_PER_SECOND_MIN, Number.MAX_SAFE_INTEGER);
  }
  if (isDryRun) return checkUser({ user });
  const quota = bytesPerSecond === undefined ? {} : { bytesPerSecond };
  await submit(broker, { kind: 'putUser', user, ...quota }, timeoutMs);
}

/**
 * Deletes a user, including the user's tokens, passwords and grants, and closes the user's open streams.
 *
 * @throws BellwetherError USER_NOT_FOUND, or any error of `submitCommand`.
 */
export async function removeUser(
  broker: AuthBroker,
  { user }: UserRequest,
  { timeoutMs }: Call,
): Promise<void> {
  await submit(broker, { kind: 'removeUser', user }, timeoutMs);
}

/** Returns all users sorted by name, and whether authorization is enabled on this broker. */
export function listUsers(broker: AuthBroker): {
  readonly users: readonly User[];
  readonly isAuthorizationEnabled: boolean;
} {
  const users = [...broker.cluster.state.users].sort((a, b) => (a.user < b.user ? -1 : 1));
  return { users, isAuthorizationEnabled: broker.options.admins !== undefined };
}

/**
 * Creates a token for a user. The token is returned once and cannot be retrieved later.
 *
 * @throws BellwetherError USER_NOT_FOUND, USER_CHANGE_REFUSED, or any error of `submitCommand`.
 */
export async function createToken(
  broker: AuthBroker,
  { user }: UserRequest,
  { timeoutMs }: Call,
): Promise<{ readonly id: string; readonly token: string }> {
  if (user === ANONYMOUS)
    throw invalid(
      'user',
      'must not be the anonymous user, because the anonymous user cannot have tokens',
      user,
    );
  const token = generateToken();
  const sha256 = hashToken(token);
  const createdMs = Math.floor(broker.clock.wallMs());
  const sha512Keys = hasFeature(broker.cluster.state, 'scramCredentials') && {
    scramSha512: createVerifier(user, token, 'SCRAM-SHA-512'),
  };
  const record = { sha256, ...createVerifier(user, token), ...sha512Keys, createdMs };
  await submit(broker, { kind: 'addToken', user, token: record }, timeoutMs);
  return { id: tokenId(record), token };
}

export interface RevokeTokenRequest extends UserRequest {
  readonly id: string;
}

/**
 * Revokes a token and closes the streams and SASL sessions that authenticated with it.
 *
 * @throws BellwetherError USER_NOT_FOUND, or any error of `submitCommand`.
 */
export async function revokeToken(
  broker: AuthBroker,
  { user, id }: RevokeTokenRequest,
  { timeoutMs }: Call,
): Promise<void> {
  checkName('id', id);
  await submit(broker, { kind: 'revokeToken', user, id }, timeoutMs);
}

export interface ChangeGrantsRequest extends UserRequest {
  readonly add: readonly Grant[];
  readonly remove: readonly Grant[];
}

/**
 * Adds and removes grants for a user.
 *
 * @throws BellwetherError USER_NOT_FOUND, USER_CHANGE_REFUSED, or any error of `submitCommand`.
 */
export async function changeGrants(
  broker: AuthBroker,
  { user, add, remove }: ChangeGrantsRequest,
  { timeoutMs }: Call,
): Promise<void> {
  const grants = [...add, ...remove];
  checkCount('grants', grants, 1, GRANTS_MAX);
  grants.forEach(checkGrant);
  const duplicate = grants.find((grant, i) => grants.findIndex((each) => isSameGrant(each, grant)) !== i);
  if (duplicate !== undefined)
    throw invalid('grants', 'must not contain the same grant twice', `${duplicate.right} ${duplicate.name}`);
  await submit(broker, { kind: 'changeGrants', user, add, remove }, timeoutMs);
}

/**
 * Validates the resource name of a grant. A topic or consumer group permission takes NAME or PREFIX*. A cluster
 * permission takes an empty name.
 */
function checkGrant({ right, name }: Grant): void {
  const kind = PERMISSION_RESOURCE_TYPE[right];
  if (kind === 'cluster' && name !== '')
    throw invalid('grants.name', `must be empty because "${right}" is a cluster permission`, name);
  if (kind === 'cluster') return;
  checkName('grants.name', name);
  if (name.slice(0, -1).includes('*'))
    throw invalid('grants.name', 'may contain "*" only as the last character', name);
}
