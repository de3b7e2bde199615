/**
 * Authorizes callers against the grants in the cluster metadata. Start the broker with `--admins` to enable
 * authorization.
 */

import { type Pace, UNLIMITED } from '../admission/quotas.js';
import { covers, type Grant, type Right, RIGHT_ON, RIGHTS, tokenId } from '../../cluster/users.js';
import { ANONYMOUS } from '../../base/config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import { hashOf } from '../../security/tokens.js';
import type { Callers } from '../admission/callers.js';
import type { CallBroker } from './call-broker.js';

/** The credentials that a caller presented. A caller without credentials is anonymous. */
export interface Shown {
  /** User name from the client certificate or from SASL authentication. */
  readonly user?: string;
  /** The unverified token that was sent with the request. It takes precedence over `user`. */
  readonly token?: string;
  /** ID of the token that `user` authenticated with over SASL. Revoking the token ends the session. */
  readonly loginToken?: string;
}

/** Maps each action to the permissions that allow it. The `admin` permission allows every action. */
const SUFFICIENT = {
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
  connect: RIGHTS,
} as const satisfies Record<string, readonly Right[]>;

export type Asked = keyof typeof SUFFICIENT;

export interface Access {
  /**
   * Returns whether the caller may perform an action on the named topic or group. Without `name`, a permission on
   * any topic or group is sufficient.
   */
  may(asked: Asked, name?: string): boolean;
  /**
   * Throws unless the caller may perform the action. The error does not reveal whether the named resource exists.
   *
   * @throws BellwetherError PERMISSION_DENIED, UNAUTHENTICATED
   */
  check(asked: Asked, name?: string): void;
  /** Rate limiter for the caller's produce and fetch quota. */
  readonly pace: Pace;
}

/** Unrestricted access, given to administrators and, if authorization is disabled, to all callers. */
export const EVERYTHING: Access = { may: () => true, check: () => undefined, pace: UNLIMITED };

/** Returns whether a caller may read the metrics, or undefined if authorization is disabled. */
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
    if (error instanceof BellwetherError) return false;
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
): { readonly user: string | undefined; readonly hasRights: boolean | undefined } {
  const found = userOf(broker.cluster.state.users, caller);
  const isUnknown = found instanceof BellwetherError;
  const user = isUnknown || found === ANONYMOUS ? undefined : found;
  if (broker.options.admins === undefined) return { user, hasRights: undefined };
  return { user, hasRights: !isUnknown && accessOf(broker, callers, caller).may('connect') };
}

type Users = CallBroker['cluster']['state']['users'];

/**
 * Authenticates a caller and returns its permissions and quota.
 *
 * @throws BellwetherError UNAUTHENTICATED if the token is unknown or revoked.
 */
export function accessOf(
  { options: { admins }, cluster }: CallBroker,
  callers: Callers,
  shown: Shown & { readonly address: string },
): Access {
  if (admins === undefined) return EVERYTHING;
  const refuse = (error: BellwetherError): never => {
    callers.refusals.note(error, shown.address);
    throw error;
  };
  const found = userOf(cluster.state.users, shown);
  const user = found instanceof BellwetherError ? refuse(found) : found;
  if (admins.includes(user)) return EVERYTHING;
  const grants = (): readonly Grant[] => cluster.state.users.get(user)?.grants ?? [];
  const may: Access['may'] = (asked, name) => isAllowed(grants(), asked, name);
  return {
    may,
    get pace() {
      return callers.quotas.paceOf(user, cluster.state.users.get(user)?.bytesPerSecond ?? 0);
    },
    check(asked, name) {
      if (!may(asked, name)) refuse(refusal(user, asked, name));
    },
  };
}

function userOf(users: Users, { user, token, loginToken }: Shown): string | BellwetherError {
  if (token !== undefined) {
    const unknown = 'the token is invalid or has been revoked';
    return users.ofToken(hashOf(token)) ?? new BellwetherError('UNAUTHENTICATED', unknown);
  }
  if (user === undefined) return ANONYMOUS;
  const isOver =
    loginToken !== undefined && !users.get(user)?.tokens.some((each) => tokenId(each) === loginToken);
  if (!isOver) return user;
  return new BellwetherError(
    'UNAUTHENTICATED',
    `the token that user ${user} authenticated with has been revoked`,
    {
      metadata: { user },
    },
  );
}

function isAllowed(grants: readonly Grant[], asked: Asked, name: string | undefined): boolean {
  const sufficient: readonly Right[] = SUFFICIENT[asked];
  const isGranted = grants.some(
    ({ right, name: on }) =>
      right === 'admin' ||
      (sufficient.includes(right) &&
        (name === undefined || RIGHT_ON[right] === 'cluster' || covers(on, name))),
  );
  // A user of any consumer group may describe `__consumer_offsets`, because group coordinators are the leaders of
  // its partitions.
  const isOfGroups = asked === 'describe' && name === GROUPS_TOPIC;
  return isGranted || (isOfGroups && isAllowed(grants, 'use', undefined));
}

function refusal(user: string, asked: Asked, name: string | undefined): BellwetherError {
  const [right] = SUFFICIENT[asked];
  const kind = RIGHT_ON[right];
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
