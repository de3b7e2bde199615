/**
 * The fetch sessions (KIP-227) of one connection. Clients start a new session after they reconnect, so a session ends
 * with its connection, and no other client can use it.
 */

import { randomInt } from 'node:crypto';
import { INT32_MAX } from '../../base/limits.js';
import { ReadSet } from '../../service/records/read-set.js';
import { KAFKA_ERROR } from '../protocol/error-codes.js';

export const NO_SESSION = 0;
/** The epoch of a full fetch that creates a session. */
const INITIAL_EPOCH = 0;
/** The epoch of a full fetch that creates no session. */
export const FINAL_EPOCH = -1;
/** Maximum number of sessions per connection. A further session replaces the least recently used one. */
const SESSIONS_MAX = 4;

export interface FetchContext {
  readonly sessionId: number;
  readonly set: ReadSet;
  readonly isIncremental: boolean;
}

export class FetchSessions {
  /** Sessions by ID, least recently used first. */
  readonly #sessions = new Map<number, { readonly set: ReadSet; readonly nextEpoch: number }>();
  /** The partitions of the last fetch without a session. Such clients usually repeat the same partitions. */
  #sessionless: ReadSet | undefined;

  /** Returns the context of a fetch request, or a Kafka error code. */
  begin(sessionId: number, epoch: number): FetchContext | number {
    if (epoch !== INITIAL_EPOCH && epoch !== FINAL_EPOCH) return this.#continue(sessionId, epoch);
    this.#remove(sessionId);
    if (epoch === INITIAL_EPOCH) return this.#create();
    if (this.#sessionless?.isClosed !== false) this.#sessionless = new ReadSet();
    return { sessionId: NO_SESSION, set: this.#sessionless, isIncremental: false };
  }

  /** Returns the session ID for the response. A session that the broker has no memory for is removed. */
  end({ sessionId, set, isIncremental }: FetchContext): number {
    if (!set.isClosed) return sessionId;
    this.#remove(sessionId);
    return isIncremental ? sessionId : NO_SESSION;
  }

  close(): void {
    for (const id of this.#sessions.keys()) this.#remove(id);
    this.#sessionless?.close();
  }

  #create(): FetchContext {
    const [oldest = NO_SESSION] = this.#sessions.keys();
    if (this.#sessions.size >= SESSIONS_MAX) this.#remove(oldest);
    let sessionId = NO_SESSION;
    while (sessionId === NO_SESSION || this.#sessions.has(sessionId)) sessionId = randomInt(INT32_MAX);
    const set = new ReadSet();
    this.#sessions.set(sessionId, { set, nextEpoch: 1 });
    return { sessionId, set, isIncremental: false };
  }

  #continue(sessionId: number, epoch: number): FetchContext | number {
    const session = this.#sessions.get(sessionId);
    if (session === undefined) return KAFKA_ERROR.FETCH_SESSION_ID_NOT_FOUND;
    if (epoch !== session.nextEpoch) return KAFKA_ERROR.INVALID_FETCH_SESSION_EPOCH;
    const { set } = session;
    this.#sessions.delete(sessionId);
    this.#sessions.set(sessionId, { set, nextEpoch: epoch === INT32_MAX ? 1 : epoch + 1 });
    return { sessionId, set, isIncremental: true };
  }

  #remove(sessionId: number): void {
    this.#sessions.get(sessionId)?.set.close();
    this.#sessions.delete(sessionId);
  }
}
