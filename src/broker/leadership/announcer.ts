/**
 * Announces to all brokers when this broker becomes the leader of a Raft group, when the group's ISR changes, and
 * when the leadership ends.
 */

import type { LeadershipReport } from '../../cluster/leadership-change.js';
import type { BrokerId, RaftGroupId, ResignationCause, Term } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import { InSyncReplicas } from '../multiraft/in-sync.js';
import type { LeaderAnnouncement } from '../base/peer-port.js';

interface LedGroup {
  readonly term: Term;
  readonly leaderSinceMs: number;
  readonly replicas: InSyncReplicas;
  announcement: LeaderAnnouncement;
}

export interface AnnouncerEvents {
  announce(announcement: LeaderAnnouncement): void;
  /**
   * Called once per leadership, before its first announcement. Returns the report to include in that announcement.
   */
  began(group: RaftGroup): LeadershipReport;
}

export class Announcer {
  readonly #self: BrokerId;
  readonly #clock: Clock;
  readonly #events: AnnouncerEvents;
  readonly #led = new Map<RaftGroupId, LedGroup>();
  /** Terms of the Raft groups in which this broker is the leader but has not yet committed an entry. */
  readonly #uncommittedTerms = new Map<RaftGroupId, Term>();

  constructor(self: BrokerId, clock: Clock, events: AnnouncerEvents) {
    this.#self = self;
    this.#clock = clock;
    this.#events = events;
  }

  /** Announcements for all Raft groups that this broker leads, to be sent to a peer that has just connected. */
  get announcements(): LeaderAnnouncement[] {
    return [...this.#led.values()].map((led) => led.announcement);
  }

  /** Compares the Raft group's state with its last announcement, and announces any change. */
  groupAdvanced(group: RaftGroup): void {
    const { id, raft } = group;
    const led = this.#led.get(id);
    if (led !== undefined && (!raft.leadsWithCommit || raft.term !== led.term)) {
      this.#led.delete(id);
      const resigned = resignedIn(raft, led.term);
      this.#events.announce({ ...led.announcement, leader: undefined, inSyncReplicas: [], resigned });
    }
    this.#trackUncommittedLeader(id, raft);
    if (raft.leadsWithCommit) this.#announceLeadership(group);
  }

  /**
   * Announces the step-down of a leader that was never announced. For example, a leader that its predecessor
   * removed from the group steps down on its first commit. Without this announcement, followers whose link is up
   * would trust that leader indefinitely (L1).
   */
  #trackUncommittedLeader(id: RaftGroupId, raft: RaftGroup['raft']): void {
    const term = this.#uncommittedTerms.get(id);
    if (term !== undefined && (raft.role !== 'leader' || raft.term !== term)) {
      const resigned = resignedIn(raft, term);
      this.#events.announce({
        group: id,
        term,
        leader: undefined,
        inSyncReplicas: [],
        leaderSinceMs: 0,
        resigned,
      });
    }
    if (raft.role === 'leader' && !raft.leadsWithCommit) this.#uncommittedTerms.set(id, raft.term);
    else this.#uncommittedTerms.delete(id);
  }

  forget(group: RaftGroupId): void {
    this.#led.delete(group);
    this.#uncommittedTerms.delete(group);
  }

  #announceLeadership(group: RaftGroup): void {
    const { id, raft } = group;
    const known = this.#led.get(id);
    const replicas = known?.replicas ?? new InSyncReplicas();
    const inSyncReplicas = replicas.observe(raft, this.#self, this.#clock.monotonicMs());
    if (known !== undefined && sameMembers(known.announcement.inSyncReplicas, inSyncReplicas)) return;
    const leaderSinceMs = known?.leaderSinceMs ?? this.#clock.wallMs();
    const announcement = { group: id, term: raft.term, leader: this.#self, inSyncReplicas, leaderSinceMs };
    this.#led.set(id, { term: raft.term, leaderSinceMs, replicas, announcement });
    this.#events.announce(
      known === undefined ? { report: this.#events.began(group), ...announcement } : announcement,
    );
  }
}

/**
 * Returns the reason why the replica resigned as the leader of `term`, or undefined if a higher term deposed it.
 */
function resignedIn({ resignation }: RaftGroup['raft'], term: Term): ResignationCause | undefined {
  return resignation?.term === term ? resignation.cause : undefined;
}

function sameMembers(a: readonly BrokerId[], b: readonly BrokerId[]): boolean {
  return a.length === b.length && a.every((member, i) => member === b[i]);
}
