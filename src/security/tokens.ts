/**
 * Generates and hashes authentication tokens. The broker returns a new token only once and never stores the token
 * itself, only derived hashes.
 */

import { createHash, randomBytes } from 'node:crypto';

/** Token prefix that lets secret scanners recognize a leaked token. */
const PREFIX = 'bwt_';
const SECRET_BYTES = 32;

export function generateToken(): string {
  return PREFIX + randomBytes(SECRET_BYTES).toString('base64url');
}

/** Returns the hash of a token for storage. A token has 256 random bits, so a slow password hash is unnecessary. */
export function hashToken(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}
