/** The SDK over HTTP: one function, typed by the SDK's own interfaces. */
import type {
  Admin,
  BellwetherClient,
  OffsetPosition,
  PartitionRef,
  ProduceResult,
} from '../../src/client/types/types.js';
import type { Outcome } from '../../src/errors/error-table.js';

/** Longest wait for an answer. The broker gives up before. */
const CALL_MS_MAX = 20_000;

/** What the console's API has of the SDK; records travel in a form of their own. */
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

/** Bytes of a record: text where they are UTF-8. `bytes` is the whole size of what was cut off. */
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

/** A refusal of the broker, or UNREACHABLE when there was no answer. */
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

/** Calls an operation of the SDK. @throws ApiError */
export function call<M extends keyof Operations>(
  method: M,
  ...args: Parameters<Operations[M]>
): Promise<Awaited<ReturnType<Operations[M]>>> {
  return post(method, args);
}

/** Committed records from `offset` on. @throws ApiError */
export function fetchRecords(
  ref: PartitionRef,
  offset: number,
  options: { readonly maxRecords: number; readonly maxWaitMs?: number; readonly maxBytes?: number },
  signal?: AbortSignal,
): Promise<FetchedRecords> {
  return post('fetch', [ref, offset, options], signal);
}

/** Where a partition begins or ends, or has records of a time on. @throws ApiError */
export async function offsetAt(ref: PartitionRef, at: OffsetPosition): Promise<number> {
  const { offset } = await post<{ readonly offset: number }>('listOffsets', [ref, at]);
  return offset;
}

/** @throws ApiError */
export function produceRecord(ref: PartitionRef, record: RecordToSend): Promise<ProduceResult> {
  return post('produce', [ref, [record]]);
}

/** Who looks, and what that one may do. @throws ApiError */
export function loadSession(): Promise<Session> {
  return request('session', { method: 'GET' });
}

/** @throws ApiError UNAUTHENTICATED for a token that the cluster does not know. */
export async function logIn(token: string): Promise<void> {
  await post('login', [token]);
}

export async function logOut(): Promise<void> {
  await post('logout', []);
}

/** @throws ApiError */
export function get<T>(path: string): Promise<T> {
  return request(path, { method: 'GET' });
}

async function post<T>(method: string, args: readonly unknown[], signal?: AbortSignal): Promise<T> {
  const headers = { 'content-type': 'application/json', 'x-bellwether-console': '1' };
  const body = JSON.stringify(args);
  const answer = await request<{ readonly result: T } | undefined>(
    method,
    { method: 'POST', headers, body },
    signal,
  );
  return answer?.result as T;
}

async function request<T>(path: string, init: RequestInit, signal?: AbortSignal): Promise<T> {
  const deadline = AbortSignal.timeout(CALL_MS_MAX);
  const response = await fetch(`/console/api/${path}`, {
    ...init,
    signal: signal === undefined ? deadline : AbortSignal.any([signal, deadline]),
  }).catch((error: unknown) => {
    if (signal?.aborted === true) throw error;
    throw new ApiError('UNREACHABLE', 'The broker that serves this page does not answer.', 'UNKNOWN');
  });
  const answer: unknown = await response.json().catch(() => undefined);
  if (response.ok) return answer as T;
  throw refusal(response.status, answer);
}

function refusal(status: number, answer: unknown): ApiError {
  const { error } = (answer ?? {}) as {
    readonly error?: { readonly reason: string; readonly message: string; readonly outcome: Outcome };
  };
  if (error !== undefined) return new ApiError(error.reason, error.message, error.outcome);
  return new ApiError('INTERNAL', `The broker answered with status ${String(status)}.`, 'UNKNOWN');
}
