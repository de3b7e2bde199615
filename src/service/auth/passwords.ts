/** Operations that set and delete the SASL passwords of users. */

import { ANONYMOUS } from '../../base/config.js';
import { PASSWORD_BYTES_MAX } from '../../base/limits.js';
import { submitCommand } from '../../broker/metadata/submit.js';
import type { ChangePasswords } from '../../cluster/commands.js';
import {
  type PasswordRecord,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  type User,
} from '../../cluster/users.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import {
  deriveVerifier,
  ITERATIONS_MAX,
  ITERATIONS_MIN,
  keyBytesOf,
  randomDecoyKey,
  randomSalt,
  tokenParameters,
  verifierOf,
} from '../../security/scram.js';
import { checkInt, invalid } from '../call/fields.js';
import type { Call } from '../call/operation.js';
import type { AuthBroker } from './auth-broker.js';
import { checkUser, type UserRequest } from './users.js';

const SALT_BYTES_MAX = 256;

function checkRequest(broker: AuthBroker, { user }: UserRequest): void {
  checkUser({ user });
  if (user === ANONYMOUS)
    throw invalid('user', 'must not be the anonymous user, which cannot have a password', user);
  broker.metadataBarrier.checkFeature('scramCredentials', 'to manage passwords');
}

function knownUser(broker: AuthBroker, { user }: UserRequest): User {
  checkRequest(broker, { user });
  const known = broker.cluster.state.users.get(user);
  if (known !== undefined) return known;
  broker.metadataBarrier.checkCaughtUp();
  throw new BellwetherError('USER_NOT_FOUND', `user ${user} does not exist`, { metadata: { user } });
}

function submit(
  broker: AuthBroker,
  change: Omit<ChangePasswords, 'kind'>,
  { timeoutMs }: Call,
): Promise<void> {
  return submitCommand(broker, { kind: 'changePasswords', ...change }, timeoutMs);
}

/**
 * Sets an existing user's password for all mechanisms. A SCRAM challenge has only one salt, so the password of a user
 * with tokens gets the tokens' salt, and both remain usable.
 *
 * @throws BellwetherError USER_NOT_FOUND, or any error of `submitCommand`.
 */
export async function setPassword(
  broker: AuthBroker,
  { user, password }: UserRequest & { readonly password: string },
  call: Call,
): Promise<void> {
  if (password === '' || Buffer.byteLength(password) > PASSWORD_BYTES_MAX || password.includes('\0'))
    throw invalid('password', `must be 1 to ${String(PASSWORD_BYTES_MAX)} bytes without a NUL character`);
  const { tokens, passwords = [] } = knownUser(broker, { user });
  const set: PasswordRecord[] = [];
  for (const mechanism of SCRAM_MECHANISMS) {
    const shared = tokenParameters(user, mechanism);
    // Keeping the salt makes the operation idempotent: an unchanged password closes no connection.
    const own = passwords.find((each) => each.mechanism === mechanism) ?? {
      ...shared,
      salt: randomSalt(),
    };
    const parameters = tokens.length > 0 ? shared : own;
    set.push({ decoyKey: randomDecoyKey(), ...parameters, ...(await deriveVerifier(password, parameters)) });
  }
  await submit(broker, { user, set, remove: [] }, call);
}

/**
 * Deletes a user's password for all mechanisms.
 *
 * @throws BellwetherError USER_NOT_FOUND if the user has no password, or any error of `submitCommand`.
 */
export async function deletePassword(broker: AuthBroker, { user }: UserRequest, call: Call): Promise<void> {
  const remove = knownUser(broker, { user }).passwords?.map(({ mechanism }) => mechanism) ?? SCRAM_MECHANISMS;
  await submit(broker, { user, set: [], remove }, call);
}

/** A password that the client has already salted. */
export interface SaltedPassword {
  readonly mechanism: ScramMechanism;
  readonly iterations: number;
  readonly salt: Uint8Array;
  readonly saltedPassword: Uint8Array;
}

export interface AlterScramCredentialsRequest extends UserRequest {
  readonly set: readonly SaltedPassword[];
  readonly remove: readonly ScramMechanism[];
}

/**
 * Atomically sets and deletes a user's SCRAM credentials. Creates the user if necessary.
 *
 * @throws BellwetherError USER_NOT_FOUND if a credential to delete does not exist, or any error of `submitCommand`.
 */
export async function alterScramCredentials(
  broker: AuthBroker,
  { user, set, remove }: AlterScramCredentialsRequest,
  call: Call,
): Promise<void> {
  checkRequest(broker, { user });
  await submit(broker, { user, set: set.map(toRecord), remove }, call);
}

function toRecord({ mechanism, iterations, salt, saltedPassword }: SaltedPassword): PasswordRecord {
  checkInt('iterations', iterations, ITERATIONS_MIN, ITERATIONS_MAX);
  if (salt.length === 0 || salt.length > SALT_BYTES_MAX)
    throw invalid('salt', `must be 1 to ${String(SALT_BYTES_MAX)} bytes`);
  if (saltedPassword.length !== keyBytesOf(mechanism))
    throw invalid('salted_password', `must be ${String(keyBytesOf(mechanism))} bytes for ${mechanism}`);
  return {
    mechanism,
    salt: Buffer.from(salt).toString('hex'),
    iterations,
    decoyKey: randomDecoyKey(),
    ...verifierOf(mechanism, saltedPassword),
  };
}
