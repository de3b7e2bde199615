/**
 * Leaves without a gap: hands every leadership over to a follower that has all there is, before the broker
 * stops (Ongaro's thesis section 3.10; Kafka's controlled shutdown, KIP-11). Writes of a group wait for the
 * milliseconds of its own hand-over only. From the first moment the broker campaigns no more and refuses
 * leaderships (RaftConfig.mayLead), so none comes back; a target that leaves too refuses at once.
 */

import type { BrokerId, GroupId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { LeaderTable } from '../base/leader-table.js';
import { LIMITS } from '../base/limits.js';

/** Longest time that a broker which is told to stop spends on handing over what it leads. */
export const DRAIN_MS_MAX = 2_000;
/** Pause between two looks at what is left to hand over. */
const DRAIN_PAUSE_MS = 5;
/** How long a broker that has handed everything over waits to hear who took it. */
export const SUCCESSOR_WAIT_MS = 300;
/** How long it then stays, to tell clients that come late, and to end when those that it told are there. */
export const LINGER_MS = 50;

export interface DrainContext {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly table: LeaderTable;
  groups(): Iterable<RaftGroup>;
  /** Has a group know which links are up: it must not hand over to a broker that is gone. */
  hurry(group: GroupId): void;
  /** Nothing moves here any more, and nobody is sent here. */
  begun(): void;
  /** Answers the long polls, so that none is cut off. */
  endPolls(): void;
}

export class Drain {
  readonly #context: DrainContext;
  #hasBegun = false;

  constructor(context: DrainContext) {
    this.#context = context;
  }

  /** True from then on: nothing takes it back. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /**
   * Resolves once this broker leads nothing that anybody else could lead, and knows who leads what it has
   * handed over: then the writes that it took have their answers, and later ones are told where to go. After
   * `timeoutMs` at the latest; then it lingers, to tell them.
   *
   * @returns Groups that it leads still, because no follower caught up or none can take over.
   */
  async run(timeoutMs: number): Promise<readonly GroupId[]> {
    const { clock } = this.#context;
    this.#hasBegun = true;
    this.#context.begun();
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const handedOver = new Set<GroupId>();
    let successorsByMs = -Infinity;
    for (;;) {
      const nowMs = clock.monotonicMs();
      const led = this.#led();
      const open = led.filter((group) => handOver(this.#context, group));
      for (const { id } of open) handedOver.add(id);
      if (open.length > 0) successorsByMs = nowMs + SUCCESSOR_WAIT_MS;
      const isDone = open.length === 0 && (nowMs >= successorsByMs || this.#areLed(handedOver));
      if (isDone || nowMs >= deadlineMs) break;
      await pause(clock, DRAIN_PAUSE_MS);
    }
    this.#context.endPolls();
    // Gives redirected clients time to reach the new leader before this process exits.
    if (handedOver.size > 0) await pause(clock, LINGER_MS);
    return this.#led().map(({ id }) => id);
  }

  #led(): RaftGroup[] {
    return [...this.#context.groups()].filter(({ raft }) => raft.role === 'leader');
  }

  /** True when each of them has a leader that is known here, and is not this broker. */
  #areLed(groups: ReadonlySet<GroupId>): boolean {
    const { self, table } = this.#context;
    return [...groups].every((id) => (table.leaderOf(id)?.leader ?? self) !== self);
  }
}

function pause(clock: Clock, pauseMs: number): Promise<void> {
  return new Promise((resolve) => {
    clock.schedule(pauseMs, resolve);
  });
}

/** Begins a hand-over, or sees one going on. False where there is nobody to hand over to. */
function handOver(context: DrainContext, group: RaftGroup): boolean {
  const { self, clock } = context;
  const { raft } = group;
  context.hurry(group.id);
  if (raft.transferTarget !== undefined) return true;
  // A leader that has not committed in its term yet catches nobody up; it will have in a moment.
  if (!raft.leadsWithCommit) return raft.voters.some((voter) => voter !== self && raft.isAlive(voter));
  const { ok } = raft.transferLeadership(
    clock.monotonicMs(),
    undefined,
    LIMITS.maxBlockMsDefault,
    'SHUTDOWN',
  );
  group.wake();
  return ok;
}
