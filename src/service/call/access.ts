/**
 * Authorizes callers against the grants in the cluster metadata. Start the broker with `--admins` to enable
 * authorization.
 */

import { type Throttle, UNLIMITED } from '../admission/quotas.js';
import {
  covers,
  type Grant,
  type Right,
  PERMISSION_RESOURCE_TYPE,
  PERMISSIONS,
  hasCredential,
} from '../../cluster/users.js';
import { ANONYMOUS } from '../../base/config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import { hashToken } from '../../security/tokens.js';
import type { Callers } from '../admission/callers.js';
import type { CallBroker } from './call-broker.js';

/** The credentials that a caller presented. A caller without credentials is anonymous. */
export interface Credentials {
  /** User name from the client certificate or from SASL authentication. */
  readonly user?: string;
  /** The bearer token sent with the request, not yet verified. The token takes precedence over `user`. */
  readonly token?: string;
  /** ID of the token or password used for SASL authentication. Revoking it ends the SASL session. */
  readonly loginToken?: string;
}

/** Maps each action to the permissions that allow that action. The `admin` permission allows every action. */
const PERMISSIONS_BY_ACTION = {
  read: ['read', 'manage'],
  write: ['write', 'manage'],
  manage: ['manage'],
  /** View a topic's metadata. */
  describe: ['read', 'write', 'manage', 'monitor'],
  use: ['use'],
  /** View a consumer group's metadata. */
  describeGroup: ['use', 'monitor'],
  monitor: ['monitor'],
  admin: ['admin'],
  /** Discover the brokers' addresses. */
  connect: PERMISSIONS,
} as const satisfies Record<string, readonly Right[]>;

export type Action = keyof typeof PERMISSIONS_BY_ACTION;

export interface Access {
  /**
   * Returns whether the caller may perform an action on the named topic or group. Without `name`, a permission on
   * any topic or group is sufficient.
   */
  may(action: Action, name?: string): boolean;
  /**
   * Throws unless the caller may perform the action. The error does not reveal whether the named resource exists.
   *
   * @throws BellwetherError PERMISSION_DENIED, UNAUTHENTICATED, or NO_LEADER if the broker has not caught up with
   * the metadata.
   */
  check(action: Action, name?: string): void;
  /** Rate limiter for the caller's produce and fetch quota. */
  readonly throttle: Throttle;
}

/**
 * Unrestricted access. Administrators always have this access. All callers have it if authorization is disabled.
 */
export const FULL_ACCESS: Access = { may: () => true, check: () => undefined, throttle: UNLIMITED };

/**
 * Returns whether a caller may read the metrics. Returns undefined if authorization is disabled.
 *
 * @throws BellwetherError NO_LEADER instead of returning false, if the broker has not caught up with the metadata.
 */
export function mayMonitor(
  broker: CallBroker,
  callers: Callers,
  caller: Parameters<typeof accessOf>[2],
): boolean | undefined {
  if (broker.options.admins === undefined) return undefined;
  try {
    accessOf(broker, callers, caller).check('monitor');
    return true;
  } catch (error) {
    if (error instanceof BellwetherError && !error.retryable) return false;
    throw error;
  }
}

/**
 * Returns the caller's user name and whether the caller has any permission. `hasPermissions` is undefined if
 * authorization is disabled.
 */
export function identify(
  broker: CallBroker,
  callers: Callers,
  caller: Parameters<typeof accessOf>[2],
): { readonly user: string | undefined; readonly hasPermissions: boolean | undefined } {
  const found = userOf(broker.cluster.state.users, caller);
  const isUnknown = found instanceof BellwetherError;
  const user = isUnknown || found === ANONYMOUS ? undefined : found;
  if (broker.options.admins === undefined) return { user, hasPermissions: undefined };
  return { user, hasPermissions: !isUnknown && accessOf(broker, callers, caller).may('connect') };
}

type Users = CallBroker['cluster']['state']['users'];

/**
 * Authenticates a caller and returns its permissions and quota.
 *
 * @throws BellwetherError UNAUTHENTICATED if the token is unknown or revoked, or NO_LEADER if the token is unknown
 * and the broker has not caught up with the metadata.
 */
export function accessOf(
  { options: { admins }, cluster, metadataBarrier }: CallBroker,
  callers: Callers,
  credentials: Credentials & { readonly address: string },
): Access {
  if (admins === undefined) return FULL_ACCESS;
  const deny = (error: BellwetherError): never => {
    metadataBarrier.checkCaughtUp();
    callers.denials.record(error, credentials.address);
    throw error;
  };
  const found = userOf(cluster.state.users, credentials);
  const user = found instanceof BellwetherError ? deny(found) : found;
  if (admins.includes(user)) return FULL_ACCESS;
  const grants = (): readonly Grant[] => cluster.state.users.get(user)?.grants ?? [];
  const may: Access['may'] = (action, name) => isAllowed(grants(), action, name);
  return {
    may,
    get throttle() {
      return callers.quotas.throttleFor(user, cluster.state.users.get(user)?.bytesPerSecond ?? 0);
    },
    check(action, name) {
      if (!may(action, name)) deny(accessDenied(user, action, name));
    },
  };
}

function userOf(users: Users, { user, token, loginToken }: Credentials): string | BellwetherError {
  if (token !== undefined) {
    const unknown = 'the token is invalid or has been revoked';
    return users.ofToken(hashToken(token)) ?? new BellwetherError('UNAUTHENTICATED', unknown);
  }
  if (user === undefined) return ANONYMOUS;
  const known = users.get(user);
  const isRevoked = loginToken !== undefined && (known === undefined || !hasCredential(known, loginToken));
  if (!isRevoked) return user;
  return new BellwetherError(
    'UNAUTHENTICATED',
    `the token or password that user ${user} authenticated with has been revoked`,
    {
      metadata: { user },
    },
  );
}

function isAllowed(grants: readonly Grant[], action: Action, name: string | undefined): boolean {
  const sufficient: readonly Right[] = PERMISSIONS_BY_ACTION[action];
  const isGranted = grants.some(
    ({ right, name: on }) =>
      right === 'admin' ||
      (sufficient.includes(right) &&
        (name === undefined || PERMISSION_RESOURCE_TYPE[right] === 'cluster' || covers(on, name))),
  );
  // A caller with permission on any consumer group may describe `__consumer_offsets`. Clients need that topic's
  // partition leaders to find the group coordinator.
  const isOffsetsTopic = action === 'describe' && name === GROUPS_TOPIC;
  return isGranted || (isOffsetsTopic && isAllowed(grants, 'use', undefined));
}

function accessDenied(user: string, action: Action, name: string | undefined): BellwetherError {
  const [right] = PERMISSIONS_BY_ACTION[action];
  const kind = PERMISSION_RESOURCE_TYPE[right];
  const on = kind === 'cluster' ? '' : ` on ${name === undefined ? `any ${kind}` : `${kind} ${name}`}`;
  const metadata = { user, right, on: kind, ...(name !== undefined && { [kind]: name }) };
  if (user !== ANONYMOUS) {
    return new BellwetherError(
      'PERMISSION_DENIED',
      `user ${user} does not have the "${right}" permission${on}`,
      {
        metadata,
      },
    );
  }
  const message = `authentication required: anonymous clients do not have the "${right}" permission${on}`;
  return new BellwetherError('UNAUTHENTICATED', message, { metadata });
}
