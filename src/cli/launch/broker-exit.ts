/** Determines why a broker process exited. Used for the brokers that `bellwether up` starts. */

import { BellwetherError, isReason } from '../../errors/bellwether-error.js';

export interface BrokerExit {
  /** The signal or exit code, such as "SIGKILL" or "exit code 1". */
  readonly status: string;
  /**
   * The broker's last error message, without the "bellwether: " prefix. Undefined if the broker printed no error.
   */
  readonly errorMessage: string | undefined;
}

/**
 * Matches the errors that peers return to a broker that is not a cluster member. See `Peers` and `registerBroker`.
 * Peers that run version 0.2.0 or earlier use the wording "is not one of the peers".
 */
const NOT_A_MEMBER =
  /was removed from the cluster|is not a known peer|is not one of the peers|is not in the cluster/;

/** Matches the exit message of a running broker that was removed from the cluster. Such an exit is not an error. */
const REMOVED = /^broker \S+ was removed from the cluster; /;

/** Returns whether the broker exited because it is not, or is no longer, a cluster member. */
export function exitedAsNonMember({ errorMessage = '' }: BrokerExit): boolean {
  return (
    REMOVED.test(errorMessage) ||
    (errorMessage.startsWith('CLUSTER_MISMATCH: ') && NOT_A_MEMBER.test(errorMessage))
  );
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
export function startFailed(id: string, { errorMessage, status }: BrokerExit): BellwetherError {
  const [, reason = '', text = `the process exited (${status})`] =
    /^([A-Z_]+): (.*)$/.exec(errorMessage ?? '') ?? [];
  return new BellwetherError(isReason(reason) ? reason : 'INTERNAL', `broker ${id} did not start: ${text}`);
}
