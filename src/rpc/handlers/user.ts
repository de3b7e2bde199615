/** gRPC handlers for UserService, which manages users, tokens and grants. */

import type { Grant as WireGrant, UserServiceServer } from '../../../gen/bellwether/v1/user_service.js';
import { type Grant, tokenId } from '../../cluster/users.js';
import { invalid } from '../../service/call/fields.js';
import type { Service } from '../../service/service.js';
import { permissionFromWire, WIRE_PERMISSIONS } from '../../wire/permissions.js';
import { type AdapterOptions, adaptUnary, type ServiceHandlers } from '../adapt.js';

function grantOf({ right, name }: WireGrant): Grant {
  const known = permissionFromWire(right);
  if (known === undefined) throw invalid('grants.right', 'must be a known permission', right);
  return { right: known, name };
}

export function userHandlers(service: Service, options: AdapterOptions): ServiceHandlers<UserServiceServer> {
  return {
    addUser: adaptUnary(async (request, caller, call) => {
      await service.addUser(caller, request, call);
      return {};
    }, options),

    removeUser: adaptUnary(async (request, caller, call) => {
      await service.removeUser(caller, request, call);
      return {};
    }, options),

    listUsers: adaptUnary(async (request, caller, call) => {
      const { users, isAuthorizationEnabled: rightsHold } = await service.listUsers(caller, request, call);
      return {
        users: users.map(({ user, grants, tokens, bytesPerSecond }) => ({
          user,
          bytesPerSecond,
          grants: grants.map(({ right, name }) => ({ right: WIRE_PERMISSIONS[right], name })),
          tokens: tokens.map((token) => ({ id: tokenId(token), createdMs: token.createdMs })),
        })),
        rightsHold,
      };
    }, options),

    createToken: adaptUnary((request, caller, call) => service.createToken(caller, request, call), options),

    revokeToken: adaptUnary(async (request, caller, call) => {
      await service.revokeToken(caller, request, call);
      return {};
    }, options),

    setPassword: adaptUnary(async (request, caller, call) => {
      await service.setPassword(caller, request, call);
      return {};
    }, options),

    deletePassword: adaptUnary(async (request, caller, call) => {
      await service.deletePassword(caller, request, call);
      return {};
    }, options),

    changeGrants: adaptUnary(async ({ user, add, remove }, caller, call) => {
      const request = { user, add: add.map(grantOf), remove: remove.map(grantOf) };
      await service.changeGrants(caller, request, call);
      return {};
    }, options),
  };
}
