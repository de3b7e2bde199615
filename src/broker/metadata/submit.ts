/** Submits cluster commands to the controller, which may be this broker or a peer. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import { type ClusterCommand, type CommandResult, encodeCommand } from '../../cluster/commands.js';
import { type BrokerId, ENTRY_KIND, type LogIndex } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import {
  checkResult,
  CLUSTER_GROUP,
  type ClusterHost,
  type EncodedCommand,
  requiresPropagation,
} from './cluster-host.js';
import type { LeaderTable } from '../base/leader-table.js';
import { LIMITS } from '../base/limits.js';
import type { PeerTransport, SubmitResult } from '../base/peer-port.js';

/** The subset of `Broker` that is needed to submit commands. */
export interface Submitter {
  readonly id: BrokerId;
  readonly clock: Clock;
  readonly cluster: ClusterHost;
  readonly table: LeaderTable;
  readonly transport: PeerTransport;
  notControllerError(): BellwetherError;
}

/**
 * Submits a command to the controller and waits until this broker has applied the committed command. Attempts that
 * fail with outcome NOT_APPLIED are retried until the timeout.
 *
 * @throws BellwetherError NO_LEADER if there is no controller, COMMIT_TIMEOUT on timeout, or the state machine's
 * error if it rejects the command.
 */
export async function submitCommand(
  broker: Submitter,
  command: ClusterCommand,
  timeoutMs: number,
): Promise<void> {
  const { clock, cluster } = broker;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const { index } = await appendCommand(broker, command, timeoutMs);
  if (await cluster.applied(index, deadlineMs - clock.monotonicMs())) return;
  throw new BellwetherError(
    'COMMIT_TIMEOUT',
    `timed out waiting for broker ${broker.id} to apply the metadata change`,
  );
}

/** A committed command that the metadata state machine has accepted. */
export interface AcceptedCommand {
  readonly index: LogIndex;
  readonly result: CommandResult & { readonly ok: true };
}

/**
 * Submits a command and waits until the controller has committed and successfully applied the command. Attempts
 * that fail with outcome NOT_APPLIED are retried until the timeout.
 *
 * @throws BellwetherError the same errors as `submitCommand`.
 */
export async function appendCommand(
  broker: Submitter,
  command: ClusterCommand,
  timeoutMs: number,
): Promise<AcceptedCommand> {
  const { clock } = broker;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const payload = encodeCommand(command);
  for (;;) {
    const leftMs = deadlineMs - clock.monotonicMs();
    if (leftMs <= 0) throw broker.notControllerError();
    const leader = await broker.table.waitFor(CLUSTER_GROUP, leftMs, () => true);
    if (leader === undefined) throw broker.notControllerError();
    try {
      const { index, result } = await submitTo(
        broker,
        leader.leader,
        { payload, requiresPropagation: requiresPropagation(command) },
        deadlineMs - clock.monotonicMs(),
      );
      return { index, result: checkResult(result) };
    } catch (error) {
      if (!(error instanceof BellwetherError) || !error.retryable) throw error;
      await new Promise<void>((resolve) => {
        clock.schedule(Math.min(LIMITS.registerRetryMs, deadlineMs - clock.monotonicMs()), resolve);
      });
    }
  }
}

function submitTo(
  broker: Submitter,
  leader: string,
  command: EncodedCommand,
  timeoutMs: number,
): Promise<SubmitResult> {
  const { cluster, transport } = broker;
  if (leader !== broker.id) {
    const { payload } = command;
    const request = { group: CLUSTER_GROUP, kind: ENTRY_KIND.CLUSTER_COMMAND, payload };
    return transport.submit(leader, request, timeoutMs);
  }
  return cluster.append(command, timeoutMs, () => broker.notControllerError());
}
