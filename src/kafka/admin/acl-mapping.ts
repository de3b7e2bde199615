/** Converts between Kafka ACLs and grants. docs/KAFKA.md lists the mapping. */

import { isUserName } from '../../base/config.js';
import { covers, type Grant, type Right } from '../../cluster/users.js';
import type { ValueOf } from '../protocol/schema.js';
import type { ACL_CREATION, ACL_FILTER } from '../protocol/security-apis.js';
import { fromKafkaName, toKafkaName } from './outcome.js';

export type Acl = ValueOf<typeof ACL_CREATION>;

/** The filter value that matches every resource type, pattern type, operation or permission type. */
const ANY = 1;
const ALLOW = 3;
const RESOURCE = { TOPIC: 2, GROUP: 3, CLUSTER: 4 } as const;
const PATTERN = { MATCH: 2, LITERAL: 3, PREFIXED: 4 } as const;
const OPERATION = {
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
} as const;
const {
  ALL,
  READ,
  WRITE,
  CREATE,
  DELETE,
  ALTER,
  DESCRIBE,
  DESCRIBE_CONFIGS,
  ALTER_CONFIGS,
  IDEMPOTENT_WRITE,
} = OPERATION;
const CLUSTER_NAME = 'kafka-cluster';
const USER_PREFIX = 'User:';

interface Mapping {
  readonly resourceType: number;
  /** The operations that create and delete the grant. The grant is described with the first. */
  readonly operations: readonly [number, ...number[]];
  /** Other operations that the grant allows on its resource. */
  readonly includes: readonly number[];
}

const MAPPINGS: Readonly<Record<Right, Mapping>> = {
  read: { resourceType: RESOURCE.TOPIC, operations: [READ], includes: [DESCRIBE, DESCRIBE_CONFIGS] },
  write: { resourceType: RESOURCE.TOPIC, operations: [WRITE], includes: [DESCRIBE, DESCRIBE_CONFIGS] },
  manage: {
    resourceType: RESOURCE.TOPIC,
    operations: [ALL],
    includes: [CREATE, DELETE, ALTER, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS],
  },
  use: { resourceType: RESOURCE.GROUP, operations: [READ, ALL], includes: [DESCRIBE, DELETE] },
  monitor: { resourceType: RESOURCE.CLUSTER, operations: [DESCRIBE], includes: [DESCRIBE_CONFIGS] },
  admin: {
    resourceType: RESOURCE.CLUSTER,
    operations: [ALL],
    includes: [CREATE, ALTER, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE],
  },
};

export function toAcl(user: string, { right, name }: Grant): Acl {
  const { resourceType, operations } = MAPPINGS[right];
  const isPrefix = name !== '*' && name.endsWith('*');
  return {
    resourceType,
    resourceName: isPrefix ? name.slice(0, -1) : name || CLUSTER_NAME,
    resourcePatternType: isPrefix ? PATTERN.PREFIXED : PATTERN.LITERAL,
    principal: USER_PREFIX + toKafkaName(user),
    host: '*',
    operation: operations[0],
    permissionType: ALLOW,
  };
}

export interface ParsedAcl {
  readonly user: string;
  /** The resource name in the syntax of grants. */
  readonly name: string;
  /** Undefined if no permission corresponds to the operation. */
  readonly right: Right | undefined;
}

/** Converts an ACL, or returns the reason why a grant cannot express it. */
export function parseAcl(acl: Acl): ParsedAcl | string {
  const { resourceType, resourceName, resourcePatternType, principal, operation } = acl;
  if (acl.permissionType !== ALLOW) return 'only ALLOW rules are supported';
  if (acl.host !== '*') return 'host restrictions are not supported: the host must be "*"';
  const user = principal.startsWith(USER_PREFIX)
    ? fromKafkaName(principal.slice(USER_PREFIX.length))
    : undefined;
  if (user === undefined || !isUserName(user))
    return 'the principal must be User:NAME with a valid user name, or User:ANONYMOUS; User:* is not supported';
  const rights = (Object.keys(MAPPINGS) as Right[]).filter(
    (each) => MAPPINGS[each].resourceType === resourceType,
  );
  if (rights.length === 0) return 'only topic, group and cluster resources are supported';
  const right = rights.find((each) => MAPPINGS[each].operations.includes(operation));
  const isLiteral = resourcePatternType === PATTERN.LITERAL;
  if (resourceType === RESOURCE.CLUSTER)
    return isLiteral && resourceName === CLUSTER_NAME
      ? { user, name: '', right }
      : `the cluster resource must be the literal name ${CLUSTER_NAME}`;
  if (!isLiteral && resourcePatternType !== PATTERN.PREFIXED)
    return 'the pattern type must be LITERAL or PREFIXED';
  if (resourceName === '' || (resourceName.includes('*') && !(isLiteral && resourceName === '*')))
    return 'the resource name must not be empty, and may contain "*" only as the literal wildcard';
  return { user, name: isLiteral ? resourceName : `${resourceName}*`, right };
}

/** Returns whether the grants already allow the operation of an ACL on every resource that `name` matches. */
export function isIncluded(
  { resourceType, operation }: Acl,
  name: string,
  grants: readonly Grant[],
): boolean {
  const isIdempotentWrite = resourceType === RESOURCE.CLUSTER && operation === IDEMPOTENT_WRITE;
  return grants.some(({ right, name: granted }) => {
    if (isIdempotentWrite && (right === 'write' || right === 'manage')) return true;
    const mapping = MAPPINGS[right];
    return (
      mapping.resourceType === resourceType && mapping.includes.includes(operation) && covers(granted, name)
    );
  });
}

export function matchesFilter(filter: ValueOf<typeof ACL_FILTER>, acl: Acl, { right, name }: Grant): boolean {
  const { resourceNameFilter: wanted, patternTypeFilter: pattern } = filter;
  const matchesResource =
    pattern === PATTERN.MATCH
      ? wanted === undefined || covers(name || CLUSTER_NAME, wanted)
      : [ANY, acl.resourcePatternType].includes(pattern) && (wanted ?? acl.resourceName) === acl.resourceName;
  return (
    matchesResource &&
    [ANY, acl.resourceType].includes(filter.resourceTypeFilter) &&
    (filter.principalFilter ?? acl.principal) === acl.principal &&
    (filter.hostFilter ?? acl.host) === acl.host &&
    [ANY, ...MAPPINGS[right].operations].includes(filter.operation) &&
    [ANY, ALLOW].includes(filter.permissionType)
  );
}
