/** Interprets the exit of a broker process that `bellwether up` started. */

import { BellwetherError, isReason } from '../../errors/bellwether-error.js';

export interface BrokerEnd {
  /** The signal or exit code, such as "SIGKILL" or "exit code 1". */
  readonly how: string;
  /** The broker's last error message, without the "bellwether: " prefix. Undefined if it printed none. */
  readonly said: string | undefined;
}

/**
 * Matches the errors with which peers reject a broker that is not a cluster member. See `Peers` and
 * `registerBroker`. Peers of release 0.2.0 and earlier use the wording "is not one of the peers".
 */
const NO_MEMBER =
  /was removed from the cluster|is not a known peer|is not one of the peers|is not in the cluster/;

/** Matches the message of a broker that was removed from the cluster while serving, which is a normal exit. */
const REMOVED = /^broker \S+ was removed from the cluster; /;

/** Returns whether the broker exited because it is not, or is no longer, a cluster member. */
export function saysNoMember({ said = '' }: BrokerEnd): boolean {
  return REMOVED.test(said) || (said.startsWith('CLUSTER_MISMATCH: ') && NO_MEMBER.test(said));
}

/**
 * Returns the exit message for a broker that was removed from the cluster, or undefined if `error` has another
 * cause.
 */
export function removedText(error: unknown): string | undefined {
  if (!(error instanceof BellwetherError) || error.metadata['refusal'] !== 'REMOVED') return undefined;
  return error.message.replace(/^a majority of peers rejected broker \S+: /, '');
}

/** Returns the error for a broker that failed to start, using the reason and message that the broker printed. */
export function startFailed(id: string, { said, how }: BrokerEnd): BellwetherError {
  const [, reason = '', text = `the process exited (${how})`] = /^([A-Z_]+): (.*)$/.exec(said ?? '') ?? [];
  return new BellwetherError(isReason(reason) ? reason : 'INTERNAL', `broker ${id} did not start: ${text}`);
}
