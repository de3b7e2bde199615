/** Raft cores with injected bugs in elections and leadership. */

import type { Message, TransferCause } from '../../src/raft/messages.js';
import type { ProposeResult } from '../../src/raft/leader.js';
import { Raft } from '../../src/raft/raft.js';
import type { Ready } from '../../src/raft/ready.js';
import type { ReadResult } from '../../src/raft/reads.js';
import type { ConfirmedRead, ReadId } from '../../src/raft/state.js';
import type { TransferResult } from '../../src/raft/transfer.js';
import { asLogIndex, asTerm, type BrokerId, type EntryKind, TERM_MAX } from '../../src/raft/types.js';

/** Votes for candidates whose logs are not up to date (Raft paper, section 5.4.1). */
export class VotesForAnyLog extends Raft {
  override step(nowMs: number, message: Message): void {
    const isRequest = message.kind === 'voteRequest';
    super.step(nowMs, isRequest ? { ...message, lastLogTerm: asTerm(TERM_MAX) } : message);
  }
}

/** Grants its vote to every candidate in the current term. */
export class VotesTwice extends Raft {
  override ready(nowMs: number): Ready {
    const ready = super.ready(nowMs);
    const messagesAfterPersist = ready.messagesAfterPersist.map((message) =>
      message.kind === 'voteReply' && !message.preVote && message.term === message.requestedTerm
        ? { ...message, granted: true }
        : message,
    );
    return { ...ready, messagesAfterPersist };
  }
}

/** Remains leader after losing its quorum (B26). */
export class NeverYields extends Raft {
  override get deadlineMs(): number {
    return this.#lacksQuorum() ? Infinity : super.deadlineMs;
  }

  override tick(nowMs: number): void {
    if (!this.#lacksQuorum()) super.tick(nowMs);
  }

  #lacksQuorum(): boolean {
    const heard = this.voters.filter((voter) => this.isAlive(voter)).length + 1;
    return this.role === 'leader' && 2 * heard <= this.voters.length;
  }
}

/** Never aborts a failed leadership transfer, and so rejects writes for the rest of its term (B22). */
export class LeaksTransfer extends Raft {
  #term = 0;
  #target: BrokerId | undefined;

  override transferLeadership(
    nowMs: number,
    target: BrokerId | undefined,
    maxBlockMs: number,
    cause: TransferCause,
  ): TransferResult {
    const result = super.transferLeadership(nowMs, target, maxBlockMs, cause);
    this.#term = this.term;
    this.#target = super.transferTarget;
    return result;
  }

  override get transferTarget(): BrokerId | undefined {
    return super.transferTarget ?? (this.#leaks() ? this.#target : undefined);
  }

  override propose(kind: EntryKind, payload: Uint8Array): ProposeResult {
    return this.#leaks() ? { ok: false, reason: 'transferring' } : super.propose(kind, payload);
  }

  #leaks(): boolean {
    return this.role === 'leader' && this.term === this.#term && this.#target !== undefined;
  }
}

/** Starts elections and accepts leadership transfers during a controlled shutdown. */
export class LeadsOnLeaving extends Raft {
  constructor(...[config, ...parts]: ConstructorParameters<typeof Raft>) {
    super({ ...config, mayLead: () => true }, ...parts);
  }
}

/** Ignores TimeoutNow, so every leadership transfer to it times out. */
export class IgnoresOrders extends Raft {
  override step(nowMs: number, message: Message): void {
    if (message.kind !== 'timeoutNow') super.step(nowMs, message);
  }
}

/** Assumes that appends in flight on a broken link were delivered (B35). */
export class TrustsBrokenLinks extends Raft {
  override peerDown(nowMs: number, peer: BrokerId): void {
    if (this.role !== 'leader') super.peerDown(nowMs, peer);
  }

  override peerUp(nowMs: number, peer: BrokerId): void {
    if (this.role !== 'leader') super.peerUp(nowMs, peer);
  }
}

/** Ignores conflict hints and backtracks by one entry after each rejected append (B20). */
export class IgnoresHints extends Raft {
  override step(nowMs: number, message: Message): void {
    if (message.kind !== 'appendReply' || message.accepted) {
      super.step(nowMs, message);
      return;
    }
    const hintIndex = asLogIndex(Math.max(0, message.rejectedIndex - 1));
    super.step(nowMs, { ...message, hintIndex, hintTerm: asTerm(TERM_MAX) });
  }
}

/** Serves reads without confirming its leadership with a quorum (B28, B29). */
export class ReadsAlone extends Raft {
  #asked: ReadId[] = [];
  #last = 0;

  override requestRead(): ReadResult {
    if (this.role !== 'leader') return { ok: false, reason: 'notLeader' };
    this.#last += 1;
    this.#asked.push(this.#last);
    return { ok: true, id: this.#last };
  }

  override ready(nowMs: number): Ready {
    const ready = super.ready(nowMs);
    const confirmedReads: ConfirmedRead[] = this.#asked.map((id) => ({ id, index: ready.commitIndex }));
    this.#asked = [];
    return { ...ready, confirmedReads };
  }
}
