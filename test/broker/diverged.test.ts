/** A healthy replica meets a leader whose voters have forgotten what was committed. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import type { Append } from '../../src/raft/messages.js';
import { asLogIndex, asTerm, type BrokerId, ENTRY_KIND } from '../../src/raft/types.js';
import { MiniCluster } from './mini-cluster.js';

let cluster: MiniCluster;

beforeEach(async () => {
  cluster = await MiniCluster.start();
  for (const topic of ['orders', 'other']) await cluster.createTopic('n1', { topic });
});

afterEach(() => {
  cluster.close();
});

/** Hands `to` the first append of a leader of `term`, whose log had ended at `last`. */
function appendOf(from: BrokerId, to: BrokerId, last: number, laterTerms: number): void {
  const { broker, handler } = cluster.at(to);
  const group = cluster.group('orders');
  const log = broker.raftGroup(group)?.log;
  const term = asTerm((broker.table.leaderOf(group)?.term ?? 0) + laterTerms);
  const prevLogIndex = asLogIndex(last);
  const noop = { index: asLogIndex(last + 1), term, kind: ENTRY_KIND.NOOP, payload: new Uint8Array(0) };
  const message: Append = {
    ...{ kind: 'append', from, to, term, readRound: 0, leaderCommit: asLogIndex(0), entries: [noop] },
    ...{ prevLogIndex, prevLogTerm: log?.termAt(prevLogIndex) ?? asTerm(0) },
  };
  handler.appendsReceived(from, [{ group, message }], []);
}

describe('a broker that has what others have forgotten', () => {
  it.each([
    ['that leads without committed records', 1, /is missing committed entries from index 2;.*\(I7\)/],
    ['that was elected in a term that has a leader', 0, /were elected in term \d+ \(I3\)/],
  ])('leaves a leader %s alone, and keeps its records', async (_what, laterTerms, text) => {
    const leader = await cluster.elected('orders');
    const [healthy = '', other = ''] = cluster.ids.filter((id) => id !== leader);
    for (const record of ['a', 'b', 'c']) await cluster.produced(leader, 'orders', record);
    await cluster.run(500);
    appendOf(other, healthy, 1, laterTerms);
    const { broker, fatal } = cluster.at(healthy);
    expect(broker.readiness.causes).toMatchObject([
      { reason: 'DIVERGED', message: expect.stringMatching(text) as string },
    ]);
    await cluster.produced(await cluster.elected('other'), 'other', 'd');
    await cluster.run(500);
    expect(await cluster.onDisk(healthy, cluster.group('other'))).toEqual(['d']);
    expect(await cluster.onDisk(healthy, cluster.group('orders'))).toEqual(['a', 'b', 'c']);
    expect(fatal).toEqual([]);
  });
});
