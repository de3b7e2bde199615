import { describe, expect, it } from 'vitest';
import { ParkedMessages } from '../../../src/broker/multiraft/parked-messages.js';
import type { InstallSnapshot } from '../../../src/raft/messages.js';
import { asRaftGroupId, asLogIndex, asTerm } from '../../../src/raft/types.js';
import { append, entry, voteRequest } from '../../raft/make.js';

const MEBIBYTE = 1_048_576;

/** An append of `bytes` payload bytes. */
function large(bytes: number) {
  return append({ term: 1, entries: [entry(1, 1, 'x'.repeat(bytes))] });
}

function chunk(bytes: number): InstallSnapshot {
  return {
    kind: 'installSnapshot',
    from: 'n2',
    to: 'n1',
    term: asTerm(1),
    snapshotIndex: asLogIndex(1),
    snapshotTerm: asTerm(1),
    checksum: 0,
    membership: { voters: ['n2', 'n1'], learners: [] },
    totalBytes: bytes,
    offset: 0,
    chunk: new Uint8Array(bytes),
  };
}

describe('Parking', () => {
  it('gives the messages of a group back in order, once', () => {
    const parking = new ParkedMessages();
    const first = voteRequest({ from: 'n2', to: 'n1', term: 1, last: [0, 0] });
    const second = append({ term: 1 });
    parking.park(asRaftGroupId(5), first);
    parking.park(asRaftGroupId(6), append({ term: 9 }));
    parking.park(asRaftGroupId(5), second);
    expect(parking.take(asRaftGroupId(5))).toEqual([first, second]);
    expect(parking.take(asRaftGroupId(5))).toEqual([]);
    expect(parking.take(asRaftGroupId(6))).toHaveLength(1);
  });

  it('makes room when groups have been created elsewhere', () => {
    const parking = new ParkedMessages();
    for (let i = 0; i < 20_000; i++) parking.park(asRaftGroupId(1), append({ term: 1 }));
    parking.forget((group) => group < 2);
    parking.park(asRaftGroupId(2), append({ term: 1 }));
    expect([parking.take(asRaftGroupId(1)).length, parking.take(asRaftGroupId(2)).length]).toEqual([0, 1]);
  });

  it('keeps a bounded number of messages, and has room again when some were taken', () => {
    const parking = new ParkedMessages();
    const message = append({ term: 1 });
    for (let i = 0; i < 100_000; i++) parking.park(asRaftGroupId(1 + (i % 2)), message);
    const kept = parking.take(asRaftGroupId(1)).length;
    expect(kept).toBe(10_000);
    parking.park(asRaftGroupId(3), message);
    expect(parking.take(asRaftGroupId(3))).toHaveLength(1);
  });

  it('keeps a bounded number of payload bytes: a group may never come to be', () => {
    const parking = new ParkedMessages();
    const message = large(MEBIBYTE);
    for (let i = 0; i < 1_000; i++) parking.park(asRaftGroupId(1), message);
    expect(parking.take(asRaftGroupId(1)).length).toBeLessThanOrEqual(64);
    parking.park(asRaftGroupId(2), message);
    expect(parking.take(asRaftGroupId(2))).toHaveLength(1);
  });

  it('counts the bytes of chunks of snapshots too', () => {
    const parking = new ParkedMessages();
    for (let i = 0; i < 1_000; i++) parking.park(asRaftGroupId(1), chunk(MEBIBYTE / 4));
    expect(parking.take(asRaftGroupId(1))).toHaveLength(128);
    parking.park(asRaftGroupId(1), chunk(MEBIBYTE / 4));
    expect(parking.take(asRaftGroupId(1))).toHaveLength(1);
  });
});
