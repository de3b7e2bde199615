/**
 * Adapts async functions to grpc-js handlers. All unary handlers must be created through this module.
 *
 * Passing an async function directly to grpc-js type-checks, but a rejected promise is then ignored and the client
 * hangs until its deadline.
 */
import type { handleUnaryCall, ServerUnaryCall } from '@grpc/grpc-js';
import { LIMITS } from '../broker/base/limits.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { CallOptions } from '../service/call/operation.js';
import { toServiceError, type WireError } from '../wire/status.js';
import { checkRequest, isDeferred } from './bounded-request.js';
import { callerOf, type CallerOptions, checkListener, type GrpcCaller } from './caller.js';

/**
 * Safety margin subtracted from the client's deadline. The broker times out a request this much earlier, so that
 * the error response reaches the client in time.
 */
const DEADLINE_MARGIN_MS = 20;

/**
 * The methods of a generated `XServer` type. The index signature is removed so that a misspelled method name is a
 * compile error.
 */
export type ServiceHandlers<S> = { [K in keyof S as string extends K ? never : K]: S[K] };

/**
 * Callback for internal errors (any error other than a `BellwetherError`). The callback should log the stack trace.
 */
export type OnInternalError = (error: unknown) => void;

/** Handles one unary method. `options` can be passed directly to a service operation. */
export type UnaryHandler<Req, Res> = (
  request: Req,
  caller: GrpcCaller,
  options: CallOptions & { readonly signal: AbortSignal },
) => Promise<Res>;

export interface AdapterOptions extends CallerOptions {
  readonly onInternalError: OnInternalError;
  /**
   * Transforms an error before it is sent to the clients of this listener. By default, errors are sent unchanged.
   */
  readonly mapError?: ((error: BellwetherError) => BellwetherError) | undefined;
}

/**
 * Returns the error to send to the client. A `BellwetherError` is returned unchanged. Any other error is reported
 * to `onInternalError` and replaced by an INTERNAL error without details.
 */
export function toClientError(error: unknown, onInternalError: OnInternalError): BellwetherError {
  if (error instanceof BellwetherError) return error;
  onInternalError(error);
  return new BellwetherError('INTERNAL', 'internal broker error; see the broker log for details');
}

/** Converts an error to the gRPC status of a call. */
export function statusOf(error: BellwetherError, { mapError }: AdapterOptions): WireError {
  return toServiceError(mapError?.(error) ?? error);
}

/**
 * Adapts a unary method.
 *
 * The adapter responds at most once. It does not respond after a cancellation. It also does not respond after the
 * deadline, because grpc-js sends DEADLINE_EXCEEDED itself. A `BellwetherError` is sent with its details, and any
 * other error is treated as an internal error.
 */
export function adaptUnary<Req, Res>(
  handler: UnaryHandler<Req, Res>,
  options: AdapterOptions,
): handleUnaryCall<Req, Res> {
  return (call, callback) => {
    const cancellation = new AbortController();
    let responded = false;
    // grpc-js emits 'cancelled' at the end of every call, including calls that completed normally.
    call.on('cancelled', () => {
      if (!responded) cancellation.abort();
    });

    const respond = (send: () => void): void => {
      if (cancellation.signal.aborted) return;
      responded = true;
      send();
    };
    const fail = (error: unknown): void => {
      if (isAbortError(error, cancellation.signal)) return;
      const clientError = toClientError(error, options.onInternalError);
      respond(() => {
        callback(statusOf(clientError, options));
      });
    };

    invoke(handler, call, cancellation.signal, options).then((response) => {
      respond(() => {
        callback(null, response);
      });
    }, fail);
  };
}

/** Calls the handler and converts a synchronous exception into a rejected promise. */
async function invoke<Req, Res>(
  handler: UnaryHandler<Req, Res>,
  call: ServerUnaryCall<Req, Res>,
  signal: AbortSignal,
  options: AdapterOptions,
): Promise<Res> {
  checkListener(call, options);
  checkRequest(call.request);
  const request = isDeferred<Req>(call.request) ? await call.request.decode(signal) : call.request;
  const timeoutMs = callTimeoutMs(Number(call.getDeadline()) - Date.now());
  const onDelivered = (listener: () => void): void => {
    if (call.cancelled) listener();
    else call.once('cancelled', listener);
  };
  return handler(request, callerOf(call, options), { timeoutMs, signal, onDelivered });
}

/**
 * Returns the processing timeout for a call, given the time remaining until the call's deadline. The result is
 * capped at the maximum timeout. The timeout expires slightly before the deadline, so that the client receives the
 * broker's detailed error instead of DEADLINE_EXCEEDED.
 */
export function callTimeoutMs(remainingMs: number): number {
  if (remainingMs === Infinity) return LIMITS.defaultTimeoutMs;
  const leftMs = Math.max(0, remainingMs);
  const marginMs = Math.min(DEADLINE_MARGIN_MS, leftMs / 10);
  return Math.max(1, Math.min(leftMs, LIMITS.timeoutMsMax) - marginMs);
}

/**
 * Returns whether an error resulted from aborting `signal`. Such an error is expected and is not an internal error.
 */
function isAbortError(error: unknown, signal: AbortSignal): boolean {
  if (!signal.aborted) return false;
  return error === signal.reason || (error instanceof Error && error.name === 'AbortError');
}
