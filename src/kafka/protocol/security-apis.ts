/** Schemas of the Kafka admin APIs for ACLs, client quotas and SCRAM credentials. */

import {
  api,
  array,
  bool,
  bytes,
  float64,
  int16,
  int32,
  int8,
  nullableArray,
  nullableString,
  string,
  throttleTimeMs,
} from './schema.js';

const ERROR = { errorCode: int16(), errorMessage: nullableString() };
const RESOURCE = { resourceType: int8(), resourceName: string() };
const ACL_ENTRY = { principal: string(), host: string(), operation: int8(), permissionType: int8() };

export const ACL_FILTER = {
  resourceTypeFilter: int8(),
  resourceNameFilter: nullableString(),
  patternTypeFilter: int8(),
  principalFilter: nullableString(),
  hostFilter: nullableString(),
  operation: int8(),
  permissionType: int8(),
};
export const ACL_CREATION = { ...RESOURCE, resourcePatternType: int8(), ...ACL_ENTRY };

export const DESCRIBE_ACLS = api({
  key: 29,
  versions: [1, 3],
  flexible: 2,
  request: ACL_FILTER,
  response: {
    throttleTimeMs: throttleTimeMs(),
    ...ERROR,
    resources: array({ ...RESOURCE, patternType: int8(), acls: array(ACL_ENTRY) }),
  },
});

export const CREATE_ACLS = api({
  key: 30,
  versions: [1, 3],
  flexible: 2,
  request: { creations: array(ACL_CREATION) },
  response: { throttleTimeMs: throttleTimeMs(), results: array(ERROR) },
});

export const DELETE_ACLS = api({
  key: 31,
  versions: [1, 3],
  flexible: 2,
  request: { filters: array(ACL_FILTER) },
  response: {
    throttleTimeMs: throttleTimeMs(),
    filterResults: array({
      ...ERROR,
      matchingAcls: array({ ...ERROR, ...RESOURCE, patternType: int8(), ...ACL_ENTRY }),
    }),
  },
});

const ENTITY = array({ entityType: string(), entityName: nullableString() });
export const QUOTA_ALTERATION = {
  entity: ENTITY,
  ops: array({ key: string(), value: float64(), remove: bool() }),
};

export const DESCRIBE_CLIENT_QUOTAS = api({
  key: 48,
  versions: [0, 1],
  flexible: 1,
  request: {
    components: array({ entityType: string(), matchType: int8(), match: nullableString() }),
    strict: bool(),
  },
  response: {
    throttleTimeMs: throttleTimeMs(),
    ...ERROR,
    entries: nullableArray({ entity: ENTITY, values: array({ key: string(), value: float64() }) }),
  },
});

export const ALTER_CLIENT_QUOTAS = api({
  key: 49,
  versions: [0, 1],
  flexible: 1,
  request: { entries: array(QUOTA_ALTERATION), validateOnly: bool() },
  response: { throttleTimeMs: throttleTimeMs(), entries: array({ ...ERROR, entity: ENTITY }) },
});

export const DESCRIBE_USER_SCRAM_CREDENTIALS = api({
  key: 50,
  versions: [0, 0],
  flexible: 0,
  request: { users: nullableArray({ name: string() }) },
  response: {
    throttleTimeMs: throttleTimeMs(),
    ...ERROR,
    results: array({
      user: string(),
      ...ERROR,
      credentialInfos: array({ mechanism: int8(), iterations: int32() }),
    }),
  },
});

export const ALTER_USER_SCRAM_CREDENTIALS = api({
  key: 51,
  versions: [0, 0],
  flexible: 0,
  request: {
    deletions: array({ name: string(), mechanism: int8() }),
    upsertions: array({
      name: string(),
      mechanism: int8(),
      iterations: int32(),
      salt: bytes(),
      saltedPassword: bytes(),
    }),
  },
  response: { throttleTimeMs: throttleTimeMs(), results: array({ user: string(), ...ERROR }) },
});
