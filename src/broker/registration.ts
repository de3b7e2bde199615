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
 * Time that a registering broker waits for a controller announcement before it sends its registration directly to
 * its peers.
 */
const CONTROLLER_WAIT_MS = 1_000;

/**
 * Registers the broker. Resolves with true when the metadata contains its current addresses and incarnation, or
 * with false if the broker stops or fails first.
 *
 * A matching registration in the locally stored metadata is enough to start serving, even without a quorum. That
 * metadata may be stale, so the broker also registers with the controller on every start. A broker whose disk was
 * declared lost while it was down then either rejoins or exits.
 */
export async function register(broker: Broker): Promise<boolean> {
  const registered = registerWithController(broker);
  void registered.then(
    () => maintainRegistration(broker),
    () => undefined,
  );
  // Wait for the first ready loop pass, which applies the committed metadata that is stored on disk.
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

/** Returns whether the broker is registered with its current incarnation but with a different address or rack. */
function hasStaleRegistration({ id, options, peerAddress, cluster }: Broker): boolean {
  const { incarnation, address, rack } = options;
  const known = cluster.state.brokers.get(id);
  if (known?.incarnation !== incarnation) return false;
  return known.address !== address || known.peerAddress !== peerAddress || known.rack !== rack;
}

/**
 * Registers the broker again whenever its registration becomes invalid while it is running.
 *
 * A running broker's disk can be declared lost, for example during a network partition or by a delayed command. All
 * Raft groups then remove the broker without notifying it, because a removed member receives no more messages. The
 * broker detects this when a controller is announced but does not replicate to it.
 *
 * The broker also registers again if a peer's delayed registration on its behalf has overwritten its own.
 */
async function maintainRegistration(broker: Broker): Promise<void> {
  let wasWrong = false;
  const moved = new MovedPeers(broker);
  while (broker.isServing) {
    await pause(broker, LIMITS.rejoinRetryMs);
    // Require two consecutive failed checks. The condition also holds briefly between a new controller's
    // announcement and its first append.
    const isWrong = isExcludedFromMetadataGroup(broker) || hasStaleRegistration(broker);
    if (isWrong && wasWrong) {
      broker.log(
        'the controller is not replicating to this broker or has an outdated address for it; registering again',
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
 * Registers with the controller, retrying for as long as the broker runs. Fails the broker if it is registered with
 * a different incarnation, because a wiped disk must not vote in place of the old one (KIP-853).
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
      // Status REPLACING means that this disk was declared lost. The broker may rejoin after all Raft groups have
      // removed it.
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

/** Logs the peers that are unreachable. Called on each registration attempt, which happens every few seconds. */
function logUnreachablePeers(broker: Broker): void {
  const missing = broker.peers.ids.filter((peer) => !broker.isAlive(peer));
  if (missing.length > 0) broker.log(`waiting for ${missing.join(', ')}`, {}, 'info');
}

/**
 * Sends the registration directly to peers when the controller is unknown. A controller that runs the first release
 * connects only to a broker's registered address, but it accepts this command and can then connect to the new
 * address.
 *
 * Peers that have already acknowledged a heartbeat are skipped, because sending to them could displace another
 * process that has taken over this broker's ID.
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
