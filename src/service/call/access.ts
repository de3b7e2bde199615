/** What a caller may do, by the rights in the cluster metadata. They hold at a broker that was told its administrators. */

import { type Pace, UNLIMITED } from '../admission/quotas.js';
import { covers, type Grant, type Right, RIGHT_ON, RIGHTS, tokenId } from '../../cluster/users.js';
import { ANONYMOUS } from '../../base/config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { GROUPS_TOPIC } from '../../groups/groups-topic.js';
import { hashOf } from '../../security/tokens.js';
import type { Callers } from '../admission/callers.js';
import type { CallBroker } from './call-broker.js';

/** By what a caller shows who it is; by nothing, it is anonymous. */
export interface Shown {
  /** Name in a certificate, or of a login. */
  readonly user?: string;
  /** The token that came with the call, as it came; it goes before the name. */
  readonly token?: string;
  /** Id of the token by which `user` has logged in: the login ends with it. */
  readonly loginToken?: string;
}

/** What operations ask for, each with the rights that suffice. `admin` always does. */
const SUFFICIENT = {
  read: ['read', 'manage'],
  write: ['write', 'manage'],
  manage: ['manage'],
  /** To hear of a topic. */
  describe: ['read', 'write', 'manage', 'monitor'],
  use: ['use'],
  /** To hear of a consumer group. */
  describeGroup: ['use', 'monitor'],
  monitor: ['monitor'],
  admin: ['admin'],
  /** To hear where brokers are. */
  connect: RIGHTS,
} as const satisfies Record<string, readonly Right[]>;

export type Asked = keyof typeof SUFFICIENT;

export interface Access {
  /** Without a name: on any topic, or group, at all. */
  may(asked: Asked, name?: string): boolean;
  /** @throws BellwetherError PERMISSION_DENIED, UNAUTHENTICATED; the same whether what is named exists or not */
  check(asked: Asked, name?: string): void;
  /** How fast records may be written and read. */
  readonly pace: Pace;
}

/** Of an administrator, and of everybody where rights do not hold. */
export const EVERYTHING: Access = { may: () => true, check: () => undefined, pace: UNLIMITED };

/** Whether a caller may see the metrics; undefined where rights do not hold. */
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

/** Who a caller is, and whether it has any right; the latter is undefined where rights do not hold. */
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

/** @throws BellwetherError UNAUTHENTICATED for a token that is not known, or not any more */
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
    const unknown = 'the token is not known: it is wrong, or was revoked';
    return users.ofToken(hashOf(token)) ?? new BellwetherError('UNAUTHENTICATED', unknown);
  }
  if (user === undefined) return ANONYMOUS;
  const isOver =
    loginToken !== undefined && !users.get(user)?.tokens.some((each) => tokenId(each) === loginToken);
  if (!isOver) return user;
  return new BellwetherError('UNAUTHENTICATED', `the token by which ${user} has logged in was revoked`, {
    metadata: { user },
  });
}

function isAllowed(grants: readonly Grant[], asked: Asked, name: string | undefined): boolean {
  const sufficient: readonly Right[] = SUFFICIENT[asked];
  const isGranted = grants.some(
    ({ right, name: on }) =>
      right === 'admin' ||
      (sufficient.includes(right) &&
        (name === undefined || RIGHT_ON[right] === 'cluster' || covers(on, name))),
  );
  // Whoever uses groups must find their coordinators, which lead the partitions of this topic.
  const isOfGroups = asked === 'describe' && name === GROUPS_TOPIC;
  return isGranted || (isOfGroups && isAllowed(grants, 'use', undefined));
}

function refusal(user: string, asked: Asked, name: string | undefined): BellwetherError {
  const [right] = SUFFICIENT[asked];
  const kind = RIGHT_ON[right];
  const on = kind === 'cluster' ? '' : ` on ${name === undefined ? `any ${kind}` : `${kind} ${name}`}`;
  const metadata = { user, right, on: kind, ...(name !== undefined && { [kind]: name }) };
  if (user !== ANONYMOUS) {
    return new BellwetherError('PERMISSION_DENIED', `user ${user} lacks the right "${right}"${on}`, {
      metadata,
    });
  }
  const message = `whoever shows no token and no certificate lacks the right "${right}"${on}`;
  return new BellwetherError('UNAUTHENTICATED', message, { metadata });
}
