/** Handles DescribeAcls, CreateAcls and DeleteAcls by reading and changing grants. */

import type { Grant, User } from '../../cluster/users.js';
import { type RequestContext, serve } from '../handlers/handler.js';
import { mapInSlices } from '../handlers/slices.js';
import { KAFKA_ERROR } from '../protocol/error-codes.js';
import type { ValueOf } from '../protocol/schema.js';
import { type ACL_FILTER, CREATE_ACLS, DELETE_ACLS, DESCRIBE_ACLS } from '../protocol/security-apis.js';
import { type Acl, isIncluded, matchesFilter, parseAcl, toAcl } from './acl-mapping.js';
import {
  CALL,
  failure,
  IN_ORDER,
  invalidRequest,
  listUsers,
  type Outcome,
  SUCCESS,
  type UserList,
} from './outcome.js';

type Filter = ValueOf<typeof ACL_FILTER>;
type Resource = ValueOf<typeof DESCRIBE_ACLS.response>['resources'][number];

const NO_PERMISSION =
  'no permission corresponds to this operation alone: use READ, WRITE or ALL on a topic, READ or ALL on a group, or DESCRIBE or ALL on the cluster';

async function listAclUsers(context: RequestContext): Promise<UserList | Outcome> {
  const list = await listUsers(context);
  if ('errorCode' in list || list.isAuthorizationEnabled) return list;
  const errorMessage =
    'authorization is disabled: start the brokers with --admins, or prepare permissions with `bellwether grant`';
  return { errorCode: KAFKA_ERROR.SECURITY_DISABLED, errorMessage };
}

function matchingGrants({ user, grants }: User, filter: Filter): Grant[] {
  return grants.filter((grant) => matchesFilter(filter, toAcl(user, grant), grant));
}

export const describeAcls = serve(DESCRIBE_ACLS, async (filter, context) => {
  const list = await listAclUsers(context);
  if ('errorCode' in list) return { ...list, resources: [] };
  const resources = new Map<string, Resource & { readonly acls: Acl[] }>();
  const collect = (user: User): void => {
    for (const grant of matchingGrants(user, filter)) {
      const acl = toAcl(user.user, grant);
      const { resourceType, resourceName, resourcePatternType: patternType } = acl;
      const key = `${String(resourceType)}/${grant.name}`;
      const resource = resources.get(key) ?? { resourceType, resourceName, patternType, acls: [] as Acl[] };
      resources.set(key, resource);
      resource.acls.push(acl);
    }
  };
  await mapInSlices(context, [...list.users.values()], collect, IN_ORDER);
  return { ...SUCCESS, resources: [...resources.values()] };
});

/** Creates the grants first. An ACL without a permission of its own then succeeds if the user's grants include it. */
export const createAcls = serve(CREATE_ACLS, async ({ creations }, context) => {
  const before = await listAclUsers(context);
  if ('errorCode' in before) return { results: creations.map(() => before) };
  const { service, caller } = context;
  const create = async (acl: Acl) => {
    const parsed = parseAcl(acl);
    if (typeof parsed === 'string') return invalidRequest(parsed);
    const { user, name, right } = parsed;
    if (right === undefined) return { acl, user, name };
    try {
      if (!before.users.has(user)) await service.addUser(caller, { user }, CALL);
      await service.changeGrants(caller, { user, add: [{ right, name }], remove: [] }, CALL);
      return SUCCESS;
    } catch (error) {
      return failure(error);
    }
  };
  const created = await mapInSlices(context, creations, create, IN_ORDER);
  const after = await listAclUsers(context);
  const results = await mapInSlices(context, created, (each) => {
    if ('errorCode' in each) return each;
    if ('errorCode' in after) return after;
    const grants = after.users.get(each.user)?.grants ?? [];
    return isIncluded(each.acl, each.name, grants) ? SUCCESS : invalidRequest(NO_PERMISSION);
  });
  return { results };
});

export const deleteAcls = serve(DELETE_ACLS, async ({ filters }, context) => ({
  filterResults: await mapInSlices(context, filters, (filter) => deleteMatching(context, filter), IN_ORDER),
}));

async function deleteMatching(context: RequestContext, filter: Filter) {
  const list = await listAclUsers(context);
  if ('errorCode' in list) return { ...list, matchingAcls: [] };
  const revoke = async (known: User) => {
    const { user } = known;
    const remove = matchingGrants(known, filter);
    if (remove.length === 0) return [];
    const outcome = await context.service
      .changeGrants(context.caller, { user, add: [], remove }, CALL)
      .then(() => SUCCESS, failure);
    return remove.map((grant) => {
      const { resourcePatternType: patternType, ...acl } = toAcl(user, grant);
      return { ...outcome, ...acl, patternType };
    });
  };
  const deleted = await mapInSlices(context, [...list.users.values()], revoke, IN_ORDER);
  return { ...SUCCESS, matchingAcls: deleted.flat() };
}
