/**
 * Buffers messages for Raft groups that this broker has not created yet. A new group's leader may send messages
 * before this broker receives the group's metadata. The buffer is bounded, and Raft retransmits dropped messages.
 */

import type { Replication, VoteRequest } from '../../raft/messages.js';
import type { RaftGroupId } from '../../raft/types.js';

type Parked = Replication | VoteRequest;

/** Maximum number of buffered messages across all Raft groups. */
const PARKED_MESSAGES_MAX = 20_000;
/** Maximum buffered payload bytes across all Raft groups. */
const PARKED_BYTES_MAX = 33_554_432;

export class ParkedMessages {
  readonly #parked = new Map<RaftGroupId, Parked[]>();
  #count = 0;
  #bytes = 0;

  park(group: RaftGroupId, message: Parked): void {
    const bytes = payloadBytes(message);
    if (this.#count >= PARKED_MESSAGES_MAX || this.#bytes + bytes > PARKED_BYTES_MAX) return;
    const messages = this.#parked.get(group) ?? [];
    messages.push(message);
    this.#parked.set(group, messages);
    this.#count += 1;
    this.#bytes += bytes;
  }

  /** Discards the messages of Raft groups that will not be created on this broker. */
  forget(isNotHosted: (group: RaftGroupId) => boolean): void {
    for (const group of this.#parked.keys()) if (isNotHosted(group)) this.take(group);
  }

  /** Removes and returns the buffered messages of `group`, in arrival order. */
  take(group: RaftGroupId): readonly Parked[] {
    const messages = this.#parked.get(group) ?? [];
    this.#parked.delete(group);
    this.#count -= messages.length;
    for (const message of messages) this.#bytes -= payloadBytes(message);
    return messages;
  }
}

function payloadBytes(message: Parked): number {
  if (message.kind === 'voteRequest') return 0;
  if (message.kind === 'installSnapshot') return message.chunk.length;
  return message.entries.reduce((sum, entry) => sum + entry.payload.length, 0);
}
