import { expect, it } from 'vitest';
import {
  applyChange,
  withInternalTopicsLast,
  type ClusterMap,
  countLeaders,
} from '../../console/base/cluster-map.js';
import type { LeadershipChange } from '../../src/client/index.js';

function mapOf(): ClusterMap {
  return {
    brokers: ['n1', 'n2'],
    alive: [true, true],
    controller: 0,
    sequence: 10,
    topics: [{ name: 'orders', leaders: [0, 1, -1], preferred: [0, 0, 1] }],
  };
}

function change(given: Partial<LeadershipChange>): LeadershipChange {
  return { sequence: 11, topic: 'orders', partition: 0, leader: 'n2', ...given } as LeadershipChange;
}

it('counts who leads what, and what is not as it should be', () => {
  expect(countLeaders(mapOf())).toEqual({ partitions: 3, leaderless: 1, notPreferred: 1, ledBy: [1, 1] });
});

it('a change moves the leader', () => {
  const map = mapOf();
  applyChange(map, change({}));
  expect(map.topics[0]!.leaders).toEqual([1, 1, -1]);
  expect(map.sequence).toBe(11);
});

it('a change that comes again with its first write sets nothing back', () => {
  const map = mapOf();
  applyChange(map, change({ sequence: 12, leader: 'n1', partition: 1 }));
  applyChange(map, change({ sequence: 11, leader: 'n2', partition: 1 }));
  expect(map.topics[0]!.leaders).toEqual([0, 0, -1]);
});

it.each([{ topic: 'other' }, { partition: 3 }, { leader: 'n9' }])(
  'leaves out what the map does not have: %j',
  (given) => {
    const map = mapOf();
    applyChange(map, change(given));
    expect(map.topics[0]!.leaders).toEqual([0, 1, -1]);
  },
);

it('topics that the product keeps for itself come last', () => {
  const topics = ['__consumer_offsets', 'audit', 'orders'].map((name) => ({
    name,
    leaders: [],
    preferred: [],
  }));
  expect(withInternalTopicsLast({ ...mapOf(), topics }).topics.map(({ name }) => name)).toEqual([
    'audit',
    'orders',
    '__consumer_offsets',
  ]);
});
