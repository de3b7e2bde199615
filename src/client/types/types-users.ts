/** The SDK's public types about users and what they may do. */

import type { CallOptions } from './types-base.js';

/**
 * - `read`, `write`: a topic. `manage`: create, change, delete, read and write it.
 * - `use`: a consumer group: commit its offsets, and be a member.
 * - `monitor`: see everything of the cluster but records. `admin`: everything.
 * - `unknown`: a right that this version does not know.
 */
export type Right = 'read' | 'write' | 'manage' | 'use' | 'monitor' | 'admin' | 'unknown';

export interface Grant {
  readonly right: Right;
  /** Of a topic or a consumer group; with `*` at its end every name that begins so. Left out for `monitor` and `admin`. */
  readonly name?: string | undefined;
}

export interface UserDescription {
  readonly user: string;
  readonly grants: readonly Grant[];
  /** The oldest first. */
  readonly tokens: readonly { readonly id: string; readonly createdMs: number }[];
  /** See `addUser`; 0 for any number. */
  readonly bytesPerSecond: number;
}

export interface UserList {
  /** By name. */
  readonly users: readonly UserDescription[];
  /** False while everybody may do everything at some broker: it was started without `--admins`. */
  readonly rightsHold: boolean;
}

export interface NewToken {
  /** By which it is revoked. */
  readonly id: string;
  /** The secret, which nobody can be told again; for `connect`. */
  readonly token: string;
}

/** Users, their tokens and rights; for administrators. */
export interface UserAdmin {
  /**
   * Adds a user, without rights; one that is there stays. `anonymous` is whoever shows neither a token nor a certificate.
   * Beyond `bytesPerSecond` of records at one broker it is slowed down, in writing and in reading alike: from 131072, or 0
   * for any number, which is the default.
   */
  addUser(user: string, options?: CallOptions & { readonly bytesPerSecond?: number }): Promise<void>;
  /** Removes a user with its tokens and grants. What it has open ends. @throws BellwetherError USER_NOT_FOUND */
  removeUser(user: string, options?: CallOptions): Promise<void>;
  listUsers(options?: CallOptions): Promise<UserList>;
  /** Not sent again in doubt: after an outcome of UNKNOWN there may be one more. @throws BellwetherError USER_NOT_FOUND */
  createToken(user: string, options?: CallOptions): Promise<NewToken>;
  /** What the token has open ends. @throws BellwetherError USER_NOT_FOUND */
  revokeToken(user: string, id: string, options?: CallOptions): Promise<void>;
  grant(user: string, grants: readonly Grant[], options?: CallOptions): Promise<void>;
  /** Takes grants away, each named as it was granted. What is open without a right to it ends. */
  revoke(user: string, grants: readonly Grant[], options?: CallOptions): Promise<void>;
}
