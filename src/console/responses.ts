/** Builds the JSON responses of the console API, including error responses. */

import { BellwetherError } from '../errors/bellwether-error.js';
import { GRPC_CODE } from '../errors/error-table.js';
import type { HttpResponse } from '../http/http-server.js';

const JSON_TYPE = 'application/json; charset=utf-8';

/** HTTP status for each gRPC status code, as defined by google.rpc.Code. All other codes map to 500. */
const STATUS: Readonly<Record<number, number>> = {
  [GRPC_CODE.INVALID_ARGUMENT]: 400,
  [GRPC_CODE.FAILED_PRECONDITION]: 400,
  [GRPC_CODE.OUT_OF_RANGE]: 400,
  [GRPC_CODE.UNAUTHENTICATED]: 401,
  [GRPC_CODE.PERMISSION_DENIED]: 403,
  [GRPC_CODE.NOT_FOUND]: 404,
  [GRPC_CODE.ABORTED]: 409,
  [GRPC_CODE.ALREADY_EXISTS]: 409,
  [GRPC_CODE.RESOURCE_EXHAUSTED]: 429,
  [GRPC_CODE.UNAVAILABLE]: 503,
  [GRPC_CODE.DEADLINE_EXCEEDED]: 504,
};

export function jsonResponse(document: object, headers: Readonly<Record<string, string>> = {}): HttpResponse {
  return { status: 200, type: JSON_TYPE, headers, body: JSON.stringify(document) };
}

/**
 * Converts an error to a JSON response. An unexpected error is passed to `onInternalError` and reported to the
 * client as INTERNAL, without details.
 */
export function errorResponse(error: unknown, onInternalError: (error: unknown) => void): HttpResponse {
  if (!(error instanceof BellwetherError)) onInternalError(error);
  const reported =
    error instanceof BellwetherError
      ? withUpgradeAdvice(error)
      : new BellwetherError('INTERNAL', 'internal broker error: see the broker log for details');
  const { reason, message, outcome, row } = reported;
  const body = JSON.stringify({ error: { reason, message, outcome } });
  return { status: STATUS[row.code] ?? 500, type: JSON_TYPE, body };
}

/**
 * Replaces a gRPC UNIMPLEMENTED error with an error that recommends an upgrade. The console calls the client API
 * through the peer listener, and brokers that run the first release do not support such calls.
 */
function withUpgradeAdvice(error: BellwetherError): BellwetherError {
  if (error.metadata['grpc_code'] !== String(GRPC_CODE.UNIMPLEMENTED)) return error;
  const message =
    'the request reached a broker on an older release that does not support the console: upgrade that broker or use the CLI';
  return new BellwetherError(error.reason, message, { cause: error });
}
