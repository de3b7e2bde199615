/**
 * Broadcasts leader announcements to all brokers. An announcement is sent when this broker becomes the leader of a
 * Raft group, when the ISR changes, and when this broker steps down.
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
   * Called once per term, before this broker first announces itself as leader. Returns the leadership report to
   * include in the announcement.
   */
  began(group: RaftGroup): LeadershipReport;
}

export class Announcer {
  readonly #self: BrokerId;
  readonly #clock: Clock;
  readonly #events: AnnouncerEvents;
  readonly #led = new Map<RaftGroupId, LedGroup>();
  /**
   * Current term of each Raft group where this broker has been elected leader but has not committed an entry yet.
   */
  readonly #uncommittedTerms = new Map<RaftGroupId, Term>();

  constructor(self: BrokerId, clock: Clock, events: AnnouncerEvents) {
    this.#self = self;
    this.#clock = clock;
    this.#events = events;
  }

  /**
   * Leader announcements for all Raft groups that this broker leads. They are sent to each newly connected peer.
   */
  get announcements(): LeaderAnnouncement[] {
    return [...this.#led.values()].map((led) => led.announcement);
  }

  /** Announces any change in the Raft group's state since the last announcement. */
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
   * Announces the step-down of a leader that never announced its election. For example, a new leader steps down on
   * its first commit if the previous leader had removed it from the Raft group. Without this announcement,
   * followers with a healthy link to that broker would never start an election (L1).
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
 * Returns the reason why the replica resigned as the leader of `term`. Returns undefined if the replica stepped
 * down because it saw a higher term.
 */
function resignedIn({ resignation }: RaftGroup['raft'], term: Term): ResignationCause | undefined {
  return resignation?.term === term ? resignation.cause : undefined;
}

function sameMembers(a: readonly BrokerId[], b: readonly BrokerId[]): boolean {
  return a.length === b.length && a.every((member, i) => member === b[i]);
}
