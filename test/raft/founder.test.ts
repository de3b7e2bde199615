/** The founder of a group: it leads the first term without an election, and never twice. */

import { describe, expect, it } from 'vitest';

import { DEFAULT_RAFT_TUNING } from '../../src/raft/config.js';
import { asTerm } from '../../src/raft/types.js';
import { Cluster } from './harness.js';
import { voteRequest } from './make.js';
import type { Trace } from './trace.js';

const { initialLeaderWaitMs: founderWaitMs } = DEFAULT_RAFT_TUNING;

describe('a founder', () => {
  it('leads the first term without a vote and without a word, until there is something to replicate', () => {
    const kinds = new Set<string>();
    const trace: Trace = (event) => {
      if (event.kind === 'sends') kinds.add(event.message.kind);
    };
    const cluster = new Cluster({ founded: true, trace });
    cluster.hear('n1', 'n2');
    cluster.advance(0);
    const { term, leadsWithCommit } = cluster.raft('n1');
    expect([cluster.leader, term, leadsWithCommit, kinds.size]).toEqual(['n1', 1, true, 0]);
    cluster.hear('n2', 'n1');
    cluster.propose('n1', 'the first');
    cluster.settle();
    expect(cluster.raft('n2').commitIndex).toBe(1);
    expect([...kinds].toSorted()).toEqual(['append', 'appendReply']);
  });

  it('is followed once it has said that it leads, and its replica that stays behind knows no other', () => {
    const cluster = new Cluster({ founded: true });
    cluster.heal();
    cluster.advance(0);
    const [follower, term] = [cluster.raft('n2'), asTerm(1)];
    follower.leaderAnnounced(0, 'n3', term);
    follower.leaderAnnounced(0, 'n1', asTerm(2));
    expect(follower.leader).toBe(undefined);
    follower.leaderAnnounced(0, 'n1', term);
    expect([follower.leader, follower.deadlineMs]).toEqual(['n1', Infinity]);
  });

  it('changes the membership only after its first entry is committed (I11)', () => {
    const cluster = new Cluster({ founded: true });
    cluster.heal();
    cluster.advance(0);
    const next = { voters: ['n1', 'n2'], learners: [] };
    cluster.propose('n1', 'the first');
    expect(cluster.changeMembership('n1', next)).toEqual({ ok: false, reason: 'changePending' });
    cluster.settle();
    expect(cluster.changeMembership('n1', next)).toMatchObject({ ok: true, index: 2 });
  });

  it('leads only once its own vote is on its disk', () => {
    const cluster = new Cluster({ founded: true });
    cluster.holdSyncs('n1');
    cluster.heal();
    cluster.advance(0);
    expect([cluster.leader, cluster.sentCount]).toEqual([undefined, 0]);
    cluster.suspect('n1', 'n3');
    expect(cluster.leader).toBe(undefined);
    cluster.hear('n1', 'n3');
    cluster.releaseSyncs('n1');
    cluster.advance(0);
    expect(cluster.leader).toBe('n1');
  });

  it('that was killed does not lead the first term again, whatever its disk kept of the log', () => {
    const cluster = new Cluster({ founded: true });
    cluster.heal();
    cluster.advance(0);
    cluster.holdSyncs('n1');
    cluster.propose('n1', 'committed by the others');
    cluster.settle();
    for (const id of cluster.ids) cluster.crashUnseen(id);
    for (const id of cluster.ids) cluster.restart(id);
    cluster.advance(1_000);
    expect(cluster.raft(cluster.leader ?? '').term).toBeGreaterThan(1);
    expect(cluster.log(cluster.leader ?? '')).toEqual(['committed by the others']);
  });

  it('that dies before it leads is not waited for', () => {
    const cluster = new Cluster({ founded: true });
    cluster.holdSyncs('n1');
    cluster.heal();
    cluster.crash('n1');
    cluster.advance(100);
    expect([cluster.leader, cluster.raft('n2').term]).toEqual(['n2', 2]);
  });

  it('that lives and does not lead is waited for, but not for ever', () => {
    const cluster = new Cluster({ founded: true });
    cluster.holdSyncs('n1');
    cluster.heal();
    cluster.advance(founderWaitMs - 1);
    expect(cluster.leader).toBe(undefined);
    cluster.advance(1_000);
    expect(cluster.leader).toBe('n2');
  });

  it('has the vote of each replica in the first term, also of one that has not heard of it', () => {
    const cluster = new Cluster({ founded: true });
    cluster.step(voteRequest({ from: 'n3', to: 'n2', term: 1, last: [0, 0] }));
    cluster.crash('n2');
    cluster.restart('n2');
    cluster.step(voteRequest({ from: 'n3', to: 'n2', term: 1, last: [0, 0] }));
    const votes = cluster.network.messages.filter(({ kind }) => kind === 'voteReply');
    expect(votes).toMatchObject([{ granted: false }, { granted: false }]);
    cluster.settle();
    expect(cluster.history.leaders.get(asTerm(1))).toBe('n1');
  });
});
