/** Types and helpers shared by the simulated group members of both membership protocols. */

import { BellwetherError } from '../../src/errors/bellwether-error.js';
import type { BrokerId } from '../../src/raft/types.js';
import type { GroupGenerations } from '../checkers/group-generations.js';
import type { GroupOffsets } from '../checkers/group-offsets.js';
import type { GroupOwners } from '../checkers/group-owners.js';
import type { ClientPort, Serve } from '../client-port.js';
import type { Random } from '../runtime/random.js';

const CALL_TIMEOUT_MS = 1_000;

/** A member's partitions in one generation. */
export interface MemberAssignment {
  readonly generation: number;
  readonly partitions: readonly number[];
}

/** Outcome of an offset commit. An `unsure` commit may be applied at any time or never. */
export type CommitOutcome = 'stored' | 'refused' | 'unsure';

/** One member process, which joins and rejoins a consumer group until it leaves or crashes. */
export interface GroupMember {
  /** Joins the group and resolves with the assignment, or with undefined if the join failed and can be retried. */
  join(): Promise<MemberAssignment | undefined>;
  /** Keeps the membership alive. Resolves with false if the member has to rejoin. */
  heartbeat(): Promise<boolean>;
  commit(assignment: MemberAssignment, partition: number, offset: number): Promise<CommitOutcome>;
  leave(): Promise<void>;
  /** Simulates a crash, in which the member sends no leave request. */
  die(): void;
}

/** Checkers shared by all consumer groups in a run. */
export interface GroupChecks {
  readonly generations: GroupGenerations;
  readonly owners: GroupOwners;
  readonly offsets: GroupOffsets;
}

/** Configuration and dependencies of a member. */
export interface MemberContext {
  readonly group: string;
  /** Group instance ID. Set only for a static member. */
  readonly instanceId?: string | undefined;
  readonly port: ClientPort;
  readonly random: Random;
  readonly brokers: readonly BrokerId[];
  readonly checks: GroupChecks;
}

/** Sends a request to a broker. Resolves with undefined if the request fails. */
export async function tryCall<T>(
  { port }: MemberContext,
  to: BrokerId,
  serve: Serve<T>,
): Promise<T | undefined> {
  try {
    return await port.call(to, CALL_TIMEOUT_MS, serve);
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
    return undefined;
  }
}

/** Looks up the group coordinator through a random broker. */
export function coordinatorOf(context: MemberContext): Promise<BrokerId | undefined> {
  const { group, random, brokers } = context;
  return tryCall(context, random.pick(brokers), (service, caller, options) =>
    service.findCoordinator(caller, { group }, options),
  );
}

/** Returns the commit outcome that an error implies. */
export function outcomeOf(error: unknown): CommitOutcome {
  if (!(error instanceof BellwetherError)) throw error;
  return error.outcome === 'NOT_APPLIED' ? 'refused' : 'unsure';
}
