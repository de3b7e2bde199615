/**
 * Caches the leader of each Raft group from leader announcements, so that every broker can serve leader lookups for
 * every partition from memory. The announcement with the highest term wins. A leader announces itself only after it
 * has committed an entry in its term, so the table never contains a candidate.
 */

import type { LeadershipReport } from '../../cluster/leadership-change.js';
import type { BrokerId, RaftGroupId, Term } from '../../raft/types.js';
import type { Clock } from './clock.js';
import type { LeaderAnnouncement } from './peer-port.js';

/** A leader that has committed an entry in its term. */
export interface KnownLeader {
  readonly leader: BrokerId;
  readonly term: Term;
  readonly inSyncReplicas: readonly BrokerId[];
  /** Time at which the leadership started, in milliseconds since the Unix epoch on the leader's clock. */
  readonly leaderSinceMs: number;
  /** Cause and timings of the leader change. Only the first announcement of a term includes them. */
  readonly report: LeadershipReport | undefined;
}

interface PastLeader {
  readonly leader: BrokerId;
  readonly term: Term;
}

/** The latest announcement for a Raft group, with the group's two most recent leaders. */
interface LeaderEntry extends LeaderAnnouncement {
  readonly last: PastLeader | undefined;
  readonly previous: PastLeader | undefined;
}

export class LeaderTable {
  readonly #clock: Clock;
  readonly #isAlive: (broker: BrokerId) => boolean;
  readonly #onAwaited: ((group: RaftGroupId) => void) | undefined;
  readonly #known = new Map<RaftGroupId, LeaderEntry>();
  readonly #watchers = new Map<RaftGroupId, Set<() => void>>();

  /** @param onAwaited Called when a watcher is registered for a Raft group that has no leader. */
  constructor(
    clock: Clock,
    isAlive: (broker: BrokerId) => boolean,
    onAwaited?: (group: RaftGroupId) => void,
  ) {
    this.#onAwaited = onAwaited;
    this.#clock = clock;
    this.#isAlive = isAlive;
  }

  /** Applies a leader announcement. Announcements from older terms are ignored. */
  learn(announcement: LeaderAnnouncement): void {
    const known = this.#known.get(announcement.group);
    if (known !== undefined && announcement.term < known.term) return;
    // A step-down is the leader's final announcement in a term, so any later announcement for that term is stale.
    if (known?.term === announcement.term && known.leader === undefined) return;
    const { leader, term } = announcement;
    const last = known?.last;
    const follows = leader !== undefined && last !== undefined && last.term < term;
    this.#known.set(announcement.group, {
      last: leader === undefined ? last : { leader, term },
      previous: follows ? last : known?.previous,
      ...announcement,
    });
    this.notifyWatchers(announcement.group);
  }

  forget(group: RaftGroupId): void {
    this.#known.delete(group);
  }

  /** Removes the entries of all Raft groups for which `isGone` returns true. */
  forgetAll(isGone: (group: RaftGroupId) => boolean): void {
    for (const group of this.#known.keys()) if (isGone(group)) this.forget(group);
  }

  /** Returns the broker ID of the group's leader, or undefined if the leader is unknown or unreachable. */
  leaderIdOf(group: RaftGroupId): BrokerId | undefined {
    const leader = this.#known.get(group)?.leader;
    return leader !== undefined && this.#isAlive(leader) ? leader : undefined;
  }

  /** Returns the group's leader, or undefined if the leader is unknown or unreachable. */
  leaderOf(group: RaftGroupId): KnownLeader | undefined {
    const known = this.#known.get(group);
    if (known?.leader === undefined || !this.#isAlive(known.leader)) return undefined;
    const { leader, term, inSyncReplicas, leaderSinceMs, report } = known;
    return { leader, term, inSyncReplicas, leaderSinceMs, report };
  }

  /**
   * Returns the most recently announced leader, even if it has since stepped down, or undefined if none was
   * announced.
   */
  lastLeaderOf(group: RaftGroupId): PastLeader | undefined {
    return this.#known.get(group)?.last;
  }

  /**
   * Returns the leader that preceded the most recent one. Returns undefined if this broker received no earlier
   * announcement, for example after a full cluster restart.
   */
  previousLeaderOf(group: RaftGroupId): PastLeader | undefined {
    return this.#known.get(group)?.previous;
  }

  /** Returns the highest term that was announced for the group, or 0 if none was. */
  newestTerm(group: RaftGroupId): number {
    return this.#known.get(group)?.term ?? 0;
  }

  /** Returns the number of partitions that `broker` leads. */
  countLedBy(broker: BrokerId): number {
    let count = 0;
    for (const { group, leader } of this.#known.values()) if (leader === broker && group !== 0) count += 1;
    return count;
  }

  /** Resolves with the first leader for which `accept` returns true, or with undefined after `timeoutMs`. */
  waitFor(
    group: RaftGroupId,
    timeoutMs: number,
    accept: (leader: KnownLeader) => boolean,
  ): Promise<KnownLeader | undefined> {
    return new Promise((resolve) => {
      const finish = (leader: KnownLeader | undefined): void => {
        cancel();
        unwatch();
        resolve(leader);
      };
      const notifyWatchers = (): void => {
        const leader = this.leaderOf(group);
        if (leader !== undefined && accept(leader)) finish(leader);
      };
      const cancel = this.#clock.schedule(timeoutMs, () => {
        finish(undefined);
      });
      const unwatch = this.watch(group, notifyWatchers);
      notifyWatchers();
    });
  }

  /**
   * Registers a callback that runs whenever the group's leader may have changed. Returns a function that
   * unregisters it.
   */
  watch(group: RaftGroupId, notifyWatchers: () => void): () => void {
    const watchers = this.#watchers.get(group) ?? new Set();
    this.#watchers.set(group, watchers);
    watchers.add(notifyWatchers);
    if (this.leaderIdOf(group) === undefined) this.#onAwaited?.(group);
    return () => {
      watchers.delete(notifyWatchers);
      if (watchers.size === 0 && this.#watchers.get(group) === watchers) this.#watchers.delete(group);
    };
  }

  isWatched(group: RaftGroupId): boolean {
    return this.#watchers.has(group);
  }

  /** Notifies the watchers of all Raft groups after a peer has become reachable or unreachable. */
  livenessChanged(): void {
    for (const group of [...this.#watchers.keys()]) this.notifyWatchers(group);
  }

  /** Notifies the watchers of a Raft group so that they re-evaluate their wait conditions. */
  notifyWatchers(group: RaftGroupId): void {
    for (const notify of [...(this.#watchers.get(group) ?? [])]) notify();
  }
}
