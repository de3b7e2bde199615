/** State that the checkers track between events for one replica in one broker process. */

import type { RaftGroup } from '../../src/broker/multiraft/raft-group.js';
import type { Role } from '../../src/raft/state.js';
import { asLogIndex, type BrokerId, type RaftGroupId } from '../../src/raft/types.js';

export interface LoggedMembership {
  readonly index: number;
  readonly voters: readonly BrokerId[];
  readonly term: number;
}

export interface ReplicaView {
  readonly broker: BrokerId;
  readonly life: number;
  readonly group: RaftGroupId;
  readonly host: RaftGroup;
  /** Whether the topic is compacted, in which case the log cleaner may have removed records from entries. */
  readonly isCompacted: boolean;
  /** Returns another broker's incarnation according to this broker's metadata, or '' if it is not registered. */
  readonly registered: (broker: BrokerId) => string;
  /** Last log index that a snapshot has replaced. */
  base: number;
  /** Term of each entry, by log index. The value is 0 at index 0 and for entries known only through a snapshot. */
  readonly terms: number[];
  /** Membership entries read from the log so far, in log order. */
  readonly memberships: LoggedMembership[];
  /** Last log index reflected in the state machine. A snapshot's state can be ahead of the snapshot's index. */
  effect: number;
  term: number;
  role: Role;
  commit: number;
  applied: number;
  durable: number;
  /** Last log index that was compared with the Raft group's committed log. */
  compared: number;
  /** Last log index whose entry was read. The Raft core receives entries before they are readable from the log. */
  read: number;
}

/** Changes to a replica during one event. */
export interface ReplicaChange {
  readonly view: ReplicaView;
  /** State before the event. `view` holds the current state. */
  readonly before: {
    readonly term: number;
    readonly role: Role;
    readonly commit: number;
    readonly last: number;
  };
  /** First log index that was appended or overwritten, or the last index + 1 if there is none. */
  readonly newFrom: number;
  /** Whether a snapshot replaced the entire log. */
  readonly restored: boolean;
}

export function newView(
  broker: BrokerId,
  life: number,
  host: RaftGroup,
  isCompacted: boolean,
  registered: ReplicaView['registered'],
): ReplicaView {
  return {
    broker,
    life,
    group: host.id,
    host,
    isCompacted,
    registered,
    base: 0,
    terms: [0],
    memberships: [],
    effect: 0,
    term: 0,
    role: 'follower',
    commit: 0,
    applied: 0,
    durable: 0,
    compared: 0,
    read: 0,
  };
}

/** Updates the view from the replica and returns the changes, or undefined if no checked state has changed. */
export function refresh(view: ReplicaView): ReplicaChange | undefined {
  const { host, terms } = view;
  const { raft } = host;
  const last = raft.lastIndex;
  const base = raft.snapshot?.index ?? 0;
  const sameLog = base === view.base && terms.length === last + 1 && terms[last] === raft.termAt(last);
  const { term, role, commitIndex: commit, durableIndex: durable } = raft;
  const applied = host.appliedIndex;
  if (
    sameLog &&
    term === view.term &&
    role === view.role &&
    commit === view.commit &&
    durable === view.durable &&
    applied === view.applied &&
    (view.read === last || host.log.lastIndex === view.read)
  ) {
    return undefined;
  }
  const before = { term: view.term, role: view.role, commit: view.commit, last: terms.length - 1 };
  const restored = base > view.base && terms[base] !== raft.snapshot?.term;
  const newFrom = sameLog ? last + 1 : copyTerms(view, base, restored);
  Object.assign(view, { term, role, commit, durable, applied });
  return { view, before, newFrom, restored };
}

/**
 * Copies the changed entry terms into the view and returns the first changed index. Because of the log matching
 * property, only the tail of the log needs to be compared.
 */
function copyTerms(view: ReplicaView, base: number, restored: boolean): number {
  const { terms } = view;
  const { raft } = view.host;
  const last = raft.lastIndex;
  view.base = base;
  if (restored) {
    // Keep the terms of entries that this replica had committed. The terms of the snapshot's other entries are
    // unknown.
    terms.length = Math.min(terms.length, view.commit + 1);
    while (terms.length < base) terms.push(0);
    terms[base] = raft.termAt(asLogIndex(base)) ?? 0;
    view.read = base;
    view.memberships.length = 0;
  }
  let equal = Math.min(terms.length - 1, last);
  while (equal > base && terms[equal] !== raft.termAt(asLogIndex(equal))) equal -= 1;
  terms.length = equal + 1;
  for (let index = equal + 1; index <= last; index++) terms.push(raft.termAt(asLogIndex(index)) ?? 0);
  view.read = Math.max(base, Math.min(view.read, equal));
  while ((view.memberships.at(-1)?.index ?? 0) > equal) view.memberships.pop();
  return restored ? base : equal + 1;
}
