/** Public SDK types for users, tokens and permissions. */

import type { CallOptions } from './base.js';

/**
 * Permission that can be granted to a user.
 * - `read`: consume from a topic.
 * - `write`: produce to a topic.
 * - `manage`: create, alter, delete, read and write a topic.
 * - `use`: join a consumer group and commit its offsets.
 * - `monitor`: view all cluster state except records.
 * - `admin`: perform any operation.
 * - `unknown`: a permission that this SDK version does not recognize.
 */
export type Right = 'read' | 'write' | 'manage' | 'use' | 'monitor' | 'admin' | 'unknown';

/** A permission on a topic, a consumer group, a name prefix or the cluster (Kafka: ACL). */
export interface Grant {
  /** Permission that is granted. */
  readonly right: Right;
  /**
   * Name of the topic or consumer group. A trailing `*` matches all names with that prefix. Omit the name for the
   * `monitor` and `admin` permissions.
   */
  readonly name?: string | undefined;
}

/** Grants, tokens and quota of one user. */
export interface UserDescription {
  /** User name. */
  readonly user: string;
  /** Permissions granted to the user. */
  readonly grants: readonly Grant[];
  /** ID and creation time of each of the user's tokens, oldest first. */
  readonly tokens: readonly { readonly id: string; readonly createdMs: number }[];
  /** Quota in bytes per second, or 0 for no limit. See `UserAdmin.addUser`. */
  readonly bytesPerSecond: number;
}

/** Result of `UserAdmin.listUsers`. */
export interface UserList {
  /** All users, sorted by name. */
  readonly users: readonly UserDescription[];
  /** Whether every broker enforces authorization. False if any broker was started without `--admins`. */
  readonly rightsHold: boolean;
}

/** Result of `UserAdmin.createToken`. */
export interface NewToken {
  /** Token ID, used to revoke the token. */
  readonly id: string;
  /** Secret to pass to `connect` as `token`. The secret is returned only once. */
  readonly token: string;
}

/** Operations that manage users, tokens and grants. All operations require the `admin` permission. */
export interface UserAdmin {
  /**
   * Adds a user without any grants. If the user already exists, its grants and tokens are kept. The user
   * `anonymous` represents clients that present neither a token nor a certificate.
   *
   * `bytesPerSecond` is the user's quota on each broker. The quota applies separately to producing and consuming. A
   * user who exceeds the quota is throttled. The value must be at least 131072, or 0 for no limit. Defaults to 0.
   */
  addUser(user: string, options?: CallOptions & { readonly bytesPerSecond?: number }): Promise<void>;
  /**
   * Removes a user. Deletes the user's tokens and grants, and closes the user's open streams.
   *
   * @throws BellwetherError USER_NOT_FOUND
   */
  removeUser(user: string, options?: CallOptions): Promise<void>;
  /** Returns all users with their grants, token IDs and quotas. */
  listUsers(options?: CallOptions): Promise<UserList>;
  /**
   * Creates an authentication token for a user. The request is not retried after an UNKNOWN outcome, and the token
   * may have been created.
   *
   * @throws BellwetherError USER_NOT_FOUND
   */
  createToken(user: string, options?: CallOptions): Promise<NewToken>;
  /**
   * Revokes a token and closes the streams that were opened with it.
   *
   * @throws BellwetherError USER_NOT_FOUND
   */
  revokeToken(user: string, id: string, options?: CallOptions): Promise<void>;
  /**
   * Sets the SASL password for a user's Kafka clients, and closes the connections that used a different password.
   *
   * @throws BellwetherError USER_NOT_FOUND
   */
  setPassword(user: string, password: string, options?: CallOptions): Promise<void>;
  /**
   * Deletes a user's password and closes the connections that used it.
   *
   * @throws BellwetherError USER_NOT_FOUND
   */
  deletePassword(user: string, options?: CallOptions): Promise<void>;
  /** Adds grants to a user. This operation is idempotent. */
  grant(user: string, grants: readonly Grant[], options?: CallOptions): Promise<void>;
  /**
   * Removes grants from a user and closes streams that are no longer authorized. Each grant must be specified
   * exactly as it was granted.
   */
  revoke(user: string, grants: readonly Grant[], options?: CallOptions): Promise<void>;
}
