/** Registers this broker in the cluster metadata and keeps its registration up to date. */

import type { Broker } from './broker.js';
import { encodeCommand, type RegisterBroker } from '../cluster/commands.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { ENTRY_KIND } from '../raft/types.js';
import { checkResult, CLUSTER_GROUP } from './metadata/cluster-host.js';
import { LIMITS } from './base/limits.js';
import { MovedPeers } from './moved-peers.js';
import { asInternalError } from './base/errors.js';
import { submitCommand } from './metadata/submit.js';

/**
 * Maximum time to wait for the controller to be announced during registration. After this timeout, the broker sends
 * its registration directly to its peers.
 */
const CONTROLLER_WAIT_MS = 1_000;

/**
 * Registers the broker. Resolves with true when the cluster metadata contains the broker's current addresses and
 * incarnation. Resolves with false if the broker stops or fails first.
 *
 * If the local metadata already contains a matching registration, the broker can start serving without a quorum.
 * The local metadata may be stale, so the broker also registers with the controller on every start. If the broker's
 * disk was declared lost during the downtime, the broker then either rejoins or exits.
 */
export async function register(broker: Broker): Promise<boolean> {
  const registered = registerWithController(broker);
  void registered.then(
    () => maintainRegistration(broker),
    () => undefined,
  );
  // Wait for the first ready loop pass. That pass applies the committed metadata from disk.
  await new Promise<void>((resolve) => {
    broker.clock.defer(resolve);
  });
  if (!isRegistered(broker)) return registered;
  registered.catch((error: unknown) => {
    broker.fail(asInternalError(error));
  });
  return true;
}

function isRegistered(broker: Broker): boolean {
  const { id, options, cluster } = broker;
  const isKnown = cluster.state.brokers.get(id)?.incarnation === options.incarnation;
  return cluster.state.clusterId !== '' && isKnown && !hasStaleRegistration(broker);
}

/** Returns whether the broker's registration has the current incarnation but an outdated address or rack. */
function hasStaleRegistration({ id, options, peerAddress, cluster }: Broker): boolean {
  const { incarnation, address, rack } = options;
  const known = cluster.state.brokers.get(id);
  if (known?.incarnation !== incarnation) return false;
  return known.address !== address || known.peerAddress !== peerAddress || known.rack !== rack;
}

/**
 * Registers the running broker again whenever its registration becomes invalid.
 *
 * A running broker's disk can be declared lost, for example during a network partition or by a delayed command. All
 * Raft groups then remove the broker. The broker is not notified, because a removed member receives no more
 * messages. The broker detects the removal when a known controller does not replicate the metadata log to it.
 *
 * A peer may also register on this broker's behalf. If that command is delayed and overwrites a newer registration,
 * the broker registers again.
 */
async function maintainRegistration(broker: Broker): Promise<void> {
  let wasWrong = false;
  const moved = new MovedPeers(broker);
  while (broker.isServing) {
    await pause(broker, LIMITS.rejoinRetryMs);
    // Require two consecutive failed checks. A single check can fail briefly between a new controller's
    // announcement and its first AppendEntries message.
    const isWrong = isExcludedFromMetadataGroup(broker) || hasStaleRegistration(broker);
    if (isWrong && wasWrong) {
      broker.log(
        "registering with the controller again: either this broker is not receiving metadata updates, or the broker's registered address is outdated",
        {},
        'warn',
      );
      await registerWithController(broker).catch((error: unknown) => {
        broker.fail(asInternalError(error));
      });
    }
    wasWrong = isWrong;
    await moved.check();
  }
}

function isExcludedFromMetadataGroup({ id, table, cluster }: Broker): boolean {
  const controller = table.leaderOf(CLUSTER_GROUP);
  return controller !== undefined && controller.leader !== id && cluster.group.raft.leader === undefined;
}

function pause({ clock }: Broker, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.schedule(ms, resolve);
  });
}

/**
 * Registers with the controller, and retries until the broker stops. A registration with a different incarnation is
 * a fatal error, because a broker with a wiped disk must not vote under its old identity (KIP-853).
 */
async function registerWithController(broker: Broker): Promise<boolean> {
  const { id, options, peerAddress } = broker;
  const { incarnation, address, rack } = options;
  const command: RegisterBroker = { kind: 'registerBroker', id, incarnation, address, peerAddress, rack };
  while (broker.isServing) {
    let retryMs: number = LIMITS.registerRetryMs;
    try {
      const controller = await broker.table.waitFor(CLUSTER_GROUP, CONTROLLER_WAIT_MS, () => true);
      if (controller === undefined) {
        logUnreachablePeers(broker);
        await registerViaPeers(broker, command);
      }
      await submitCommand(broker, command, LIMITS.defaultTimeoutMs);
      broker.metadataBarrier.registrationApplied();
      broker.readiness.update();
      // Status REPLACING means that this broker's disk was declared lost. The broker may rejoin after it has been
      // removed from all Raft groups.
      if (broker.cluster.state.brokers.get(id)?.status !== 'REPLACING') return true;
      retryMs = LIMITS.rejoinRetryMs;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      if (error.reason === 'CLUSTER_MISMATCH') {
        broker.fail(error);
        return false;
      }
      broker.log('failed to register with the controller; retrying', {
        reason: error.reason,
        error: error.message,
      });
    }
    await pause(broker, retryMs);
  }
  return false;
}

/** Logs the unreachable peers. Called on each registration attempt, so the message repeats every few seconds. */
function logUnreachablePeers(broker: Broker): void {
  const missing = broker.peers.ids.filter((peer) => !broker.isAlive(peer));
  if (missing.length > 0) broker.log(`waiting for ${missing.join(', ')}`, {}, 'info');
}

/**
 * Sends the registration directly to peers when the controller is unknown. A controller on the first release
 * connects only to registered addresses, so it cannot reach a broker whose address has changed. That controller
 * still accepts this command, and then connects to the new address.
 *
 * Skips peers that have already acknowledged a heartbeat. Another process may have taken over this broker's ID, and
 * registering through those peers could overwrite that process's registration.
 */
async function registerViaPeers(broker: Broker, command: RegisterBroker): Promise<void> {
  const { peers, liveness, transport } = broker;
  const payload = encodeCommand(command);
  const request = { group: CLUSTER_GROUP, kind: ENTRY_KIND.CLUSTER_COMMAND, payload };
  const asked = peers.ids
    .filter((peer) => liveness.lastConfirmedMs(peer) === undefined)
    .map((peer) => transport.submit(peer, request, CONTROLLER_WAIT_MS));
  // Ignore errors, which are expected from every peer that is not the controller.
  const response = await Promise.any(asked).catch(() => undefined);
  if (response !== undefined) checkResult(response.result);
}
