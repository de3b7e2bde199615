/** Users of the cluster: their tokens, and what each may do. */

import { checkFeatureLevel } from '../../broker/base/errors.js';
import { submitCommand } from '../../broker/metadata/submit.js';
import type { ClusterCommand } from '../../cluster/commands.js';
import { type Grant, isSameGrant, RIGHT_ON, tokenId, type User } from '../../cluster/users.js';
import { ANONYMOUS, isUserName } from '../../base/config.js';
import { BYTES_PER_SECOND_MIN, GRANTS_MAX } from '../../base/limits.js';
import { makeVerifier } from '../../security/scram.js';
import { hashOf, makeToken } from '../../security/tokens.js';
import { checkCount, checkInt, checkName, invalid } from '../call/fields.js';
import type { Call } from '../call/operation.js';
import type { AuthBroker } from './auth-broker.js';

export interface UserRequest {
  readonly user: string;
}

function checkUser({ user }: UserRequest): void {
  if (!isUserName(user))
    throw invalid('user', 'must have 1 to 64 characters a-z, A-Z, 0-9, ".", "_", "@" or "-"', user);
}

async function submit(
  broker: AuthBroker,
  command: ClusterCommand & UserRequest,
  timeoutMs: number,
): Promise<void> {
  checkUser(command);
  checkFeatureLevel(broker.cluster.state.featureLevel, 2, 'to change users');
  await submitCommand(broker, command, timeoutMs);
}

export interface AddUserRequest extends UserRequest {
  /** What the user may write, and read, in a second at each broker: 0 for any number; as it is where it is left out. */
  readonly bytesPerSecond?: number | undefined;
}

/** Adds a user; one that is there stays. @throws BellwetherError USER_CHANGE_REFUSED, or as `submitCommand` */
export async function addUser(
  broker: AuthBroker,
  { user, bytesPerSecond }: AddUserRequest,
  { timeoutMs }: Call,
): Promise<void> {
  if (bytesPerSecond !== 0) {
    checkInt('bytes_per_second', bytesPerSecond, BYTES_PER_SECOND_MIN, Number.MAX_SAFE_INTEGER);
  }
  const quota = bytesPerSecond === undefined ? {} : { bytesPerSecond };
  await submit(broker, { kind: 'putUser', user, ...quota }, timeoutMs);
}

/** Its tokens and grants go too, and what it has open ends. @throws BellwetherError USER_NOT_FOUND, or as `submitCommand` */
export async function removeUser(
  broker: AuthBroker,
  { user }: UserRequest,
  { timeoutMs }: Call,
): Promise<void> {
  await submit(broker, { kind: 'removeUser', user }, timeoutMs);
}

/** Users by name, and whether their rights hold at this broker. */
export function listUsers(broker: AuthBroker): {
  readonly users: readonly User[];
  readonly areRightsHeld: boolean;
} {
  const users = [...broker.cluster.state.users].sort((a, b) => (a.user < b.user ? -1 : 1));
  return { users, areRightsHeld: broker.options.admins !== undefined };
}

/** Makes a token, which nobody can be told again. @throws BellwetherError USER_NOT_FOUND, USER_CHANGE_REFUSED, or as `submitCommand` */
export async function createToken(
  broker: AuthBroker,
  { user }: UserRequest,
  { timeoutMs }: Call,
): Promise<{ readonly id: string; readonly token: string }> {
  if (user === ANONYMOUS) throw invalid('user', 'is whoever shows no token', user);
  const token = makeToken();
  const sha256 = hashOf(token);
  const createdMs = Math.floor(broker.clock.wallMs());
  const record = { sha256, ...makeVerifier(user, token), createdMs };
  await submit(broker, { kind: 'addToken', user, token: record }, timeoutMs);
  return { id: tokenId(record), token };
}

export interface RevokeTokenRequest extends UserRequest {
  readonly id: string;
}

/** What the token has open ends. @throws BellwetherError USER_NOT_FOUND, or as `submitCommand` */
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

/** Grants rights and takes others away. @throws BellwetherError USER_NOT_FOUND, USER_CHANGE_REFUSED, or as `submitCommand` */
export async function changeGrants(
  broker: AuthBroker,
  { user, add, remove }: ChangeGrantsRequest,
  { timeoutMs }: Call,
): Promise<void> {
  const grants = [...add, ...remove];
  checkCount('grants', grants, 1, GRANTS_MAX);
  grants.forEach(checkGrant);
  const twice = grants.find((grant, i) => grants.findIndex((each) => isSameGrant(each, grant)) !== i);
  if (twice !== undefined)
    throw invalid('grants', 'must not name a right twice', `${twice.right} ${twice.name}`);
  await submit(broker, { kind: 'changeGrants', user, add, remove }, timeoutMs);
}

/** NAME or PREFIX*, where the right is on topics or groups; nothing where it is on the cluster. */
function checkGrant({ right, name }: Grant): void {
  const kind = RIGHT_ON[right];
  if (kind === 'cluster' && name !== '')
    throw invalid('grants.name', `must be empty: "${right}" is on the cluster`, name);
  if (kind === 'cluster') return;
  checkName('grants.name', name);
  if (name.slice(0, -1).includes('*')) throw invalid('grants.name', 'may have a "*" at its end only', name);
}
