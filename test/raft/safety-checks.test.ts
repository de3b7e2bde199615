/** What tells a leader that lacks committed entries from one whose appends are late (I7, I3). */

import { describe, expect, it } from 'vitest';

import { checkLeaderCompleteness, SafetyViolationError } from '../../src/raft/safety-checks.js';
import { RaftLog } from '../../src/raft/log.js';
import { asLogIndex } from '../../src/raft/types.js';
import { Cluster } from './harness.js';
import { append, type AppendFields, entries, entry } from './make.js';

const SOURCE = { entries: () => [] };

/** Terms 1, 1, 2, 2, 3, of which four are committed, and the first `base` are gone. */
function committed(base: number): RaftLog {
  const log = new RaftLog(SOURCE, { voters: ['n1'], learners: [] }, undefined, asLogIndex(0));
  log.appendAfter(asLogIndex(0), entries(1, 1, 2, 2, 3));
  log.takeUnwritten(1);
  log.persisted(1);
  log.commitTo(asLogIndex(4));
  if (base > 0) log.compact(asLogIndex(base), new Uint8Array(0));
  return log;
}

describe.each([0, 1, 3, 4])('with %i entries behind a snapshot', (base) => {
  const check = (fields: AppendFields): void => {
    checkLeaderCompleteness(committed(base), append(fields));
  };

  it.each<[string, AppendFields]>([
    ['the first append of a whole log', { term: 4, prev: [5, 3], entries: [entry(6, 4)] }],
    ['one that replaces what is not committed', { term: 4, prev: [4, 2], entries: [entry(5, 4)] }],
    ['one that comes late', { term: 3, prev: [0, 0], entries: entries(1, 1, 2) }],
    ['one without entries', { term: 3, prev: [2, 1] }],
    ['a probe behind the end', { term: 9, prev: [9, 8] }],
  ])('%s is no sign of anything', (_what, fields) => {
    expect(() => {
      check(fields);
    }).not.toThrow();
  });

  it.each<[string, AppendFields]>([
    ['opens its term below the commit index', { term: 4, prev: [2, 1], entries: [entry(3, 4)] }],
    ['has another entry where it goes on', { term: 5, prev: [4, 4], entries: [entry(5, 5)] }],
    ['begins anew', { term: 4, prev: [0, 0], entries: [entry(1, 4)] }],
  ])('a leader that %s has forgotten something', (_what, fields) => {
    expect(() => {
      check(fields);
    }).toThrow(SafetyViolationError);
  });
});

it('a leader that hears another one of its own term does not follow it', () => {
  const cluster = new Cluster();
  cluster.step(append({ from: 'n3', term: 1, entries: entries(1) }));
  expect(() => {
    cluster.step(append({ from: 'n1', term: 1, entries: entries(1) }));
  }).toThrow(/both n3 and n1 were elected in term 1 \(I3\)/);
});
