import { expect, it } from 'vitest';

import { minCleanedIndex } from '../../../src/broker/maintenance/cleaned-replicas.js';
import type { CleanerProgress } from '../../../src/broker/base/peer-port.js';
import type { RaftGroup } from '../../../src/broker/multiraft/raft-group.js';
import { asRaftGroupId, asLogIndex } from '../../../src/raft/types.js';

const MEMBERSHIP = { voters: ['n1', 'n2'], learners: [] };
const OWN = {
  id: asRaftGroupId(1),
  raft: { membership: MEMBERSHIP, newestMembership: { membership: MEMBERSHIP } },
  log: { stored: { cleanedIndex: asLogIndex(90) } },
} as unknown as RaftGroup;

function answering(answers: Readonly<Record<string, readonly [number, ...string[]]>>) {
  return {
    readCleaning(to: string): Promise<CleanerProgress> {
      const [cleanedIndex, ...members] = answers[to] ?? [];
      if (cleanedIndex === undefined) return Promise.reject(new Error(`${to} does not answer`));
      return Promise.resolve({ cleanedIndex: asLogIndex(cleanedIndex), members });
    },
  };
}

it('tells how far all replicas were cleaned, those too that only another one knows', async () => {
  const cleaned = (answers: Parameters<typeof answering>[0]) =>
    minCleanedIndex(OWN, 'n1', answering(answers));
  expect(await cleaned({ n2: [100, 'n1', 'n2'] })).toBe(90);
  expect(await cleaned({ n2: [100, 'n1', 'n2', 'n3'], n3: [40, 'n1'] })).toBe(40);
  expect(await cleaned({ n2: [100, 'n1', 'n2', 'n3'] })).toBe(0);
  expect(await cleaned({})).toBe(0);
});
