/**
 * Tracks the in-flight offset commits of a partition leader. Commits are applied in log order, and each commit is
 * either accepted or fenced at that point. The result is returned to the waiting request.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import { encodeOffsetCommit, type OffsetCommit } from '../../log/offset-commit.js';
import type { OffsetCommitResult } from '../../log/consumer-group-offset.js';
import { ENTRY_KIND, type LogIndex } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { append, committed, leadershipLost, type Proposal } from '../multiraft/proposals.js';
import type { ErrorSubject } from '../base/errors.js';

/**
 * An offset commit request. The leader assigns the commit timestamp. Only a request that deletes an offset may
 * specify a timestamp.
 */
export type RequestedCommit = Omit<OffsetCommit, 'committedAtMs'> &
  Partial<Pick<OffsetCommit, 'committedAtMs'>>;

/** Receives the result of an offset commit that this broker proposed. */
interface Slot {
  settlement: OffsetCommitResult | undefined;
}

export class OffsetCommits {
  readonly #clock: Clock;
  /**
   * Result slots by log index. If an offset commit is truncated from the log, the next commit at that index reuses
   * the key.
   */
  readonly #slots = new Map<LogIndex, Slot>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Receives the result of every applied offset commit, including commits proposed by other brokers. */
  readonly settled = (settlement: OffsetCommitResult): void => {
    const slot = this.#slots.get(settlement.index);
    if (slot !== undefined) slot.settlement = settlement;
  };

  /**
   * Appends an offset commit and waits until the commit is applied. Resolves with the commit's log index.
   *
   * @throws BellwetherError FENCED_GENERATION (outcome NOT_APPLIED), or any error of a produce request with
   * acks=all.
   * @throws BellwetherError LEADERSHIP_LOST (outcome UNKNOWN) if leadership is lost. One such case is a snapshot
   * from another leader that replaces the entry before its result is known.
   */
  async commit(
    proposalOf: (kind: typeof ENTRY_KIND.COMMIT_OFFSETS, payload: Uint8Array) => Proposal,
    commit: RequestedCommit,
    timeoutMs: number,
  ): Promise<LogIndex> {
    // The wall clock may return a fractional or negative value.
    const nowMs = Math.max(0, Math.floor(this.#clock.wallMs()));
    const committedAtMs = commit.deletes === true ? (commit.committedAtMs ?? nowMs) : nowMs;
    const payload = encodeOffsetCommit({ ...commit, committedAtMs });
    const proposal = proposalOf(ENTRY_KIND.COMMIT_OFFSETS, payload);
    const appended = append(proposal);
    const { index } = appended;
    const slot: Slot = { settlement: undefined };
    this.#slots.set(index, slot);
    try {
      await committed(this.#clock, proposal, appended, timeoutMs);
    } finally {
      if (this.#slots.get(index) === slot) this.#slots.delete(index);
    }
    if (slot.settlement === undefined) throw leadershipLost(proposal.subject, {});
    const { fencedBy } = slot.settlement;
    if (fencedBy !== undefined) throw fenced(proposal.subject, commit, fencedBy);
    return index;
  }
}

function fenced(
  { topic, partition }: ErrorSubject,
  commit: RequestedCommit,
  stored: number,
): BellwetherError {
  const { group, generation, claim } = commit;
  const given = generation === undefined ? 'without a generation' : `with generation ${String(generation)}`;
  return new BellwetherError(
    'FENCED_GENERATION',
    `the ${claim ? 'request to start a new generation' : 'offset commit'} ${given} was fenced: ` +
      `consumer group ${group} is at generation ${String(stored)} in ${topic}/${String(partition)}`,
    {
      metadata: {
        topic,
        partition: String(partition),
        group,
        stored_generation: String(stored),
        ...(generation !== undefined && { generation: String(generation) }),
      },
    },
  );
}
