/** Raft cores with injected bugs in membership changes and snapshots. */

import type { ChangeResult } from '../../src/raft/changes.js';
import { encodeMembership, type Membership } from '../../src/raft/membership.js';
import type { Message } from '../../src/raft/messages.js';
import { Raft } from '../../src/raft/raft.js';
import type { Ready } from '../../src/raft/ready.js';
import { ENTRY_KIND } from '../../src/raft/types.js';

/**
 * Proposes a membership change without waiting for the previous change or the term's first entry to commit (B5).
 */
export class ChangesTooSoon extends Raft {
  override get leadsWithCommit(): boolean {
    return this.role === 'leader';
  }

  override proposeMembership(next: Membership): ChangeResult {
    return super.propose(ENTRY_KIND.MEMBERSHIP, encodeMembership(next));
  }
}

/** Acknowledges a snapshot before it is on disk (B1). */
export class InstallsInMemory extends Raft {
  override ready(nowMs: number): Ready {
    const ready = super.ready(nowMs);
    const isEarly = ({ kind }: Message): boolean => kind === 'snapshotReply';
    const messages = [...ready.messages, ...ready.messagesAfterPersist.filter(isEarly)];
    const messagesAfterPersist = ready.messagesAfterPersist.filter((message) => !isEarly(message));
    return { ...ready, messages, messagesAfterPersist };
  }
}
