/** Checks that a paused or cut-off leader is replaced promptly if the rest of the cluster is healthy (L9). */

import type { Observer } from './observer.js';
import type { SoleFault } from './sole-fault.js';
import { assertInvariant } from './violation.js';

/**
 * @param ms Time since the fault started.
 * @param losesVotes Whether the network drops vote requests. An election can then take any number of attempts, so only
 * the detection of the failure is checked.
 */
export function checkReplaced(observer: Observer, fault: SoleFault, ms: number, losesVotes: boolean): void {
  const { broker, kind, sinceMs } = fault;
  for (const { group } of observer.viewsOf(broker)) {
    const replicas = observer.replicasOf(group);
    if (observer.elections.latestLeaderOf(group) !== broker || observer.isDeleted(group)) continue;
    const { voters = [] } = replicas.find((view) => view.broker === broker)?.host.raft ?? {};
    const others = replicas.filter((view) => view.broker !== broker && voters.includes(view.broker));
    // During a membership change, the other replicas may not know that they form a quorum.
    const isAgreed = others.every(({ host }) => host.raft.voters.join() === voters.join());
    if (!isAgreed || 2 * others.length <= voters.length) continue;
    const followers = others.filter(({ host }) => host.raft.leader === broker).map((view) => view.broker);
    assertInvariant(
      losesVotes && followers.length === 0,
      'L9',
      'a faulty leader must be replaced promptly while its peers are healthy',
      { group, broker, kind, sinceMs, ms, followers },
    );
  }
}
