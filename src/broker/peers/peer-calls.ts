/** Sends RequestVote and TimeoutNow RPCs from the outbox to peers, and handles the responses. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Message, TimeoutNow, VoteRequest } from '../../raft/messages.js';
import type { BrokerId, RaftGroupId } from '../../raft/types.js';
import { requiresDiskSpace } from '../leadership/disk-full-transfers.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { InGroup, PeerTransport } from '../base/peer-port.js';
import type { LeadershipTimeline } from '../leadership/leadership-timeline.js';

export interface PeerCallsContext {
  readonly transport: PeerTransport;
  readonly timeline: () => Pick<LeadershipTimeline, 'withCause' | 'causeReported'>;
  /** Returns how long a voter may take to respond. */
  voteWaitMs(): number;
  /** Delivers a response to its Raft group. */
  step(group: RaftGroupId, message: Message): void;
  groupOf(id: RaftGroupId): RaftGroup | undefined;
  /** Notifies a Raft group that a vote request will get no response. */
  unanswered(group: RaftGroupId, request: VoteRequest): void;
  /** Called when a peer declines a leadership transfer due to low disk space. */
  declined(by: BrokerId): void;
  log(message: string, fields: Readonly<Record<string, unknown>>): void;
}

export class PeerCalls {
  readonly #context: PeerCallsContext;

  constructor(context: PeerCallsContext) {
    this.#context = context;
  }

  requestVotes(to: BrokerId, requests: readonly InGroup<VoteRequest>[]): void {
    const open = new Map(requests.map(({ group, message }) => [group, message]));
    const timeline = this.#context.timeline();
    const explained = requests.map((request) => timeline.withCause(request));
    const failPending = (): void => {
      for (const [group, request] of open) this.#context.unanswered(group, request);
    };
    this.#background(
      this.#context.transport.requestVotes(to, explained, 2 * this.#context.voteWaitMs()).then(
        (replies) => {
          for (const { group, message, cause } of replies) {
            open.delete(group);
            timeline.causeReported(group, cause);
            this.#context.step(group, message);
          }
          failPending();
        },
        (error: unknown) => {
          failPending();
          throw error;
        },
      ),
    );
  }

  orderCampaigns(to: BrokerId, orders: readonly InGroup<TimeoutNow>[]): void {
    // The target can depose this leader and then lose the election, even if the transfer has been aborted by then.
    for (const { group, message } of orders) this.#context.timeline().causeReported(group, message.cause);
    const ordered = this.#context.transport.orderCampaigns(to, orders).catch((error: unknown) => {
      const reason = error instanceof BellwetherError ? error.reason : undefined;
      if (reason === 'SHUTTING_DOWN') {
        this.#transfersRejected(to, orders, true);
      } else if (reason === 'DISK_FULL') {
        // The peer declined only the leadership transfers that require free disk space. It accepted the other
        // transfers in the batch.
        this.#context.declined(to);
        this.#transfersRejected(to, orders.filter(requiresDiskSpace), false);
      } else {
        throw error;
      }
    });
    this.#background(ordered);
  }

  /**
   * Aborts leadership transfers to a peer that is shutting down or low on disk space. Otherwise each transfer would
   * have to time out.
   */
  #transfersRejected(by: BrokerId, orders: readonly InGroup<TimeoutNow>[], isLeaving: boolean): void {
    for (const { group, message } of orders) {
      const host = this.#context.groupOf(group);
      if (host === undefined) continue;
      host.raft.transferRejected(by, message.term, isLeaving);
      host.wake();
    }
  }

  /**
   * Runs an RPC in the background. Errors are only logged, because the failure detector and Raft timeouts handle
   * unreachable peers.
   */
  #background(exchange: Promise<unknown>): void {
    exchange.catch((error: unknown) => {
      this.#context.log('a request to a peer failed', { error: String(error) });
    });
  }
}
