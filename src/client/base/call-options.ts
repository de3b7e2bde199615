/** Defaults and validation for the options that every call accepts. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { checkNames, formatValue } from './checked-option.js';
import type { CallOptions } from '../types/base.js';

/** Default call timeout in milliseconds. Used if no timeout is set on the call or the client. */
export const TIMEOUT_DEFAULT_MS = 10_000;

/** Maximum call timeout in milliseconds (1 hour). */
export const TIMEOUT_MAX_MS = 3_600_000;

/**
 * Validates the option names of a call.
 *
 * @param path gRPC method path, such as `/bellwether.v1.LogService/Fetch`.
 * @param names Options that the method accepts in addition to `timeoutMs`.
 * @throws BellwetherError INVALID_REQUEST if an option is unknown.
 */
export function checkCallOptions(
  path: string,
  options: CallOptions | undefined,
  names: Readonly<Record<string, true>> = {},
): void {
  if (options === undefined) return;
  const name = path.slice(path.lastIndexOf('/') + 1);
  checkNames(name.charAt(0).toLowerCase() + name.slice(1), options, { timeoutMs: true, ...names });
}

/** @throws BellwetherError INVALID_REQUEST if `timeoutMs` is not an integer between 1 ms and 1 hour. */
export function checkedTimeoutMs(timeoutMs: number): number {
  if (Number.isInteger(timeoutMs) && timeoutMs >= 1 && timeoutMs <= TIMEOUT_MAX_MS) return timeoutMs;
  throw new BellwetherError(
    'INVALID_REQUEST',
    `timeoutMs must be an integer from 1 to ${TIMEOUT_MAX_MS}, got ${formatValue(timeoutMs)}`,
    { metadata: { field: 'timeoutMs', max: String(TIMEOUT_MAX_MS) } },
  );
}
