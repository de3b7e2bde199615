/** Builds the JSON responses of the console API, including error responses. */

import { BellwetherError } from '../errors/bellwether-error.js';
import { GRPC_CODE } from '../errors/error-table.js';
import type { Answer } from '../http/http-server.js';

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

export function answerJson(document: object, headers: Readonly<Record<string, string>> = {}): Answer {
  return { status: 200, type: JSON_TYPE, headers, body: JSON.stringify(document) };
}

/**
 * Converts an error to a JSON response. An unexpected error is passed to `onInternalError` and reported to the
 * client as INTERNAL, without details.
 */
export function answerError(error: unknown, onDefect: (error: unknown) => void): Answer {
  if (!(error instanceof BellwetherError)) onDefect(error);
  const told =
    error instanceof BellwetherError
      ? explained(error)
      : new BellwetherError('INTERNAL', 'internal broker error: see the broker log for details');
  const { reason, message, outcome, row } = told;
  const body = JSON.stringify({ error: { reason, message, outcome } });
  return { status: STATUS[row.code] ?? 500, type: JSON_TYPE, body };
}

/**
 * Replaces a gRPC UNIMPLEMENTED error with upgrade advice. The console calls the client API on the peer listener,
 * and brokers of the first release do not serve it there.
 */
function explained(error: BellwetherError): BellwetherError {
  if (error.metadata['grpc_code'] !== String(GRPC_CODE.UNIMPLEMENTED)) return error;
  const message =
    'the request reached a broker on an older release that does not support the console: upgrade that broker or use the CLI';
  return new BellwetherError(error.reason, message, { cause: error });
}
