/**
 * Server side of SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677). The client proves that it knows a token or
 * password without sending it.
 */

import {
  createHash,
  createHmac,
  hkdfSync,
  pbkdf2,
  pbkdf2Sync,
  randomBytes,
  timingSafeEqual,
} from 'node:crypto';
import { promisify } from 'node:util';

const HASHES = {
  'SCRAM-SHA-256': { algorithm: 'sha256', keyBytes: 32 },
  'SCRAM-SHA-512': { algorithm: 'sha512', keyBytes: 64 },
} as const;
type Mechanism = keyof typeof HASHES;

/** The range of PBKDF2 iteration counts that Kafka accepts. */
export const ITERATIONS_MIN = 4_096;
export const ITERATIONS_MAX = 16_384;
const SALT_BYTES = 16;
/** A random salt has the length and digits of the salts that Kafka's Java client generates. */
const RANDOM_SALT_BYTES = 25;
const DECOY_KEY_BYTES = 32;
const SALT_DIGITS = '0123456789abcdefghijklmnopqrstuvwxyz';
const NONCE_BYTES = 18;

/** The stored SCRAM credential that verifies a client proof. Both keys are hex-encoded. */
export interface Verifier {
  readonly storedKey: string;
  readonly serverKey: string;
}

/** The inputs of the key derivation, other than the secret. The salt is hex-encoded. */
export interface ScramParameters {
  readonly mechanism: Mechanism;
  readonly salt: string;
  readonly iterations: number;
}

/**
 * Returns the parameters of a user's tokens. The salt is derived from the user name, so all tokens of a user share
 * one salt, and the challenge does not reveal whether the user exists. Tokens are random, so a higher iteration count
 * adds no security.
 */
export function tokenParameters(user: string, mechanism: Mechanism = 'SCRAM-SHA-256'): ScramParameters {
  const salt = createHash('sha256').update(`bellwether/${user}`).digest().toString('hex', 0, SALT_BYTES);
  return { mechanism, salt, iterations: ITERATIONS_MIN };
}

export function randomSalt(): string {
  return textSalt(randomBytes(RANDOM_SALT_BYTES));
}

export function randomDecoyKey(): string {
  return randomBytes(DECOY_KEY_BYTES).toString('hex');
}

function textSalt(random: Uint8Array): string {
  return Buffer.from(random.map((byte) => SALT_DIGITS.charCodeAt(byte % SALT_DIGITS.length))).toString('hex');
}

/**
 * Returns the parameters for a name without credentials. Half of the names resemble a user with tokens, and the others
 * resemble `model`, a stored password. The result must not depend on the password, because a client could then test
 * guesses offline. It depends on the stored `decoyKey`, so all brokers agree and a client cannot predict it.
 */
export function decoyParameters(
  name: string,
  model: ScramParameters & { readonly decoyKey: string },
): ScramParameters {
  const { mechanism, iterations } = model;
  const seed = createHmac('sha256', model.decoyKey).update(`decoy/${name}`).digest();
  if (seed.readUInt8() % 2 === 0) return tokenParameters(name, mechanism);
  const modelSalt = Buffer.from(model.salt, 'hex');
  const random = Buffer.from(hkdfSync('sha256', seed, '', 'salt', modelSalt.length));
  const isText = /^[0-9a-z]+$/.test(modelSalt.toString('latin1'));
  return { mechanism, salt: isText ? textSalt(random) : random.toString('hex'), iterations };
}

/** Compares two verifiers of the same mechanism in constant time. */
export function isSameVerifier(one: Verifier, other: Verifier): boolean {
  return timingSafeEqual(Buffer.from(one.storedKey), Buffer.from(other.storedKey));
}

export function keyBytesOf(mechanism: Mechanism): number {
  return HASHES[mechanism].keyBytes;
}

export function createVerifier(
  user: string,
  token: string,
  mechanism: Mechanism = 'SCRAM-SHA-256',
): Verifier {
  const { salt, iterations } = tokenParameters(user, mechanism);
  const { algorithm, keyBytes } = HASHES[mechanism];
  return verifierOf(mechanism, pbkdf2Sync(token, Buffer.from(salt, 'hex'), iterations, keyBytes, algorithm));
}

