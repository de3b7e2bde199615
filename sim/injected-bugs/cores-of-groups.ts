/** Partitions that are wrong about the generations of consumer groups. Each has one defect; production code has none of them. */

import type { PartitionHost } from '../../src/broker/partition/partition-host.js';
import type { ConsumerGroupOffset } from '../../src/log/consumer-group-offset.js';
import { asLogIndex } from '../../src/raft/types.js';
import { asOffset } from '../../src/records/offset.js';
import { spoiling } from './cores-of-producers.js';

type Commit = Parameters<PartitionHost['commitOffset']>[0];

/** Has the commits that a leader is asked for changed; one that comes to nothing is acknowledged all the same. */
function committing(change: (commit: Commit, partition: PartitionHost) => Commit | undefined) {
  return spoiling((_, partition) => {
    const commitOffset = partition.commitOffset.bind(partition);
    partition.commitOffset = async (commit, timeoutMs) => {
      const changed = change(commit, partition);
      return changed === undefined ? asLogIndex(0) : commitOffset(changed, timeoutMs);
    };
  });
}

/** A coordinator that does not store the generation which it gives. */
export const newStoresNoGeneration = committing((commit) => (commit.claim ? undefined : commit));

/** Takes the commit of a member that was replaced for one of the member that replaced it. */
export const newTakesLateCommits = committing((commit, { log }) => {
  if (commit.claim) return commit;
  return { ...commit, generation: log.committedOffset(commit.group)?.generation ?? commit.generation };
});

const GENERATIONS_AT_ONCE = 10;

/** A coordinator that counts generations in its memory, in tens: its successor knows only those in which members have committed. */
export const newCountsInMemory = spoiling((_, partition) => {
  const memory = new Map<string, ConsumerGroupOffset>();
  const { log } = partition;
  const commitOffset = partition.commitOffset.bind(partition);
  const committedOffset = log.committedOffset.bind(log);
  log.committedOffset = (group) => memory.get(group) ?? committedOffset(group);
  partition.commitOffset = async (commit, timeoutMs) => {
    const { group, claim, generation = 0 } = commit;
    if (!claim) return commitOffset(commit, timeoutMs);
    const last = generation + GENERATIONS_AT_ONCE - 1;
    memory.set(group, { offset: asOffset(0), generation: last, committedAtMs: 0 });
    return asLogIndex(0);
  };
});
