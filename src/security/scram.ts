/**
 * Server side of SCRAM-SHA-256 (RFC 5802, RFC 7677). The client proves that it knows a token without sending the
 * token.
 */

import { createHash, createHmac, pbkdf2Sync, randomBytes, timingSafeEqual } from 'node:crypto';

/**
 * PBKDF2 iteration count, the minimum that Kafka clients accept. Tokens are random, so a higher count adds no
 * security.
 */
const ITERATIONS = 4_096;
const KEY_BYTES = 32;
const SALT_BYTES = 16;
const NONCE_BYTES = 18;

/** The stored SCRAM credential that verifies a client proof. Both keys are hex-encoded. */
export interface Verifier {
  readonly storedKey: string;
  readonly serverKey: string;
}

/**
 * Derives the salt from the user name. All tokens of a user then share one salt, and the challenge does not reveal
 * whether the user exists.
 */
function saltOf(user: string): Buffer {
  return createHash('sha256').update(`bellwether/${user}`).digest().subarray(0, SALT_BYTES);
}

export function createVerifier(user: string, token: string): Verifier {
  const salted = pbkdf2Sync(token, saltOf(user), ITERATIONS, KEY_BYTES, 'sha256');
  const storedKey = createHash('sha256').update(hmac(salted, 'Client Key')).digest('hex');
  return { storedKey, serverKey: hmac(salted, 'Server Key').toString('hex') };
}

function hmac(key: Uint8Array, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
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
export function challenge(message: string): Challenge | undefined {
  const [, header, authorizationId, bare, escaped = '', clientNonce = ''] = CLIENT_FIRST.exec(message) ?? [];
  const user = escaped.replaceAll('=2C', ',').replaceAll('=3D', '=');
  if (header === undefined || bare === undefined || (authorizationId ?? escaped) !== escaped)
    return undefined;
  const serverNonce = randomBytes(NONCE_BYTES).toString('base64');
  const text = `r=${clientNonce}${serverNonce},s=${saltOf(user).toString('base64')},i=${String(ITERATIONS)}`;
  return {
    user,
    text,
    verify(last, verifiers) {
      const [, withoutProof, binding = '', nonce = '', proof = ''] = CLIENT_FINAL.exec(last) ?? [];
      const isBound = Buffer.from(binding, 'base64').toString() === header;
      // Match only the end of the nonce, because old librdkafka versions repeat the client nonce.
      if (withoutProof === undefined || !isBound || !nonce.endsWith(clientNonce + serverNonce))
        return undefined;
      const exchange = `${bare},${text},${withoutProof}`;
      const by = verifiers.find((verifier) => isValidProof(verifier, exchange, Buffer.from(proof, 'base64')));
      if (by === undefined) return undefined;
      const signature = hmac(Buffer.from(by.serverKey, 'hex'), exchange);
      return { by, text: `v=${signature.toString('base64')}` };
    },
  };
}

/**
 * Verifies a SCRAM client proof. The proof is ClientKey XOR ClientSignature, and the signature is derived from the
 * stored key.
 */
function isValidProof({ storedKey }: Verifier, exchange: string, proof: Buffer): boolean {
  if (proof.length !== KEY_BYTES) return false;
  const stored = Buffer.from(storedKey, 'hex');
  const mask = hmac(stored, exchange);
  const clientKey = Buffer.from(proof.map((byte, i) => byte ^ (mask[i] ?? 0)));
  return timingSafeEqual(createHash('sha256').update(clientKey).digest(), stored);
}
