/** Leader resignation: a leader steps down voluntarily, without having seen a higher term. */

import { becomeFollower, type RaftState } from './state.js';
import type { ResignationCause } from './types.js';

/** Stops leading or campaigning. If the replica was the leader, records the cause of the resignation. */
export function resign(state: RaftState, nowMs: number, cause: ResignationCause): void {
  if (state.leadership !== undefined) state.resignation = { term: state.term, cause, atMs: nowMs };
  becomeFollower(state, nowMs, state.term, undefined);
}
