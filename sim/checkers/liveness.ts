/**
 * Checks that the cluster converges after the faults stop. Each Raft group must have one leader (L1) and identical
 * replicas (L2). If leader balancing is enabled, the preferred leaders must lead (L8).
 */

import type { Broker } from '../../src/broker/broker.js';
import type { ClusterState } from '../../src/cluster/cluster-state.js';
import { isSettled } from '../../src/cluster/desired.js';
import { preferredLeader } from '../../src/cluster/preferred.js';
import { asRaftGroupId, asLogIndex, type BrokerId, type Entry } from '../../src/raft/types.js';
import type { ReplicaView } from './replica-view.js';
import { assertInvariant } from './violation.js';

/** Maximum number of bytes in one log read. */
const READ_BYTES = 1_000_000;

/** Returns the reason why a Raft group has not converged, or undefined if it has. */
export function convergenceFailure(
  group: number,
  replicas: readonly ReplicaView[],
  lost: ReadonlySet<BrokerId>,
): string | undefined {
  const name = `group ${String(group)}`;
  const leaders = replicas.filter(({ host }) => host.raft.leadsWithCommit);
  const [leader] = leaders;
  if (leader === undefined || leaders.length > 1) {
    const each = replicas.map(
      ({ broker, host: { raft } }) =>
        `${broker} ${raft.role} (leader ${String(raft.leader)}, term ${String(raft.term)}, commit/last index ${String(raft.commitIndex)}/${String(raft.lastIndex)}, voters ${raft.voters.join()})`,
    );
    return `L1: ${name} has ${String(leaders.length)} leaders: ${each.join('; ')}`;
  }
  const { lastIndex, commitIndex, term } = leader.host.raft;
  const { membership } = leader.host.raft;
  const voters = membership.voters.filter((id) => !lost.has(id));
  const learners = membership.learners.filter((id) => !lost.has(id));
  const members = convergingReplicas(replicas, lost);
  const here = members.map(({ broker }) => broker);
  if (learners.length > 0) return `L2: ${name} still has learners: ${learners.join()}`;
  if (here.length !== voters.length || !voters.every((voter) => here.includes(voter)))
    return `L2: ${name} has voters ${voters.join()} but replicas on ${here.join()} (leader ${leader.broker})`;
  for (const { host, broker } of members) {
    const { raft } = host;
    if (raft.leader !== leader.broker || raft.term !== term)
      return `L1: ${broker} follows a different leader or term in ${name}`;
    if (
      host.log.lastIndex !== lastIndex ||
      raft.lastIndex !== lastIndex ||
      raft.commitIndex !== commitIndex ||
      commitIndex !== lastIndex
    ) {
      return `L2: ${broker} has commit/last index ${String(raft.commitIndex)}/${String(raft.lastIndex)} in ${name}, but the leader's last index is ${String(lastIndex)}`;
    }
  }
  if (leader.host.raft.transferTarget !== undefined)
    return `I20: a leadership transfer is still in progress in ${name}`;
  return undefined;
}

/**
 * Returns the replicas that are expected to converge. A reassignment to a broker with a lost disk never completes,
 * so the outgoing replica remains on its broker. In that case only the voters are returned.
 */
export function convergingReplicas(
  replicas: readonly ReplicaView[],
  lost: ReadonlySet<BrokerId>,
): readonly ReplicaView[] {
  const membership = replicas.find(({ host }) => host.raft.leadsWithCommit)?.host.raft.membership;
  const isBlocked = membership?.learners.some((id) => lost.has(id)) === true;
  return isBlocked ? replicas.filter(({ broker }) => membership.voters.includes(broker)) : replicas;
}

/**
 * Returns the reason why the cluster metadata shows a Raft group's replica assignment as incomplete. Returns
 * undefined if the assignment is complete or a lost disk blocks it.
 */
export function assignmentFailure(
  group: number,
  state: ClusterState,
  lost: ReadonlySet<BrokerId>,
): string | undefined {
  const { replicas = [], target = [], membership } = state.assignment(asRaftGroupId(group)) ?? {};
  const concerned = [...replicas, ...target, ...(membership?.voters ?? state.clusterMembership.voters)];
  if (concerned.some((id) => lost.has(id)) || isSettled(state, asRaftGroupId(group))) return undefined;
  const assignmentJson = JSON.stringify(state.assignment(asRaftGroupId(group)) ?? state.clusterMembership);
  return `L2: the replica assignment of group ${String(group)} is incomplete: ${assignmentJson}`;
}

/**
 * Returns a message if a Raft group is not led by its preferred leader (L8). Returns undefined if it is, or if the
 * preferred leader is not running or not active.
 */
export function preferredLeaderFailure(
  group: number,
  replicas: readonly ReplicaView[],
  state: ClusterState,
): string | undefined {
  const leader = replicas.find(({ host }) => host.raft.leadsWithCommit);
  if (leader === undefined) return undefined;
  const preferred = preferredLeader(state, asRaftGroupId(group), leader.host.raft.voters);
  if (preferred === undefined || preferred === leader.broker) return undefined;
  const runs = replicas.some(({ broker }) => broker === preferred);
  if (!runs || state.brokers.get(preferred)?.status !== 'ACTIVE') return undefined;
  return `L8: group ${String(group)} is led by ${leader.broker} instead of its preferred leader ${preferred}`;
}

/** Returns a message if a broker still counts replication data as in flight (I16, B36). */
export function inFlightFailure(broker: Broker, peers: readonly BrokerId[]): string | undefined {
  const held = peers.filter((peer) => broker.replication.inFlightBytes(peer) !== 0);
  const { usedBytes } = broker.memory.budgets.replication;
  if (held.length === 0 && usedBytes === 0) return undefined;
  const each = held.map((peer) => `${String(broker.replication.inFlightBytes(peer))} to ${peer}`);
  return `I16: ${broker.id} has not released its replication window: ${String(usedBytes)} bytes in the memory pool, in flight: ${each.join(', ')}`;
}

/**
 * Checks that converged replicas have identical entries after their snapshots (L2). Entries are read from the
 * stored log and not from the Raft core's memory.
 */
export function checkEqual(group: number, replicas: readonly ReplicaView[]): void {
  const [first, ...others] = replicas;
  if (first === undefined) return;
  const from = Math.max(...replicas.map(({ host }) => host.log.firstIndex));
  const expected = entriesOf(first).filter(({ index }) => index >= from);
  for (const other of others) {
    const found = entriesOf(other).filter(({ index }) => index >= from);
    const at = expected.findIndex((entry, i) => !isEqual(entry, found[i]));
    const facts = { group, a: first.broker, b: other.broker, at, lengths: [expected.length, found.length] };
    assertInvariant(
      at === -1 && found.length === expected.length,
      'L2',
      'replicas must have identical entries',
      facts,
    );
  }
}

export function entriesOf({ host: { log } }: ReplicaView): Entry[] {
  const entries: Entry[] = [];
  for (let next = log.firstIndex; next <= log.lastIndex; next = asLogIndex(log.firstIndex + entries.length)) {
    entries.push(...log.entries(next, asLogIndex(log.lastIndex + 1), READ_BYTES));
  }
  return entries;
}

function isEqual(a: Entry, b: Entry | undefined): boolean {
  if (b === undefined || a.index !== b.index || a.term !== b.term || a.kind !== b.kind) return false;
  return a.payload.length === b.payload.length && a.payload.every((byte, i) => byte === b.payload[i]);
}
