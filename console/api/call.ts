/** HTTP client for the console API. Calls are typed with the SDK's own interfaces. */
import type {
  Admin,
  BellwetherClient,
  OffsetPosition,
  PartitionRef,
  ProduceResult,
} from '../../src/client/types/types.js';
import type { Outcome } from '../../src/errors/error-row.js';

/** Maximum time to wait for a response. It is longer than the broker's own request timeout. */
const REQUEST_TIMEOUT_MS = 20_000;

/**
 * SDK methods that `call` can invoke. Records use a separate JSON encoding, so fetch and produce have their own
 * functions.
 */
type Operations = Pick<
  BellwetherClient,
  | 'metadata'
  | 'partitionLeader'
  | 'partitionFailover'
  | 'listFailovers'
  | 'explainLeader'
  | 'fetchOffsets'
  | 'commitOffsets'
> &
  Pick<
    Admin,
    | 'listTopics'
    | 'describeTopic'
    | 'createTopic'
    | 'deleteTopic'
    | 'alterTopicConfig'
    | 'describeCluster'
    | 'describeHealth'
    | 'listBrokers'
    | 'checkBrokerStop'
    | 'describeGroup'
    | 'listGroups'
    | 'deleteGroup'
    | 'describeLogs'
    | 'transferLeadership'
    | 'listUsers'
    | 'addUser'
    | 'removeUser'
    | 'createToken'
    | 'revokeToken'
    | 'grant'
    | 'revoke'
  >;

/**
 * A record key, value or header value: text if it is valid UTF-8, otherwise hexadecimal. `bytes` is set only if the
 * data was truncated, and holds the full size.
 */
export type Bytes =
  | { readonly text: string; readonly bytes?: number }
  | { readonly hex: string; readonly bytes?: number };

export interface FetchedRecord {
  readonly offset: number;
  readonly timestampMs: number;
  readonly key?: Bytes | null;
  readonly value?: Bytes | null;
  readonly headers: readonly { readonly key: string; readonly value?: Bytes | null }[];
}

export interface FetchedRecords {
  readonly records: readonly FetchedRecord[];
  readonly highWatermark: number;
  readonly logStartOffset: number;
  readonly nextOffset: number;
}

export interface RecordToSend {
  readonly key: Bytes | null;
  readonly value: Bytes | null;
  readonly headers: readonly { readonly key: string; readonly value: Bytes | null }[];
}

export interface Session {
  readonly user: string | null;
  readonly mayManage: boolean;
  readonly broker: string;
  readonly version: string;
  readonly needsToken: boolean;
}

/** An error returned by the broker, or UNREACHABLE if the broker did not respond. */
export class ApiError extends Error {
  readonly reason: string;
  readonly outcome: Outcome;

  constructor(reason: string, message: string, outcome: Outcome) {
    super(message);
    this.name = 'ApiError';
    this.reason = reason;
    this.outcome = outcome;
  }
}

/**
 * Calls an SDK method through the console API.
 * @throws ApiError
 */
export function call<M extends keyof Operations>(
  method: M,
  ...args: Parameters<Operations[M]>
): Promise<Awaited<ReturnType<Operations[M]>>> {
  return post(method, args);
}

/**
 * Fetches committed records, starting at `offset`.
 * @throws ApiError
 */
export function fetchRecords(
  ref: PartitionRef,
  offset: number,
  options: { readonly maxRecords: number; readonly maxWaitMs?: number; readonly maxBytes?: number },
  signal?: AbortSignal,
): Promise<FetchedRecords> {
  return post('fetch', [ref, offset, options], signal);
}

/**
 * Returns a partition's earliest offset, its latest offset, or the first offset at or after a timestamp.
 * @throws ApiError
 */
export async function offsetAt(ref: PartitionRef, at: OffsetPosition): Promise<number> {
  const { offset } = await post<{ readonly offset: number }>('listOffsets', [ref, at]);
  return offset;
}

/**
 * Appends one record to a partition.
 * @throws ApiError
 */
export function produceRecord(ref: PartitionRef, record: RecordToSend): Promise<ProduceResult> {
  return post('produce', [ref, [record]]);
}

/**
 * Returns the current user and the console's access level.
 * @throws ApiError
 */
export function loadSession(): Promise<Session> {
  return request('session', { method: 'GET' });
}

/**
 * Logs in with a token, which the broker returns in a session cookie.
 * @throws ApiError UNAUTHENTICATED if the token is invalid or revoked.
 */
export async function logIn(token: string): Promise<void> {
  await post('login', [token]);
}

export async function logOut(): Promise<void> {
  await post('logout', []);
}

/**
 * Sends a GET request to the console API and returns the parsed response.
 * @throws ApiError
 */
export function get<T>(path: string): Promise<T> {
  return request(path, { method: 'GET' });
}

async function post<T>(method: string, args: readonly unknown[], signal?: AbortSignal): Promise<T> {
  const headers = { 'content-type': 'application/json', 'x-bellwether-console': '1' };
  const body = JSON.stringify(args);
  const payload = await request<{ readonly result: T } | undefined>(
    method,
    { method: 'POST', headers, body },
    signal,
  );
  return payload?.result as T;
}

async function request<T>(path: string, init: RequestInit, signal?: AbortSignal): Promise<T> {
  const deadline = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const response = await fetch(`/console/api/${path}`, {
    ...init,
    signal: signal === undefined ? deadline : AbortSignal.any([signal, deadline]),
  }).catch((error: unknown) => {
    if (signal?.aborted === true) throw error;
    throw new ApiError('UNREACHABLE', 'The broker that serves this page is unreachable.', 'UNKNOWN');
  });
  const payload: unknown = await response.json().catch(() => undefined);
  if (response.ok) return payload as T;
  throw toApiError(response.status, payload);
}

function toApiError(status: number, payload: unknown): ApiError {
  const { error } = (payload ?? {}) as {
    readonly error?: { readonly reason: string; readonly message: string; readonly outcome: Outcome };
  };
  if (error !== undefined) return new ApiError(error.reason, error.message, error.outcome);
  return new ApiError('INTERNAL', `The broker responded with HTTP status ${String(status)}.`, 'UNKNOWN');
}
