/** Creates a broker's Raft groups, either empty or from the state recovered from disk. */

import type { FlowControl, RaftTuning } from '../../raft/config.js';
import type { LogObserver } from '../../raft/log.js';
import { Raft } from '../../raft/raft.js';
import { asLogIndex, type BrokerId, type RaftGroupId, type LogIndex } from '../../raft/types.js';
import type { GroupLog } from '../../storage/raft-log/group-log.js';
import type { RecoveredGroup } from '../../storage/journal/journal-replay.js';
import type { Journal } from '../../storage/journal/journal.js';
import type { Clock } from '../base/clock.js';
import { RaftGroup, type StateMachine } from './raft-group.js';
import type { RaftFactory } from '../base/broker-options.js';

/** Number of bytes to read at a time when replaying the log into a state machine. */
const REPLAY_CHUNK_BYTES = 4_194_304;

export interface GroupSpec {
  /** Initial voters of the Raft group, with the preferred leader first. Empty if the initial voters are unknown. */
  readonly voters: readonly BrokerId[];
  /** Log index that the replica must reach before it may vote. See `RaftConfig`. */
  readonly votesFrom: LogIndex;
  /** The voter that leads term 1 without an election. See `RaftConfig`. */
  readonly initialLeader?: BrokerId | undefined;
  readonly machine: StateMachine;
  /**
   * Whether to persist the commit index even if there are no entries to write. Intended for Raft groups with few
   * writes.
   */
  readonly persistCommit: boolean;
}

export class RaftGroupFactory {
  readonly #self: BrokerId;
  readonly #clock: Clock;
  readonly #journal: Journal;
  /** Recovered state of the Raft groups that have not been created yet. */
  readonly #recovered: Map<RaftGroupId, RecoveredGroup>;
  readonly #tuning: RaftTuning;
  readonly #newRaft: RaftFactory;
  readonly #mayLead: () => boolean;
  readonly #flowOf: (id: RaftGroupId) => FlowControl;

  /** @param mayLead Returns false after the broker has started to shut down. See `RaftConfig.mayLead`. */
  constructor(
    self: BrokerId,
    parts: {
      readonly clock: Clock;
      readonly journal: Journal;
      readonly recovered: ReadonlyMap<RaftGroupId, RecoveredGroup>;
      readonly newRaft?: RaftFactory | undefined;
    },
    tuning: RaftTuning,
    mayLead: () => boolean,
    flowOf: (id: RaftGroupId) => FlowControl,
  ) {
    this.#self = self;
    this.#clock = parts.clock;
    this.#journal = parts.journal;
    this.#recovered = new Map(parts.recovered);
    this.#mayLead = mayLead;
    this.#tuning = tuning;
    this.#flowOf = flowOf;
    this.#newRaft = parts.newRaft ?? ((...core) => new Raft(...core));
  }

  /** Recovered state of the Raft groups that have not been created since startup. */
  get unclaimed(): ReadonlyMap<RaftGroupId, RecoveredGroup> {
    return this.#recovered;
  }

  /**
   * Discards the recovered state of a Raft group that will not be created. Returns false if there is no such state.
   */
  forget(id: RaftGroupId): boolean {
    return this.#recovered.delete(id);
  }

  /**
   * Creates a Raft group and replays its recovered log into the state machine.
   *
   * @throws CorruptSegmentError if the log must be repaired first. The call can be retried after the repair.
   */
  create(
    id: RaftGroupId,
    { voters, votesFrom, initialLeader, machine, persistCommit }: GroupSpec,
  ): RaftGroup {
    const recovered = this.#recovered.get(id);
    const log = recovered?.log ?? this.#journal.createGroupLog(id);
    if (log.snapshot !== undefined) machine.restored(log.snapshot);
    const state = recovered?.machine;
    const resumedAt = state && machine.resumed?.(state);
    const appliedIndex = asLogIndex(Math.max(log.firstIndex - 1, resumedAt ?? 0));
    replay(log, machine, asLogIndex(appliedIndex + 1));
    this.#recovered.delete(id);
    const raft = this.#newRaft(
      {
        id: this.#self,
        voters,
        votesFrom,
        initialLeader,
        persistCommit,
        tuning: this.#tuning,
        mayLead: this.#mayLead,
        flow: this.#flowOf(id),
        random: () => this.#clock.random(),
      },
      // `ReplicationFlow` reads older entries asynchronously, so the core never blocks on the disk.
      { entries: (from, to, bytesMax) => log.entriesInMemory(from, to, bytesMax) },
      recovered && { hardState: recovered.hardState, log },
      machine,
    );
    return new RaftGroup(id, raft, log, machine, appliedIndex);
  }
}

/**
 * Passes the entries of a recovered log to the state machine's `LogObserver`. The entries are applied later, when
 * the Raft core reports them as committed.
 */
function replay(log: GroupLog, machine: LogObserver, from: LogIndex): void {
  let next = from;
  while (next <= log.lastIndex) {
    const entries = log.entries(next, asLogIndex(log.lastIndex + 1), REPLAY_CHUNK_BYTES);
    for (const entry of entries) machine.appended(entry);
    next = asLogIndex(next + entries.length);
  }
}
