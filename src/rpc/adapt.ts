/**
 * Turns async functions into grpc-js handlers: the only place that does.
 *
 * A bare async handler type-checks, but its rejection is lost and the client hangs until its deadline.
 */
import type { handleUnaryCall, ServerUnaryCall } from '@grpc/grpc-js';
import { LIMITS } from '../broker/base/limits.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { CallOptions } from '../service/call/operation.js';
import { toServiceError, type WireError } from '../wire/status.js';
import { checkRequest } from './bounded-request.js';
import { callerOf, type CallerOptions, checkListener, type GrpcCaller } from './caller.js';

/** How long before the caller's deadline a commit timeout is answered, so that the answer arrives. */
const ANSWER_MARGIN_MS = 20;

/**
 * The methods of a generated `XServer` type without its index signature, which would let a misspelt
 * method through.
 */
export type ServiceHandlers<S> = { [K in keyof S as string extends K ? never : K]: S[K] };

/** Given every error that is not a `BellwetherError`: a defect, to be logged with its stack. */
export type OnDefect = (error: unknown) => void;

/** Serves one unary method; the options are those of the service's operations. */
export type UnaryHandler<Req, Res> = (
  request: Req,
  caller: GrpcCaller,
  options: CallOptions & { readonly signal: AbortSignal },
) => Promise<Res>;

export interface AdapterOptions extends CallerOptions {
  readonly onDefect: OnDefect;
  /** What the callers of this listener are told instead of an error; the error itself where it is left out. */
  readonly told?: ((error: BellwetherError) => BellwetherError) | undefined;
}

/** The error that a client sees: its own for an operating error, INTERNAL without detail for a defect. */
export function toClientError(error: unknown, onDefect: OnDefect): BellwetherError {
  if (error instanceof BellwetherError) return error;
  onDefect(error);
  return new BellwetherError('INTERNAL', 'the broker met a defect; its log has the details');
}

/** The status that a call ends with. */
export function statusOf(error: BellwetherError, { told }: AdapterOptions): WireError {
  return toServiceError(told?.(error) ?? error);
}

/**
 * Adapts one unary method.
 *
 * The call is answered once, and not at all after a cancel or the deadline (grpc-js itself answers
 * DEADLINE_EXCEEDED then). A `BellwetherError` travels with its details; any other error is a defect.
 */
export function adaptUnary<Req, Res>(
  handler: UnaryHandler<Req, Res>,
  options: AdapterOptions,
): handleUnaryCall<Req, Res> {
  return (call, callback) => {
    const cancellation = new AbortController();
    let answered = false;
    // grpc-js emits 'cancelled' after every call, also after one that was answered.
    call.on('cancelled', () => {
      if (!answered) cancellation.abort();
    });

    const answer = (send: () => void): void => {
      if (cancellation.signal.aborted) return;
      answered = true;
      send();
    };
    const fail = (error: unknown): void => {
      if (isEchoOfAbort(error, cancellation.signal)) return;
      const clientError = toClientError(error, options.onDefect);
      answer(() => {
        callback(statusOf(clientError, options));
      });
    };

    invoke(handler, call, cancellation.signal, options).then((response) => {
      answer(() => {
        callback(null, response);
      });
    }, fail);
  };
}

/** Calls the handler so that a synchronous throw is a rejection too. */
async function invoke<Req, Res>(
  handler: UnaryHandler<Req, Res>,
  call: ServerUnaryCall<Req, Res>,
  signal: AbortSignal,
  options: AdapterOptions,
): Promise<Res> {
  checkListener(call, options);
  checkRequest(call.request);
  const timeoutMs = callTimeoutMs(Number(call.getDeadline()) - Date.now());
  const onDelivered = (listener: () => void): void => {
    if (call.cancelled) listener();
    else call.once('cancelled', listener);
  };
  return handler(call.request, callerOf(call, options), { timeoutMs, signal, onDelivered });
}

/**
 * Milliseconds for the work of a call, from what is left until its deadline, bounded: a little less, so that the broker's
 * own answer, which says more, comes before the deadline's.
 */
export function callTimeoutMs(remainingMs: number): number {
  if (remainingMs === Infinity) return LIMITS.defaultTimeoutMs;
  const leftMs = Math.max(0, remainingMs);
  const marginMs = Math.min(ANSWER_MARGIN_MS, leftMs / 10);
  return Math.max(1, Math.min(leftMs, LIMITS.timeoutMsMax) - marginMs);
}

/** True for the error by which an aborted wait inside the handler ends: no defect. */
function isEchoOfAbort(error: unknown, signal: AbortSignal): boolean {
  if (!signal.aborted) return false;
  return error === signal.reason || (error instanceof Error && error.name === 'AbortError');
}
