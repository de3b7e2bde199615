/** The sentences that explain leadership to people. */
import { describe, expect, it } from 'vitest';
import type { LeadershipChange, LeadershipTimeline, ReplicaStanding } from '../../../src/client/index.js';
import {
  causeLabel,
  changeSentence,
  firstWriteSentence,
  describeReplica,
} from '../../../src/cli/reports/leadership-text.js';

const NONE = { detectMs: undefined, electMs: undefined, blockedMs: undefined, firstWriteMs: undefined };

function timeline(known: Partial<LeadershipTimeline>): LeadershipTimeline {
  return { ...NONE, commitMs: 5.06, totalMs: 14.16, ...known };
}

function change(different: Partial<LeadershipChange> = {}): LeadershipChange {
  return {
    sequence: 7,
    topic: 'orders',
    partition: 0,
    leader: 'n2',
    term: 4,
    previousLeader: 'n1',
    previousTerm: 3,
    cause: 'CONNECTION_LOST',
    changedAtMs: 0,
    timeline: timeline({ detectMs: 3.1, electMs: 6 }),
    ...different,
  };
}

describe('the sentence about a change', () => {
  it('tells what broke, and how long each step took after the one before', () => {
    expect(changeSentence(change())).toBe(
      'orders/0: n1 -> n2, term 4, 14.2 ms: the connection to n1 was lost, detected after 3.1 ms; ' +
        'elected 6.0 ms later; first commit 5.1 ms later',
    );
  });

  it.each([
    [5, 'elected 6.0 ms later (after 1 term without a leader); first'],
    [7, 'elected 6.0 ms later (after 3 terms without a leader); first'],
  ])('tells of elections that nobody won: term %d after 3', (term, words) => {
    expect(changeSentence(change({ term, timeline: timeline({ electMs: 6 }) }))).toContain(words);
  });

  it('tells the first write once it is known', () => {
    const written = change({ timeline: timeline({ detectMs: 3.1, electMs: 6, firstWriteMs: 2.34 }) });
    expect(changeSentence(written)).toMatch(
      /; first commit 5\.1 ms later; first write acknowledged 2\.3 ms later$/,
    );
    expect(firstWriteSentence(written)).toBe(
      'orders/0: n2, term 4: first write acknowledged 2.3 ms after the first commit',
    );
  });

  it('tells of a planned move for how long writes were refused', () => {
    const moved = timeline({ electMs: 4, commitMs: 3.2, blockedMs: 9.75 });
    expect(changeSentence(change({ cause: 'REQUESTED', timeline: moved }))).toBe(
      'orders/0: n1 -> n2, term 4, writes blocked for 9.8 ms: a client requested the leader change; ' +
        'elected 4.0 ms after the transfer request; first commit 3.2 ms later',
    );
  });

  it('tells long times in seconds, and leaves out what nobody measured', () => {
    const slow = timeline({ totalMs: 12_340, commitMs: 12_340 });
    expect(changeSentence(change({ cause: 'QUORUM_LOST', timeline: slow }))).toBe(
      'orders/0: n1 -> n2, term 4, 12.3 s: n1 lost contact with a quorum; first commit 12.3 s after the election',
    );
    expect(changeSentence(change({ timeline: undefined }))).toBe(
      'orders/0: n1 -> n2, term 4: the connection to n1 was lost',
    );
  });

  it('tells a first election, and a leader that comes back', () => {
    const born = change({
      cause: 'CREATED',
      previousLeader: undefined,
      previousTerm: 0,
      timeline: undefined,
    });
    expect(changeSentence(born)).toBe('orders/0: n2 elected, term 4: the partition was created');
    const again = change({ cause: 'RESTARTED', previousLeader: 'n2', timeline: undefined });
    expect(changeSentence(again)).toBe('orders/0: n2 re-elected, term 4: the replicas restarted');
  });

  it.each([
    ['HEARTBEAT_MISSED', 'n1 stopped sending heartbeats', 'heartbeat missed'],
    ['SHUTDOWN', 'n1 was shutting down', 'shutdown'],
    ['DISK_STALLED', 'the disk of n1 stalled', 'disk stalled'],
    ['BALANCED', 'leadership returned to the preferred leader n2', 'balanced'],
    ['REASSIGNED', 'the replica on n1 was reassigned', 'reassigned'],
    ['DISK_FULL', 'n1 was low on disk space', 'disk full'],
    ['UNKNOWN', 'the cause is unknown', 'unknown'],
    ['CAUSE_99', 'unrecognized cause CAUSE_99', 'CAUSE_99'],
  ] as const)('names the cause %s', (cause, clause, words) => {
    expect(changeSentence(change({ cause, timeline: undefined }))).toBe(
      `orders/0: n1 -> n2, term 4: ${clause}`,
    );
    expect(causeLabel(cause)).toBe(words);
  });
});

describe('what speaks against a replica', () => {
  function standing(different: Partial<ReplicaStanding>): string {
    const replica = { broker: 'n1', leads: false, obstacles: [], lagEntries: undefined, coolDownMs: 0 };
    return describeReplica({ ...replica, ...different }, 'n1');
  }

  it.each([
    [{ leads: true }, 'preferred, leader'],
    [{ leads: true, broker: 'n2' }, 'leader'],
    [{ broker: 'n2' }, 'eligible to lead'],
    [{ broker: 'n2', lagEntries: 0 }, 'eligible to lead; caught up'],
    [{ broker: 'n2', lagEntries: 1 }, 'eligible to lead; 1 entry behind'],
    [{ obstacles: ['LAGGING'], lagEntries: 2 }, 'preferred; lagging by 2 entries'],
    [{ obstacles: ['LAGGING'] }, 'preferred; lagging behind the commit index'],
    [
      { obstacles: ['NOT_HEARD_FROM', 'COOLING_DOWN'], coolDownMs: 12_000 },
      'preferred; unreachable; recently lost leadership; the leader balancing cool-down ends in 12.0 s',
    ],
    [{ obstacles: ['LEARNER'] }, 'preferred; learner, not yet a voter'],
    [
      { obstacles: ['NO_QUORUM'] },
      'preferred; eligible to lead, but cannot be elected because no quorum is reachable',
    ],
    [
      { obstacles: ['BALANCE_OFF'], lagEntries: 0 },
      'preferred; eligible to lead, but leader balancing is disabled; caught up',
    ],
    [
      { obstacles: ['BALANCE_PENDING'] },
      'preferred; eligible to lead; leader balancing will soon transfer leadership back to this replica',
    ],
    [
      { obstacles: ['OBSTACLE_9'] },
      'preferred; cannot become the leader for an unrecognized reason: OBSTACLE_9',
    ],
  ] as const)('%j', (replica, words) => {
    expect(standing(replica)).toBe(words);
  });
});
