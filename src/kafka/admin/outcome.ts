/** Error handling and user lookup for the admin APIs. */

import { ANONYMOUS } from '../../base/config.js';
import { LIMITS } from '../../broker/base/limits.js';
import type { User } from '../../cluster/users.js';
import { BellwetherError, type Reason } from '../../errors/bellwether-error.js';
import type { RequestContext } from '../handlers/handler.js';
import { codeOf, KAFKA_ERROR } from '../protocol/error-codes.js';

export const CALL = { timeoutMs: LIMITS.defaultTimeoutMs };
/** Options for `mapInSlices` that apply changes in request order. */
export const IN_ORDER = { inFlightMax: 1, isExpensive: true };

export interface Outcome {
  readonly errorCode: number;
  readonly errorMessage?: string;
}

export const SUCCESS: Outcome = { errorCode: KAFKA_ERROR.NONE };

const USER_CODES: Partial<Record<Reason, number>> = {
  USER_CHANGE_REFUSED: KAFKA_ERROR.INVALID_REQUEST,
};

/** Converts a service error to a Kafka error. Rethrows any other error. */
export function failure(error: unknown): Outcome {
  if (!(error instanceof BellwetherError)) throw error;
  return { errorCode: USER_CODES[error.reason] ?? codeOf(error, 'configs'), errorMessage: error.message };
}

export function invalidRequest(errorMessage: string): Outcome {
  return { errorCode: KAFKA_ERROR.INVALID_REQUEST, errorMessage };
}

export interface UserList {
  readonly users: ReadonlyMap<string, User>;
  readonly isAuthorizationEnabled: boolean;
}

/** Returns all users by name. Fails unless the caller has the `admin` permission. */
export function listUsers({ service, caller }: RequestContext): Promise<UserList | Outcome> {
  return service
    .listUsers(caller, {}, CALL)
    .then((list) => ({ ...list, users: new Map(list.users.map((each) => [each.user, each])) }), failure);
}

const KAFKA_ANONYMOUS = 'ANONYMOUS';

export function toKafkaName(user: string): string {
  return user === ANONYMOUS ? KAFKA_ANONYMOUS : user;
}

/** Returns undefined for `anonymous`, which is an ordinary name in Kafka but means every unauthenticated client here. */
export function fromKafkaName(name: string): string | undefined {
  if (name === ANONYMOUS) return undefined;
  return name === KAFKA_ANONYMOUS ? ANONYMOUS : name;
}
