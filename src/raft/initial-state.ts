/** Builds the initial Raft state of a replica. */

import type { RaftConfig } from './config.js';
import type { RaftLog } from './log.js';
import type { RaftState } from './state.js';
import { asLogIndex, asTerm, type BrokerId, type Term } from './types.js';

interface Vote {
  readonly term: Term;
  readonly votedFor: BrokerId | undefined;
}

/** Returns the starting state of a new or recovered replica. */
export function initialState(config: RaftConfig, log: RaftLog, hardState: Vote): RaftState {
  const { initialLeader } = config;
  const isFirstTerm = hardState.term === 0;
  const { term, votedFor } =
    isFirstTerm && initialLeader !== undefined ? { term: asTerm(1), votedFor: initialLeader } : hardState;
  return {
    config,
    log,
    role: 'follower',
    term,
    votedFor,
    isFirstTerm,
    leader: undefined,
    endedTerm: asTerm(0),
    leaderCommitSeen: asLogIndex(0),
    alive: new Set(),
    electionDeadlineMs: Infinity,
    awaited: undefined,
    failedCampaigns: 0,
    campaign: undefined,
    leadership: undefined,
    resignation: undefined,
    incomingSnapshot: undefined,
    deposed: undefined,
    hardStateDirty: false,
    commitWritten: log.commitIndex,
    membershipSequence: 0,
    writeSequence: 0,
    persistedSequence: 0,
    messages: [],
    messagesAfterPersist: [],
    readSequence: 0,
    confirmedReads: [],
    rejectedReads: [],
  };
}