/** Derives the keys of a password on the thread pool. */
export async function deriveVerifier(
  password: string,
  { mechanism, salt, iterations }: ScramParameters,
): Promise<Verifier> {
  const { algorithm, keyBytes } = HASHES[mechanism];
  return verifierOf(
    mechanism,
    await promisify(pbkdf2)(password, Buffer.from(salt, 'hex'), iterations, keyBytes, algorithm),
  );
}

/** Computes the stored keys from the SaltedPassword of RFC 5802. */
export function verifierOf(mechanism: Mechanism, salted: Uint8Array): Verifier {
  const clientKey = hmac(mechanism, salted, 'Client Key');
  const storedKey = createHash(HASHES[mechanism].algorithm).update(clientKey).digest('hex');
  return { storedKey, serverKey: hmac(mechanism, salted, 'Server Key').toString('hex') };
}

function hmac(mechanism: Mechanism, key: Uint8Array, text: string): Buffer {
  return createHmac(HASHES[mechanism].algorithm, key).update(text).digest();
}

/**
 * Matches the SCRAM client-first message. The message contains a GS2 header, the user name, the client nonce and
 * optional extensions. The GS2 header may include an authorization identity but must not request channel binding.
 */
const CLIENT_FIRST = /^([ny],(?:a=([^,]*))?,)(n=([^,]+),r=([!-+\--~]+)(?:,[^,]+)*)$/;
const CLIENT_FINAL = /^(c=([^,]+),r=([!-+\--~]+)(?:,[^,]+)*),p=([A-Za-z0-9+/=]+)$/;

/** The SCRAM challenge for a valid client-first message. `text` is the server-first message. */
export interface Challenge {
  readonly user: string;
  readonly parameters: ScramParameters;
  readonly text: string;
  /**
   * Verifies the SCRAM client-final message. Returns the matching verifier and the server-final message, which
   * contains the server signature. Returns undefined if no verifier matches.
   */
  verify<V extends Verifier>(
    message: string,
    verifiers: readonly V[],
  ): { readonly by: V; readonly text: string } | undefined;
}

/** Parses a client-first message and returns the challenge, or undefined if the message is invalid. */
export function challenge(
  message: string,
  parametersOf: (user: string) => ScramParameters = tokenParameters,
): Challenge | undefined {
  const [, header, authorizationId, bare, escaped = '', clientNonce = ''] = CLIENT_FIRST.exec(message) ?? [];
  const user = escaped.replaceAll('=2C', ',').replaceAll('=3D', '=');
  if (header === undefined || bare === undefined || (authorizationId ?? escaped) !== escaped)
    return undefined;
  const serverNonce = randomBytes(NONCE_BYTES).toString('base64');
  const parameters = parametersOf(user);
  const { mechanism, salt, iterations } = parameters;
  const text = `r=${clientNonce}${serverNonce},s=${Buffer.from(salt, 'hex').toString('base64')},i=${String(iterations)}`;
  return {
    user,
    parameters,
    text,
    verify(last, verifiers) {
      const [, withoutProof, binding = '', nonce = '', proof = ''] = CLIENT_FINAL.exec(last) ?? [];
      const isBound = Buffer.from(binding, 'base64').toString() === header;
      // Match only the end of the nonce, because old librdkafka versions repeat the client nonce.
      if (withoutProof === undefined || !isBound || !nonce.endsWith(clientNonce + serverNonce))
        return undefined;
      const exchange = `${bare},${text},${withoutProof}`;
      const by = verifiers.find((verifier) =>
        isValidProof(mechanism, verifier, exchange, Buffer.from(proof, 'base64')),
      );
      if (by === undefined) return undefined;
      const signature = hmac(mechanism, Buffer.from(by.serverKey, 'hex'), exchange);
      return { by, text: `v=${signature.toString('base64')}` };
    },
  };
}

/**
 * Verifies a SCRAM client proof. The proof is ClientKey XOR ClientSignature, and the signature is derived from the
 * stored key.
 */
function isValidProof(
  mechanism: Mechanism,
  { storedKey }: Verifier,
  exchange: string,
  proof: Buffer,
): boolean {
  const { algorithm, keyBytes } = HASHES[mechanism];
  const stored = Buffer.from(storedKey, 'hex');
  if (proof.length !== keyBytes || stored.length !== keyBytes) return false;
  const mask = hmac(mechanism, stored, exchange);
  const clientKey = Buffer.from(proof.map((byte, i) => byte ^ (mask[i] ?? 0)));
  return timingSafeEqual(createHash(algorithm).update(clientKey).digest(), stored);
}
