/** Checks that a broker in controlled shutdown does not become a leader, by election or by transfer (I20). */

import type { SimProcess } from '../runtime/process.js';
import type { ReplicaView } from './replica-view.js';
import { assertInvariant } from './violation.js';

/** Checks a replica whose role or term has just changed. */
export function checkDrain({ broker, id }: SimProcess, view: ReplicaView): void {
  const takesOver = view.role === 'leader' && broker?.drain.hasBegun === true;
  const { group, term } = view;
  assertInvariant(!takesOver, 'I20', 'a broker in controlled shutdown must not become leader', {
    broker: id,
    group,
    term,
  });
}
