/**
 * Handles changes in the state of links to other brokers. Failure detection runs outside Raft. All Raft groups
 * share one failure detector per pair of brokers.
 */

import { lostPeer, startInitialTerm } from './election.js';
import { watchQuorum } from './leader.js';
import { type RaftState, scheduleFirstCampaign, watchLeader } from './state.js';
import { expireTransfer } from './transfer.js';
import type { BrokerId } from './types.js';

/** Starts the replica. `alive` lists the peers whose links are up. */
export function startReplica(state: RaftState, nowMs: number, alive: Iterable<BrokerId>): void {
  for (const peer of alive) state.alive.add(peer);
  state.alive.delete(state.config.id);
  join(state, nowMs);
}

function join(state: RaftState, nowMs: number): void {
  if (!startInitialTerm(state, nowMs)) scheduleFirstCampaign(state, nowMs);
}

/** Handles a link coming up. Messages sent to the peer earlier may have been lost. */
export function linkUp(state: RaftState, nowMs: number, peer: BrokerId): void {
  if (peer === state.config.id) return;
  state.alive.add(peer);
  state.leadership?.progress.get(peer)?.toProbe();
  watchQuorum(state, nowMs);
  if (state.leader === peer) watchLeader(state, nowMs, peer);
  const idle = state.role === 'follower' && state.leader === undefined;
  if (idle && state.electionDeadlineMs === Infinity) join(state, nowMs);
}

/**
 * Handles a reconnect of a link that was never reported down. The peer may have restarted or removed this replica.
 * If the peer is the leader, this replica expects a message from the leader within `unconfirmedLeaderMs`.
 */
export function linkReconnected(state: RaftState, nowMs: number, peer: BrokerId): void {
  linkUp(state, nowMs, peer);
  state.leadership?.leaving.delete(peer);
  if (state.role !== 'follower' || state.leader !== peer) return;
  state.electionDeadlineMs = nowMs + state.config.tuning.unconfirmedLeaderMs;
}

/** Handles a link going down. The failure detector suspects that the peer has crashed or is unreachable. */
export function linkDown(state: RaftState, nowMs: number, peer: BrokerId): void {
  state.alive.delete(peer);
  state.leadership?.leaving.delete(peer);
  state.leadership?.progress.get(peer)?.toProbe();
  watchQuorum(state, nowMs);
  expireTransfer(state, nowMs);
  lostPeer(state, nowMs, peer);
}
