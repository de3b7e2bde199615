/** Reports a caller's permissions as Kafka's authorized operations (KIP-430). */

import type { Action } from '../../service/call/access.js';
import { AUTHORIZED_OPERATIONS_OMITTED } from '../protocol/apis.js';
import type { RequestContext } from './handler.js';

/** The bit of each ACL operation in an authorized operations field. */
const READ = 1 << 3;
const WRITE = 1 << 4;
const CREATE = 1 << 5;
const DELETE = 1 << 6;
const ALTER = 1 << 7;
const DESCRIBE = 1 << 8;
const CLUSTER_ACTION = 1 << 9;
const DESCRIBE_CONFIGS = 1 << 10;
const ALTER_CONFIGS = 1 << 11;
const IDEMPOTENT_WRITE = 1 << 12;

/** The ACL operations that each action corresponds to, by resource type. */
const OPERATIONS = {
  topic: [
    ['read', READ],
    ['write', WRITE],
    ['describe', DESCRIBE | DESCRIBE_CONFIGS],
    ['manage', CREATE | DELETE | ALTER | ALTER_CONFIGS],
  ],
  group: [
    ['use', READ | DELETE],
    ['describeGroup', DESCRIBE],
  ],
  cluster: [
    ['write', IDEMPOTENT_WRITE],
    ['monitor', DESCRIBE | DESCRIBE_CONFIGS],
    ['admin', CREATE | ALTER | ALTER_CONFIGS | CLUSTER_ACTION],
  ],
} as const satisfies Record<string, readonly (readonly [Action, number])[]>;

/** Returns a function that computes the authorized operations field of a resource. The cluster has no name. */
export async function authorizedOperations(
  { service, caller }: RequestContext,
  type: keyof typeof OPERATIONS,
  isRequested: boolean,
): Promise<(name?: string) => number> {
  if (!isRequested) return () => AUTHORIZED_OPERATIONS_OMITTED;
  const access = await service.describeAccess(caller, {}, { timeoutMs: Infinity });
  return (name) => {
    let field = 0;
    for (const [action, bits] of OPERATIONS[type]) if (access.may(action, name)) field |= bits;
    return field;
  };
}
