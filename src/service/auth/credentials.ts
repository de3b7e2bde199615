/** Selects and verifies the credentials of a SASL exchange without revealing which users exist. */

import {
  passwordId,
  type PasswordRecord,
  type ScramMechanism,
  tokenId,
  type User,
  type Users,
} from '../../cluster/users.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import {
  decoyParameters,
  deriveVerifier,
  isSameVerifier,
  type ScramParameters,
  tokenParameters,
  type Verifier,
} from '../../security/scram.js';

type KnownUsers = Pick<Users, 'get' | typeof Symbol.iterator>;

/** Maximum number of PLAIN passwords that wait for verification in this process. */
const VERIFICATIONS_MAX = 256;

/** Verifications run one at a time, because disk writes use the same thread pool. */
const verifications: { count: number; last: Promise<unknown> } = { count: 0, last: Promise.resolve() };

function passwordOf(user: User | undefined, mechanism: ScramMechanism): PasswordRecord | undefined {
  return user?.passwords?.find((each) => each.mechanism === mechanism);
}

/** Returns the user's tokens and password that have keys for the mechanism. */
export function scramVerifiers(
  user: User | undefined,
  mechanism: ScramMechanism,
): (Verifier & { readonly id: string })[] {
  const tokens = (user?.tokens ?? []).flatMap((token) => {
    const keys = mechanism === 'SCRAM-SHA-256' ? token : token.scramSha512;
    return keys === undefined ? [] : [{ ...keys, id: tokenId(token) }];
  });
  const password = passwordOf(user, mechanism);
  return password === undefined ? tokens : [...tokens, { ...password, id: passwordId(password) }];
}

/** Returns the salt and iteration count of a SCRAM challenge. A password's salt takes precedence over the tokens'. */
export function scramParameters(users: KnownUsers, name: string, mechanism: ScramMechanism): ScramParameters {
  // Computed for every name, so that known and unknown users take the same time.
  const model = [...users].map((user) => passwordOf(user, mechanism)).find((each) => each !== undefined);
  const decoy = model === undefined ? tokenParameters(name, mechanism) : decoyParameters(name, model);
  const user = users.get(name);
  if (scramVerifiers(user, mechanism).length === 0) return decoy;
  return passwordOf(user, mechanism) ?? tokenParameters(name, mechanism);
}

/**
 * Returns the user's password record that matches a PLAIN password. A failure costs one key derivation per mechanism
 * whether or not the user exists.
 *
 * @throws BellwetherError TOO_MANY_STREAMS if too many verifications are waiting.
 */
export async function findPassword(
  users: KnownUsers,
  name: string,
  secret: string,
): Promise<PasswordRecord | undefined> {
  if (![...users].some(({ passwords }) => passwords !== undefined)) return undefined;
  for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const) {
    const password = passwordOf(users.get(name), mechanism);
    const derived = await deriveInOrder(secret, scramParameters(users, name, mechanism));
    if (password !== undefined && isSameVerifier(derived, password)) return password;
  }
  return undefined;
}

async function deriveInOrder(secret: string, parameters: ScramParameters): Promise<Verifier> {
  if (verifications.count >= VERIFICATIONS_MAX)
    throw new BellwetherError(
      'TOO_MANY_STREAMS',
      'too many PLAIN authentications are in progress: retry, or use SCRAM',
    );
  verifications.count++;
  const derived = verifications.last.then(() => deriveVerifier(secret, parameters));
  verifications.last = derived.catch(() => undefined);
  try {
    return await derived;
  } finally {
    verifications.count--;
  }
}
