/** Checks the ordering of a replica's log indexes and offsets, for example applied <= commit <= last (I14). */

import type { PartitionLog } from '../../src/log/partition-log.js';
import type { ReplicaView } from './replica-view.js';
import { Violation } from './violation.js';

export function checkIndexOrder(
  { applied, base, commit, durable, host, group, broker }: ReplicaView,
  log: PartitionLog | undefined,
): void {
  const last = host.raft.lastIndex;
  if (isOrdered([applied, commit, last]) && base <= commit && durable <= last && isLogOrdered(log)) return;
  const facts = { group, broker, base, applied, commit, durable, last };
  const { logStartOffset: start, highWatermark, logEndOffset: end } = log ?? {};
  throw new Violation('I14', "a replica's log indexes and offsets must be correctly ordered", {
    ...facts,
    start,
    highWatermark,
    end,
  });
}

function isLogOrdered(log: PartitionLog | undefined): boolean {
  return log === undefined || isOrdered([log.logStartOffset, log.highWatermark, log.logEndOffset]);
}

function isOrdered([a, b, c]: readonly [number, number, number]): boolean {
  return a <= b && b <= c;
}
