/**
 * Encodes and decodes the `grpc-status-details-bin` trailer, a google.rpc.Status that contains ErrorInfo,
 * LeaderHint and RetryInfo. grpc-js does not handle this trailer, so this module maps the type URLs itself.
 */
import { LeaderHint } from '../../gen/bellwether/v1/error_details.js';
import type { Any } from '../../gen/google/protobuf/any.js';
import { ErrorInfo, RetryInfo } from '../../gen/google/rpc/error_details.js';
import { Status } from '../../gen/google/rpc/status.js';
import type { BellwetherError, LeaderHint as LeaderHintFields } from '../errors/bellwether-error.js';
import { GRPC_CODE } from '../errors/error-table.js';

/** Domain of every ErrorInfo that Bellwether sends. */
const ERROR_DOMAIN = 'bellwether';

/** Key of ErrorInfo.metadata that holds the outcome. */
const OUTCOME_KEY = 'outcome';

/**
 * Maximum number of ErrorInfo.metadata entries to send. This limit and `METADATA_VALUE_CHARS_MAX` keep the trailers
 * within a few KiB.
 */
const METADATA_ENTRIES_MAX = 16;

/** Maximum length of an ErrorInfo.metadata value, in characters. Longer values are truncated. */
const METADATA_VALUE_CHARS_MAX = 256;

/** Retry delay sent in RetryInfo, in nanoseconds: 100 ms if a resource limit was reached, and 20 ms otherwise. */
const RETRY_DELAY_NANOS = { limit: 100_000_000, other: 20_000_000 } as const;

const TYPE_URL = {
  errorInfo: 'type.googleapis.com/google.rpc.ErrorInfo',
  retryInfo: 'type.googleapis.com/google.rpc.RetryInfo',
  leaderHint: 'type.googleapis.com/bellwether.v1.LeaderHint',
} as const;

/** Error details decoded from a broker's gRPC status. */
export interface StatusDetails {
  /** The error reason as received. A newer broker may send reasons that this version does not recognize. */
  readonly reason: string;
  readonly message: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly leaderHint: LeaderHintFields | undefined;
}

/** Serializes `error` as a google.rpc.Status. `text` becomes Status.message, which tools such as grpcurl print. */
export function encodeStatusDetails(error: BellwetherError, text: string): Uint8Array {
  return Status.encode(statusOf(error, text)).finish();
}

/** Converts `error` to a google.rpc.Status that can be embedded in a response. `text` becomes Status.message. */
export function statusOf(error: BellwetherError, text: string): Status {
  const details = [any(TYPE_URL.errorInfo, ErrorInfo.encode(errorInfo(error)).finish())];
  const hint = error.leaderHint;
  if (hint !== undefined) details.push(any(TYPE_URL.leaderHint, LeaderHint.encode({ ...hint }).finish()));
  const nanos = retryDelayNanos(error);
  if (nanos !== undefined) {
    const retryInfo = RetryInfo.encode({ retryDelay: { seconds: 0, nanos } });
    details.push(any(TYPE_URL.retryInfo, retryInfo.finish()));
  }
  return { code: error.row.code, message: text, details };
}

/**
 * Decodes the output of `encodeStatusDetails`. Returns undefined if the bytes are malformed or are not a Bellwether
 * error.
 */
export function decodeStatusDetails(bytes: Uint8Array): StatusDetails | undefined {
  try {
    return detailsOf(Status.decode(bytes));
  } catch {
    return undefined; // Malformed input. The caller falls back to the gRPC status code.
  }
}

/**
 * Extracts the error details from a status created by `statusOf`. Returns undefined if they are malformed or are
 * not a Bellwether error.
 */
export function detailsOf(status: Status): StatusDetails | undefined {
  try {
    const info = find(status, TYPE_URL.errorInfo, ErrorInfo);
    if (info?.domain !== ERROR_DOMAIN) return undefined;
    const { [OUTCOME_KEY]: _outcome, ...metadata } = info.metadata;
    return {
      reason: info.reason,
      message: status.message,
      metadata,
      leaderHint: find(status, TYPE_URL.leaderHint, LeaderHint),
    };
  } catch {
    return undefined; // Malformed input. The caller falls back to the gRPC status code.
  }
}

function errorInfo(error: BellwetherError): ErrorInfo {
  const entries = Object.entries(error.metadata)
    .slice(0, METADATA_ENTRIES_MAX)
    .map(([key, value]) => [key, value.slice(0, METADATA_VALUE_CHARS_MAX)] as const);
  const metadata = { ...Object.fromEntries(entries), [OUTCOME_KEY]: error.outcome };
  return { reason: error.reason, domain: ERROR_DOMAIN, metadata };
}

/**
 * Returns the retry backoff for an error, in nanoseconds. Returns undefined if waiting and resending the same
 * request cannot succeed.
 */
function retryDelayNanos(error: BellwetherError): number | undefined {
  if (!error.retryable) return undefined;
  if (error.row.code === GRPC_CODE.RESOURCE_EXHAUSTED) return RETRY_DELAY_NANOS.limit;
  return error.row.code === GRPC_CODE.UNAVAILABLE ? RETRY_DELAY_NANOS.other : undefined;
}

function any(typeUrl: string, value: Uint8Array): Any {
  return { typeUrl, value };
}

function find<T>(status: Status, typeUrl: string, codec: { decode(bytes: Uint8Array): T }): T | undefined {
  const detail = status.details.find((candidate) => candidate.typeUrl === typeUrl);
  return detail === undefined ? undefined : codec.decode(detail.value);
}
