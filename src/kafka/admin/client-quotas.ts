/** Handles DescribeClientQuotas and AlterClientQuotas (KIP-546). A user has one byte rate for both directions. */

import { type RequestContext, serve } from '../handlers/handler.js';
import { mapInSlices } from '../handlers/slices.js';
import type { ValueOf } from '../protocol/schema.js';
import {
  ALTER_CLIENT_QUOTAS,
  DESCRIBE_CLIENT_QUOTAS,
  type QUOTA_ALTERATION,
} from '../protocol/security-apis.js';
import {
  CALL,
  failure,
  fromKafkaName,
  IN_ORDER,
  invalidRequest,
  listUsers,
  type Outcome,
  SUCCESS,
  toKafkaName,
  type UserList,
} from './outcome.js';

const RATE_KEYS = ['producer_byte_rate', 'consumer_byte_rate'];
const ENTITY_TYPES = ['user', 'client-id', 'ip'];
const MATCH = { EXACT: 0, DEFAULT: 1, ANY: 2 } as const;

export const describeClientQuotas = serve(DESCRIBE_CLIENT_QUOTAS, async ({ components, strict }, context) => {
  const list = await listUsers(context);
  if ('errorCode' in list) return list;
  const types = new Set(components.map(({ entityType }) => entityType));
  const isValid = components.every(
    ({ entityType, matchType }) =>
      ENTITY_TYPES.includes(entityType) && matchType >= MATCH.EXACT && matchType <= MATCH.ANY,
  );
  if (!isValid || types.size < components.length)
    return invalidRequest('the filter has an unknown or repeated entity type, or an unknown match type');
  const matches = (name: string): boolean =>
    (!strict || components.length > 0) &&
    components.every(
      ({ entityType, matchType, match }) =>
        entityType === 'user' && (matchType === MATCH.ANY || (matchType === MATCH.EXACT && match === name)),
    );
  const entries = [...list.users.values()]
    .filter(({ user, bytesPerSecond }) => bytesPerSecond > 0 && matches(toKafkaName(user)))
    .map(({ user, bytesPerSecond: value }) => ({
      entity: [{ entityType: 'user', entityName: toKafkaName(user) }],
      values: RATE_KEYS.map((key) => ({ key, value })),
    }));
  return { ...SUCCESS, entries };
});

export const alterClientQuotas = serve(ALTER_CLIENT_QUOTAS, async ({ entries, validateOnly }, context) => {
  const list = await listUsers(context);
  const alter = async (entry: ValueOf<typeof QUOTA_ALTERATION>) => ({
    entity: entry.entity,
    ...('errorCode' in list ? list : await alterQuota(context, list, entry, validateOnly)),
  });
  return { entries: await mapInSlices(context, entries, alter, IN_ORDER) };
});

async function alterQuota(
  { service, caller }: RequestContext,
  { users }: UserList,
  { entity, ops }: ValueOf<typeof QUOTA_ALTERATION>,
  isDryRun: boolean,
): Promise<Outcome> {
  const name = entity.length === 1 && entity[0]?.entityType === 'user' ? entity[0].entityName : undefined;
  const user = name === undefined ? undefined : fromKafkaName(name);
  if (user === undefined)
    return invalidRequest('a quota must name one user: default, client ID and IP quotas are not supported');
  const [first, second] = ops;
  const rates = ops.map(({ value, remove }) => (remove ? 0 : value));
  if (
    ops.length !== RATE_KEYS.length ||
    first?.key === second?.key ||
    !ops.every(({ key }) => RATE_KEYS.includes(key)) ||
    rates[0] !== rates[1]
  )
    return invalidRequest(
      'a user has one quota for both directions: set producer_byte_rate and consumer_byte_rate to the same value, or delete both; other quotas are not supported',
    );
  if (ops.some(({ value, remove }) => !remove && value <= 0))
    return invalidRequest('a byte rate must be positive');
  const [bytesPerSecond] = rates;
  if (bytesPerSecond === 0 && !users.has(user)) return SUCCESS;
  return service.addUser(caller, { user, bytesPerSecond, isDryRun }, CALL).then(() => SUCCESS, failure);
}
