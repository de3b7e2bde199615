/** Makes the groups of a broker, from what a restart recovered or afresh. */

import { DEFAULT_RAFT_TUNING, type RaftTuning } from '../../raft/config.js';
import type { EntrySource, LogObserver } from '../../raft/log.js';
import { Raft } from '../../raft/raft.js';
import { asLogIndex, type BrokerId, type GroupId, type LogIndex } from '../../raft/types.js';
import type { GroupLog } from '../../storage/raft-log/group-log.js';
import type { RecoveredGroup } from '../../storage/journal/journal-replay.js';
import type { Journal } from '../../storage/journal/journal.js';
import type { Clock } from '../base/clock.js';
import { RaftGroup, type GroupMachine } from './raft-group.js';
import type { RaftFactory } from '../base/broker-options.js';
import { DamagedSegmentError } from '../../storage/format/damaged-segment-error.js';

/** Bytes that are read at a time when a state machine is rebuilt. */
const REPLAY_CHUNK_BYTES = 4_194_304;

export interface GroupSpec {
  /** The voters that the group was made with, the preferred leader first; empty when none is known. */
  readonly voters: readonly BrokerId[];
  /** As in RaftConfig. */
  readonly votesFrom: LogIndex;
  /** As in RaftConfig. */
  readonly founder?: BrokerId | undefined;
  readonly machine: GroupMachine;
  /** Write the commit index by itself too; for rarely written groups. */
  readonly persistCommit: boolean;
}

export class RaftGroupFactory {
  readonly #self: BrokerId;
  readonly #clock: Clock;
  readonly #journal: Journal;
  /** What the disk holds of groups that were not made yet. */
  readonly #recovered: Map<GroupId, RecoveredGroup>;
  readonly #tuning: RaftTuning;
  readonly #newRaft: RaftFactory;
  readonly #mayLead: () => boolean;

  /** @param mayLead As in RaftConfig. */
  constructor(
    self: BrokerId,
    parts: {
      readonly clock: Clock;
      readonly journal: Journal;
      readonly recovered: ReadonlyMap<GroupId, RecoveredGroup>;
      readonly newRaft?: RaftFactory | undefined;
    },
    tuning: Partial<RaftTuning> | undefined,
    mayLead: () => boolean,
  ) {
    this.#self = self;
    this.#clock = parts.clock;
    this.#journal = parts.journal;
    this.#recovered = new Map(parts.recovered);
    this.#mayLead = mayLead;
    this.#tuning = { ...DEFAULT_RAFT_TUNING, ...tuning };
    this.#newRaft = parts.newRaft ?? ((...core) => new Raft(...core));
  }

  /** What the disk holds of groups that were not made since the start. */
  get unclaimed(): ReadonlyMap<GroupId, RecoveredGroup> {
    return this.#recovered;
  }

  /** Lets a group of the disk go that will not be made. False when there is none. */
  forget(id: GroupId): boolean {
    return this.#recovered.delete(id);
  }

  /** @throws DamagedSegmentError when its log is to be mended first: it can be made later. */
  create(id: GroupId, { voters, votesFrom, founder, machine, persistCommit }: GroupSpec): RaftGroup {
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
        founder,
        persistCommit,
        tuning: this.#tuning,
        mayLead: this.#mayLead,
        random: () => this.#clock.random(),
      },
      sourceOf(log),
      recovered && { hardState: recovered.hardState, log },
      machine,
    );
    return new RaftGroup(id, raft, log, machine, appliedIndex);
  }
}

/** What is damaged is being mended: until then the core has to do without. */
function sourceOf(log: GroupLog): EntrySource {
  return {
    entries(from, to, bytesMax) {
      try {
        return log.entries(from, to, bytesMax);
      } catch (error) {
        if (error instanceof DamagedSegmentError) return [];
        throw error;
      }
    },
  };
}

/** Feeds a recovered log to its state machine; what is committed is applied when the core says so. */
function replay(log: GroupLog, machine: LogObserver, from: LogIndex): void {
  let next = from;
  while (next <= log.lastIndex) {
    const entries = log.entries(next, asLogIndex(log.lastIndex + 1), REPLAY_CHUNK_BYTES);
    for (const entry of entries) machine.appended(entry);
    next = asLogIndex(next + entries.length);
  }
}
