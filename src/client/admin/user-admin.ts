/**
 * Admin client calls for users, tokens and grants. Only the idempotent calls are retried if the outcome is unknown.
 */
import { UserServiceService } from '../../../gen/bellwether/v1/user_service.js';
import type { Grant as WireGrant, User as WireUser } from '../../../gen/bellwether/v1/user_service.js';
import type { UnaryMethod } from '../network/call.js';
import { checkList, checkObject, checkString } from '../base/checked-argument.js';
import { checkedChoice, checkedOption } from '../base/checked-option.js';
import { queryAllBrokers } from './all-brokers.js';
import type { Effect } from '../network/retry-policy.js';
import type { Session } from '../routing/session.js';
import type { CallOptions } from '../types/base.js';
import type { Grant, Right, UserDescription, UserAdmin } from '../types/users.js';
import {
  PERMISSION_NAMES,
  type PermissionName,
  permissionFromWire,
  WIRE_PERMISSIONS,
} from '../../wire/permissions.js';

export function createUserAdmin(session: Session): UserAdmin {
  const call = <Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    effect: Effect,
    options: CallOptions | undefined,
  ): Promise<Response> =>
    session.call({ method, request: () => request, effect, route: session.anyBroker(), options });
  return {
    async addUser(user, options) {
      checkString('user', user);
      const { bytesPerSecond } = options ?? {};
      if (bytesPerSecond !== undefined) {
        checkedOption('bytesPerSecond', bytesPerSecond, 0, Number.MAX_SAFE_INTEGER);
      }
      await session.call({
        method: UserServiceService.addUser,
        request: () => ({ user, bytesPerSecond }),
        effect: 'idempotent_write',
        route: session.anyBroker(),
        options,
        optionNames: { bytesPerSecond: true },
      });
    },
    async removeUser(user, options) {
      checkString('user', user);
      await call(UserServiceService.removeUser, { user }, 'write', options);
    },
    async listUsers(options) {
      const responses = await queryAllBrokers(session, options, 'listUsers', (ask) =>
        ask(UserServiceService.listUsers, {}),
      );
      const users = (responses[0]?.users ?? []).map(toUser);
      return { users, rightsHold: responses.every(({ rightsHold }) => rightsHold) };
    },
    async createToken(user, options) {
      checkString('user', user);
      const { id, token } = await call(UserServiceService.createToken, { user }, 'write', options);
      return { id, token };
    },
    async revokeToken(user, id, options) {
      checkString('user', user);
      checkString('id', id);
      await call(UserServiceService.revokeToken, { user, id }, 'write', options);
    },
    async setPassword(user, password, options) {
      checkString('user', user);
      checkString('password', password);
      await call(UserServiceService.setPassword, { user, password }, 'idempotent_write', options);
    },
    async deletePassword(user, options) {
      checkString('user', user);
      await call(UserServiceService.deletePassword, { user }, 'write', options);
    },
    async grant(user, grants, options) {
      checkString('user', user);
      const request = { user, add: wireGrants(grants), remove: [] };
      await call(UserServiceService.changeGrants, request, 'idempotent_write', options);
    },
    async revoke(user, grants, options) {
      checkString('user', user);
      const request = { user, add: [], remove: wireGrants(grants) };
      await call(UserServiceService.changeGrants, request, 'idempotent_write', options);
    },
  };
}

function wireGrants(grants: readonly Grant[]): WireGrant[] {
  checkList('grants', grants);
  return grants.map((grant, index) => {
    checkObject(`grants[${index}]`, grant);
    const { right, name = '' } = grant;
    checkedChoice<Right>('right', right, PERMISSION_NAMES);
    return { right: WIRE_PERMISSIONS[right as PermissionName], name };
  });
}

function toUser({ user, grants, tokens, bytesPerSecond }: WireUser): UserDescription {
  return {
    user,
    bytesPerSecond,
    grants: grants.map(toGrant),
    tokens: tokens.map(({ id, createdMs }) => ({ id, createdMs })),
  };
}

function toGrant({ right, name }: WireGrant): Grant {
  const known = permissionFromWire(right) ?? 'unknown';
  return name === '' ? { right: known } : { right: known, name };
}
