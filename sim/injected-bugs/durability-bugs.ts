/** Raft cores with injected durability bugs. */

import type { Message } from '../../src/raft/messages.js';
import { Raft } from '../../src/raft/raft.js';
import type { Ready } from '../../src/raft/ready.js';

/** Persists the term but not the vote (B11). */
export class ForgetsVotes extends Raft {
  override ready(nowMs: number): Ready {
    const ready = super.ready(nowMs);
    const { hardState } = ready;
    return hardState === undefined ? ready : { ...ready, hardState: { ...hardState, votedFor: undefined } };
  }
}

/** Sends responses and vote requests before the write that they depend on completes (B1, B9, B13). */
export class SpeaksBeforePersist extends Raft {
  override ready(nowMs: number): Ready {
    const ready = super.ready(nowMs);
    const messages = [...ready.messages, ...ready.messagesAfterPersist];
    return { ...ready, messages, messagesAfterPersist: [] };
  }
}

/** Acknowledges an empty append immediately, even if earlier entries are not yet synced (B7). */
export class AnswersHeartbeatsEarly extends Raft {
  readonly #empty = new Set<number>();

  override step(nowMs: number, message: Message): void {
    if (message.kind === 'append' && message.entries.length === 0) this.#empty.add(message.prevLogIndex);
    super.step(nowMs, message);
  }

  override ready(nowMs: number): Ready {
    const ready = super.ready(nowMs);
    const isEarly = (message: Message): boolean =>
      message.kind === 'appendReply' && message.accepted && this.#empty.has(message.matchIndex);
    const early = ready.messagesAfterPersist.filter(isEarly);
    const messagesAfterPersist = ready.messagesAfterPersist.filter((message) => !isEarly(message));
    this.#empty.clear();
    return { ...ready, messages: [...ready.messages, ...early], messagesAfterPersist };
  }
}

/** Counts the leader towards the quorum when its write starts instead of when it completes (B8). */
export class CountsItselfEarly extends Raft {
  override ready(nowMs: number): Ready {
    const ready = super.ready(nowMs);
    if (this.role === 'leader') super.persisted(nowMs, ready.sequence);
    return ready;
  }
}

/** Treats a completed write as confirming all writes started since, even those of a later term (B14). */
export class ConfirmsTooMuch extends Raft {
  #sequence = 0;

  override ready(nowMs: number): Ready {
    const ready = super.ready(nowMs);
    this.#sequence = ready.sequence;
    return ready;
  }

  override persisted(nowMs: number): void {
    super.persisted(nowMs, this.#sequence);
  }
}
