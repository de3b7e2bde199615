/**
 * Has what is damaged in the segments of this broker written again, as other replicas have it: when a read meets the
 * damage, and when the scrub does (scrub.ts). Readers wait for it, and are given what stood there.
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import { configInForce, isCompacted } from '../../cluster/topic-config.js';
import {
  asLogIndex,
  type BrokerId,
  type Entry,
  ENTRY_KIND,
  type GroupId,
  type LogIndex,
} from '../../raft/types.js';
import type { GroupLog } from '../../storage/raft-log/group-log.js';
import type { FramePlace, Segment } from '../../storage/format/segment.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { PeerTransport } from '../base/peer-port.js';
import { DamagedSegmentError } from '../../storage/format/damaged-segment-error.js';

/** Bytes of entries that one broker asks of another at a time to mend a segment, and how long that may take. */
const REPAIR_ANSWER_MS_MAX = 2_000;

/** What of a broker is needed here. */
export interface RepairsContext {
  readonly self: BrokerId;
  readonly transport: Pick<PeerTransport, 'readEntries'>;
  /** The log of a group, and the other brokers that have it; undefined when it is not here. */
  replica(id: GroupId): Replica | undefined;
  /** True for a broker that is alive, and of a release that can be asked. */
  canAsk(broker: BrokerId): boolean;
  log(message: string, facts: Readonly<Record<string, unknown>>, level: 'warn'): void;
}

/** What this broker has of a group. */
export interface Replica {
  readonly log: GroupLog;
  readonly voters: readonly BrokerId[];
  /** Each replica cleans its segments by itself: others may have less there. */
  readonly isCompacted?: boolean;
}

/** @param found The group, or what the disk holds of it while it is not made. */
export function replicaOf(
  id: GroupId,
  { log, raft }: Pick<RaftGroup, 'log'> & Partial<Pick<RaftGroup, 'raft'>>,
  state: ClusterState,
): Replica {
  const assignment = state.assignment(id);
  const config = state.topics.get(assignment?.topic ?? '')?.config;
  return {
    log,
    voters: raft?.voters ?? assignment?.replicas ?? [],
    isCompacted: config !== undefined && isCompacted(configInForce(config)),
  };
}

export class Repairs {
  readonly #context: RepairsContext;
  readonly #underWay = new Map<GroupId, Promise<void>>();

  constructor(context: RepairsContext) {
    this.#context = context;
  }

  /**
   * Mends the stretch in which a read has met damage. One at a time in each group: a call that comes meanwhile waits for that
   * one, and reads again.
   *
   * @throws DamagedSegmentError, as given, when no other replica has what stood there.
   */
  mend(group: GroupId, damage: DamagedSegmentError): Promise<void> {
    const underWay = this.#underWay.get(group);
    if (underWay !== undefined) return underWay;
    const mending = this.#mend(group, damage).finally(() => this.#underWay.delete(group));
    this.#underWay.set(group, mending);
    return mending;
  }

  async #mend(group: GroupId, damage: DamagedSegmentError): Promise<void> {
    const replica = this.#context.replica(group);
    const { segment, place } = damage;
    if (replica?.log.repair === undefined) throw damage;
    if (place === undefined) await replica.log.repair.samples(segment, segment.first);
    else await this.entries(replica, segment, place);
    this.#context.log('mended a damaged segment', { group, damage: damage.message }, 'warn');
  }

  /**
   * Checks a stretch of a segment's entries, and mends what is damaged.
   *
   * @returns Where the next stretch begins; undefined at the end of the segment, or when it is gone.
   * @throws DamagedSegmentError when no other replica has what stood there.
   */
  async entries(replica: Replica, segment: Segment, place: FramePlace): Promise<FramePlace | undefined> {
    const { repair, stored } = replica.log;
    const mayDiffer = replica.isCompacted === true || stored?.isCleaned === true;
    const fetch = (from: LogIndex) => (mayDiffer ? Promise.resolve([]) : this.#fetch(replica, from));
    try {
      return await repair?.entries(segment, place, fetch);
    } catch (error) {
      // Among frames of others nobody may know any more where that of the entry was.
      const mayMove = mayDiffer || segment.journal !== undefined;
      if (!(error instanceof DamagedSegmentError) || !mayMove) throw error;
      await this.#writeAnew(replica, segment, error);
      return undefined;
    }
  }

  /** Has a whole segment replaced by what another replica has: its entries need not be as long as those that stood there. */
  async #writeAnew(replica: Replica, segment: Segment, damage: DamagedSegmentError): Promise<void> {
    const { log } = replica;
    const rewrite = log.rewrite([segment]);
    let isDone = false;
    try {
      let next = asLogIndex(Math.max(segment.first, log.firstIndex));
      while (next <= segment.last) {
        const entries = await this.#fetch(replica, next);
        if (entries.length === 0) throw damage;
        for (const entry of entries) {
          if (entry.index <= segment.last && entry.kind !== ENTRY_KIND.NOOP) await rewrite.add(entry);
        }
        next = asLogIndex(next + entries.length);
      }
      isDone = await rewrite.finish({ upTo: asLogIndex(0), sinceMs: 0 });
    } finally {
      if (!isDone) await rewrite.abandon();
    }
    if (!isDone && !segment.isRemoved) throw damage;
  }

  /** What another replica has: the entry with the same index and the same term is the same everywhere. */
  async #fetch({ log, voters }: Replica, from: LogIndex): Promise<readonly Entry[]> {
    const { self, transport } = this.#context;
    const isOurs = ({ index, term }: Entry, i: number): boolean =>
      index === from + i && index >= log.firstIndex && index <= log.lastIndex && term === log.termAt(index);
    for (const peer of voters) {
      if (peer === self || !this.#context.canAsk(peer)) continue;
      const entries = await transport
        .readEntries(peer, log.group, from, REPAIR_ANSWER_MS_MAX)
        .catch(() => []);
      // It may have more than this broker, which was away.
      const end = entries.findIndex((entry, i) => !isOurs(entry, i));
      const ours = end < 0 ? entries : entries.slice(0, end);
      if (ours.length > 0) return ours;
    }
    return [];
  }
}
