/**
 * Builds the response to a batched RequestVote RPC from the votes of many Raft groups. Each group responds only
 * after its vote is durable, so the votes arrive at different times.
 */

import type { VoteReply, VoteRequest } from '../../raft/messages.js';
import type { BrokerId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { InGroup } from '../base/peer-port.js';

type ReplyHandler = (reply: InGroup<VoteReply>) => void;

export class VoteExchange {
  readonly #clock: Clock;
  readonly #waiting = new Map<string, Set<ReplyHandler>>();
  readonly #open = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Resolves when all vote responses have arrived. After `waitMs`, resolves with the responses received
   * so far.
   */
  collect(
    requests: readonly InGroup<VoteRequest>[],
    waitMs: number = LIMITS.voteWaitMs,
  ): Promise<readonly InGroup<VoteReply>[]> {
    return new Promise((resolve) => {
      const replies: InGroup<VoteReply>[] = [];
      const forget: (() => void)[] = [];
      const finish = (): void => {
        cancel();
        this.#open.delete(finish);
        for (const each of forget) each();
        resolve(replies);
      };
      const cancel = this.#clock.schedule(waitMs, finish);
      this.#open.add(finish);
      for (const request of requests) {
        forget.push(
          this.#wait(requestKey(request), (reply) => {
            replies.push(reply);
            if (replies.length === requests.length) finish();
          }),
        );
      }
      if (requests.length === 0) finish();
    });
  }

  /** Delivers a vote response to the request that is waiting for it, if any. */
  deliver(reply: InGroup<VoteReply>): void {
    const key = replyKey(reply);
    const waiting = this.#waiting.get(key);
    this.#waiting.delete(key);
    for (const deliver of waiting ?? []) deliver(reply);
  }

  /** Completes all pending requests with the responses received so far. Called when the broker stops. */
  close(): void {
    for (const finish of [...this.#open]) finish();
  }

  #wait(key: string, deliver: ReplyHandler): () => void {
    const waiting = this.#waiting.get(key) ?? new Set();
    waiting.add(deliver);
    this.#waiting.set(key, waiting);
    return () => {
      waiting.delete(deliver);
      if (waiting.size === 0 && this.#waiting.get(key) === waiting) this.#waiting.delete(key);
    };
  }
}

function requestKey({ group, message }: InGroup<VoteRequest>): string {
  return keyOf(group, message.from, message.term, message.preVote);
}

function replyKey({ group, message }: InGroup<VoteReply>): string {
  return keyOf(group, message.to, message.requestedTerm, message.preVote);
}

function keyOf(group: number, candidate: BrokerId, term: number, preVote: boolean): string {
  return `${String(group)}/${candidate}/${String(term)}/${preVote ? 'pre' : 'vote'}`;
}
