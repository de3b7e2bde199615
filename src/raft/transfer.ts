/**
 * Leadership transfer (Ongaro's thesis, section 3.10). A transfer has two phases:
 * 1. The target catches up while the leader still accepts writes.
 * 2. The leader blocks writes for at most `maxBlockMs`, and sends TimeoutNow when the target has the whole log.
 *
 * If either phase times out, the leader aborts the transfer and unblocks writes (B22, B23).
 */

import { type RaftState, type Transfer, votersOf } from './state.js';
import type { TransferCause } from './messages.js';
import type { BrokerId, Term } from './types.js';

/** Reason for rejecting a leadership transfer. */
export type TransferRejection = 'notLeader' | 'alreadyTransferring' | 'targetNotEligible';

export type TransferResult =
  | { readonly ok: true }
  | { readonly ok: false; readonly reason: TransferRejection };

/** Starts a leadership transfer. If `target` is undefined, chooses the best live follower. */
export function startTransfer(
  state: RaftState,
  nowMs: number,
  target: BrokerId | undefined,
  maxBlockMs: number,
  cause: TransferCause,
): TransferResult {
  const { leadership } = state;
  if (leadership === undefined) return { ok: false, reason: 'notLeader' };
  if (leadership.transfer !== undefined) return { ok: false, reason: 'alreadyTransferring' };
  const chosen = target ?? bestFollower(state, nowMs);
  if (chosen === undefined || !isEligibleTarget(state, chosen)) {
    return { ok: false, reason: 'targetNotEligible' };
  }
  leadership.transfer = {
    target: chosen,
    catchUpIndex: state.log.lastIndex,
    maxBlockMs,
    cause,
    deadlineMs: nowMs + state.config.tuning.transferCatchUpMs,
    blocked: false,
    blockedSinceMs: Infinity,
    timeoutNowSent: false,
  };
  advanceTransfer(state, nowMs);
  return { ok: true };
}

/** Advances the transfer to its next phase if the target has caught up. */
export function advanceTransfer(state: RaftState, nowMs: number): void {
  const { leadership } = state;
  const transfer = leadership?.transfer;
  const progress = transfer === undefined ? undefined : leadership?.progress.get(transfer.target);
  if (transfer === undefined || progress === undefined) return;
  if (!transfer.blocked && progress.match >= transfer.catchUpIndex) {
    transfer.blocked = true;
    transfer.blockedSinceMs = nowMs;
    transfer.deadlineMs = nowMs + transfer.maxBlockMs;
  }
  if (transfer.blocked && !transfer.timeoutNowSent && progress.match === state.log.lastIndex) {
    sendTimeoutNow(state, nowMs, transfer);
  }
}

/** Aborts the transfer if its current phase has timed out or the target is no longer eligible. */
export function expireTransfer(state: RaftState, nowMs: number): void {
  const { leadership } = state;
  const transfer = leadership?.transfer;
  if (leadership === undefined || transfer === undefined) return;
  if (transfer.deadlineMs <= nowMs || !isEligibleTarget(state, transfer.target))
    leadership.transfer = undefined;
}

/**
 * Aborts the leadership transfer immediately because the target rejected TimeoutNow in `term`.
 *
 * @param isLeaving Whether the target's broker is shutting down. If so, the target is excluded from later
 * transfers.
 */
export function transferRejected(state: RaftState, target: BrokerId, term: Term, isLeaving: boolean): void {
  const { leadership } = state;
  if (leadership === undefined || state.term !== term) return;
  if (isLeaving) leadership.leaving.add(target);
  if (leadership.transfer?.target === target) leadership.transfer = undefined;
}

/**
 * Returns whether a broker can be the target of a leadership transfer. The target must be a live voter other than
 * this replica, and must not be shutting down.
 */
function isEligibleTarget(state: RaftState, id: BrokerId): boolean {
  if (id === state.config.id || state.leadership?.leaving.has(id) === true) return false;
  return votersOf(state).includes(id) && state.alive.has(id);
}

function sendTimeoutNow(state: RaftState, nowMs: number, transfer: Transfer): void {
  transfer.timeoutNowSent = true;
  state.messages.push({
    kind: 'timeoutNow',
    from: state.config.id,
    to: transfer.target,
    term: state.term,
    cause: transfer.cause,
    blockedMs: Math.max(0, nowMs - transfer.blockedSinceMs),
  });
}

/**
 * Returns the best live follower for a leadership transfer. Followers are compared by these criteria, in order:
 * 1. The follower has all committed entries.
 * 2. The follower was not recently deposed.
 * 3. The follower has the highest match index.
 * 4. The follower comes first in the preference order.
 */
export function bestFollower(state: RaftState, nowMs: number): BrokerId | undefined {
  const { deposed, log, leadership } = state;
  let best: { readonly id: BrokerId; readonly score: readonly number[] } | undefined;
  for (const id of votersOf(state)) {
    const match = leadership?.progress.get(id)?.match;
    if (match === undefined || !isEligibleTarget(state, id)) continue;
    const cooling = deposed?.id === id && deposed.untilMs > nowMs;
    const score = [match >= log.commitIndex ? 1 : 0, cooling ? 0 : 1, match];
    if (best === undefined || isHigher(score, best.score)) best = { id, score };
  }
  return best?.id;
}

function isHigher(a: readonly number[], b: readonly number[]): boolean {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at !== -1 && (a[at] ?? 0) > (b[at] ?? 0);
}
