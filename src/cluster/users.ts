/** The users of a cluster, with their grants, tokens, passwords and quotas. */

import { fieldsOf } from './json-fields.js';

/** The permissions that can be granted. `PERMISSION_RESOURCE_TYPE` maps each permission to its resource type. */
export const PERMISSIONS = ['read', 'write', 'manage', 'use', 'monitor', 'admin'] as const;
export type Right = (typeof PERMISSIONS)[number];

export const PERMISSION_RESOURCE_TYPE: Readonly<Record<Right, 'topic' | 'group' | 'cluster'>> = {
  read: 'topic',
  write: 'topic',
  manage: 'topic',
  use: 'group',
  monitor: 'cluster',
  admin: 'cluster',
};

export interface Grant {
  readonly right: Right;
  /** Topic or consumer group that the grant applies to, as NAME or PREFIX*. Empty for a cluster permission. */
  readonly name: string;
}

/** The stored hashes of a token, in hexadecimal. The token itself is never stored. */
export interface TokenRecord {
  readonly sha256: string;
  /** The StoredKey of the SCRAM-SHA-256 credential (RFC 5802). */
  readonly storedKey: string;
  readonly serverKey: string;
  /** The SCRAM-SHA-512 keys. Absent if the token was created below feature level 3. */
  readonly scramSha512?: ScramKeys;
  readonly createdMs: number;
}

export const SCRAM_MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;
export type ScramMechanism = (typeof SCRAM_MECHANISMS)[number];

/** The StoredKey and ServerKey of RFC 5802, in hexadecimal. */
export interface ScramKeys {
  readonly storedKey: string;
  readonly serverKey: string;
}

/** The SCRAM credential of a password for one mechanism. The password itself is never stored. */
export interface PasswordRecord extends ScramKeys {
  readonly mechanism: ScramMechanism;
  /** In hexadecimal. */
  readonly salt: string;
  readonly iterations: number;
  /** A random secret, in hexadecimal, from which brokers derive the SCRAM challenges for unknown users. */
  readonly decoyKey: string;
}

/** Returns the ID that ties a SASL session to a password. The ID changes when the credential changes. */
export function passwordId({ serverKey }: PasswordRecord): string {
  return `password-${serverKey.slice(0, TOKEN_ID_DIGITS)}`;
}

/** Returns whether the user still has the token or password with this ID. */
export function hasCredential({ tokens, passwords = [] }: User, id: string): boolean {
  return tokens.some((each) => tokenId(each) === id) || passwords.some((each) => passwordId(each) === id);
}

/** Returns the short ID that identifies a token in the API and the CLI. */
export function tokenId({ sha256 }: Pick<TokenRecord, 'sha256'>): string {
  return sha256.slice(0, TOKEN_ID_DIGITS);
}

const TOKEN_ID_DIGITS = 12;

export interface User {
  readonly user: string;
  readonly grants: readonly Grant[];
  readonly tokens: readonly TokenRecord[];
  /** At most one per mechanism. Absent if the user has no password. */
  readonly passwords?: readonly PasswordRecord[];
  /**
   * Quota in bytes per second. Each broker enforces the quota on produce traffic and on fetch traffic. 0 means
   * unlimited.
   */
  readonly bytesPerSecond: number;
}

/** Returns whether the grant pattern `granted` matches the resource `name`. */
export function covers(granted: string, name: string): boolean {
  return granted.endsWith('*') ? name.startsWith(granted.slice(0, -1)) : granted === name;
}

export function isSameGrant(one: Grant, other: Grant): boolean {
  return one.right === other.right && one.name === other.name;
}

export function newUser(user: string): User {
  return { user, grants: [], tokens: [], bytesPerSecond: 0 };
}

export class Users {
  readonly #of = new Map<string, User>();
  /** Maps the SHA-256 hash of a token to the name of the token's owner. */
  readonly #byToken = new Map<string, string>();

  get size(): number {
    return this.#of.size;
  }

  /** Returns the user, or undefined if it does not exist. */
  get(user: string): User | undefined {
    return this.#of.get(user);
  }

  /** Returns the name of the user that owns the token with this SHA-256 hash. */
  ofToken(sha256: string): string | undefined {
    return this.#byToken.get(sha256);
  }

  /** Iterates over the users in creation order. */
  [Symbol.iterator](): IterableIterator<User> {
    return this.#of.values();
  }

  put(user: User): void {
    this.#unindexTokens(user.user);
    this.#of.set(user.user, user);
    for (const { sha256 } of user.tokens) this.#byToken.set(sha256, user.user);
  }

  delete(name: string): void {
    this.#unindexTokens(name);
    this.#of.delete(name);
  }

  #unindexTokens(name: string): void {
    for (const { sha256 } of this.#of.get(name)?.tokens ?? []) this.#byToken.delete(sha256);
  }
}

/** Returns whether a parsed JSON value is a valid `Grant`. */
export function isGrant(value: unknown): value is Grant {
  const { right, name, ...rest } = fieldsOf(value);
  return PERMISSIONS.some((known) => known === right) && typeof name === 'string' && isEmpty(rest);
}

/** Returns whether a parsed JSON value is a valid `TokenRecord`. */
export function isTokenRecord(value: unknown): value is TokenRecord {
  const { sha256, storedKey, serverKey, scramSha512, createdMs, ...rest } = fieldsOf(value);
  const hasValidHashes = [sha256, storedKey, serverKey].every(
    (hex) => typeof hex === 'string' && SHA256.test(hex),
  );
  const hasValidKeys = scramSha512 === undefined || isScramKeys(scramSha512);
  return hasValidHashes && hasValidKeys && typeof createdMs === 'number' && isEmpty(rest);
}

export function isScramMechanism(value: unknown): value is ScramMechanism {
  return SCRAM_MECHANISMS.some((known) => known === value);
}

/** Returns whether a parsed JSON value is a valid `PasswordRecord`. */
export function isPasswordRecord(value: unknown): value is PasswordRecord {
  const { mechanism, salt, iterations, decoyKey, ...keys } = fieldsOf(value);
  return (
    isScramMechanism(mechanism) &&
    [salt, decoyKey].every(isHex) &&
    Number.isSafeInteger(iterations) &&
    isScramKeys(keys)
  );
}

function isScramKeys(value: unknown): boolean {
  const { storedKey, serverKey, ...rest } = fieldsOf(value);
  return isHex(storedKey) && isHex(serverKey) && isEmpty(rest);
}

function isHex(value: unknown): boolean {
  return typeof value === 'string' && /^[0-9a-f]+$/.test(value);
}

const SHA256 = /^[0-9a-f]{64}$/;

function isEmpty(fields: object): boolean {
  return Object.keys(fields).length === 0;
}
