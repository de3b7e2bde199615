/** Enters this broker in the cluster metadata, and keeps what that says of it true. */

import type { Broker } from './broker.js';
import { encodeCommand, type RegisterBroker } from '../cluster/commands.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { ENTRY_KIND } from '../raft/types.js';
import { checkResult, CLUSTER_GROUP } from './metadata/cluster-host.js';
import { LIMITS } from './base/limits.js';
import { MovedPeers } from './moved-peers.js';
import { asDefect } from './base/errors.js';
import { submitCommand } from './metadata/submit.js';

/** How long a broker that registers waits to hear of a controller before it asks its peers, who may not hear it. */
const CONTROLLER_WAIT_MS = 1_000;

/**
 * Resolves with true once the broker stands in the metadata with its present address and disk, with
 * false when it was stopped or has failed before.
 *
 * What the own disk knows of the metadata is enough to serve, also without a quorum. It may be out of date:
 * the controller is told at each start, so that a broker whose disk was declared lost while it was down
 * finds out, and joins again or ends.
 */
export async function register(broker: Broker): Promise<boolean> {
  const entered = enter(broker);
  void entered.then(
    () => stayEntered(broker),
    () => undefined,
  );
  // What the disk knows to be committed is applied in the first pass.
  await new Promise<void>((resolve) => {
    broker.clock.defer(resolve);
  });
  if (!standsInMetadata(broker)) return entered;
  entered.catch((error: unknown) => {
    broker.fail(asDefect(error));
  });
  return true;
}

function standsInMetadata(broker: Broker): boolean {
  const { id, options, cluster } = broker;
  const isKnown = cluster.state.brokers.get(id)?.incarnation === options.incarnation;
  return cluster.state.clusterId !== '' && isKnown && !isMisplaced(broker);
}

/** The metadata has this broker with its disk, but elsewhere. */
function isMisplaced({ id, options, peerAddress, cluster }: Broker): boolean {
  const { incarnation, address, rack } = options;
  const known = cluster.state.brokers.get(id);
  if (known?.incarnation !== incarnation) return false;
  return known.address !== address || known.peerAddress !== peerAddress || known.rack !== rack;
}

/**
 * A disk may be declared lost while its broker runs: cut off, or by a command that was under way for long. All
 * groups let the broker go then, and nobody tells it, as a member that was removed hears no more of its group.
 * It sees a controller at work that does not lead it, and tells the controller of itself as at a start.
 *
 * It does so too when a peer that entered it was late, and has taken what it said itself back.
 */
async function stayEntered(broker: Broker): Promise<void> {
  let wasWrong = false;
  const moved = new MovedPeers(broker);
  while (broker.isServing) {
    await pause(broker, LIMITS.rejoinRetryMs);
    // Twice: between the announcement of a new controller and its first append that is so for a moment.
    const isWrong = isLeftOut(broker) || isMisplaced(broker);
    if (isWrong && wasWrong) {
      broker.log(
        'the controller does not lead this broker, or has it elsewhere; registering again',
        {},
        'warn',
      );
      await enter(broker).catch((error: unknown) => {
        broker.fail(asDefect(error));
      });
    }
    wasWrong = isWrong;
    await moved.look();
  }
}

function isLeftOut({ id, table, cluster }: Broker): boolean {
  const controller = table.leaderOf(CLUSTER_GROUP);
  return controller !== undefined && controller.leader !== id && cluster.group.raft.leader === undefined;
}

function pause({ clock }: Broker, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.schedule(ms, resolve);
  });
}

/**
 * Tries for as long as the broker runs. When the cluster knows it with another disk it fails the
 * broker: a disk that was wiped must not vote as the old one (KIP-853).
 */
async function enter(broker: Broker): Promise<boolean> {
  const { id, options, peerAddress } = broker;
  const { incarnation, address, rack } = options;
  const command: RegisterBroker = { kind: 'registerBroker', id, incarnation, address, peerAddress, rack };
  while (broker.isServing) {
    let retryMs: number = LIMITS.registerRetryMs;
    try {
      const controller = await broker.table.waitFor(CLUSTER_GROUP, CONTROLLER_WAIT_MS, () => true);
      if (controller === undefined) {
        sayWaiting(broker);
        await enterUnheard(broker, command);
      }
      await submitCommand(broker, command, LIMITS.defaultTimeoutMs);
      // Its disk was declared lost, and it has it: once all groups have let it go it may join again.
      if (broker.cluster.state.brokers.get(id)?.status !== 'REPLACING') return true;
      retryMs = LIMITS.rejoinRetryMs;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      if (error.reason === 'CLUSTER_MISMATCH') {
        broker.fail(error);
        return false;
      }
      broker.log('could not register yet', { reason: error.reason, error: error.message });
    }
    await pause(broker, retryMs);
  }
  return false;
}

/** Told with each attempt, of which there is one in some seconds. */
function sayWaiting(broker: Broker): void {
  const missing = broker.peers.ids.filter((peer) => !broker.isAlive(peer));
  if (missing.length > 0) broker.log(`waiting for ${missing.join(', ')}`, {}, 'info');
}

/**
 * A controller of the first release looks for this broker only where the metadata has it. It takes the command all
 * the same, and then finds this broker. Who is the controller is not known, so everybody is asked who can be reached.
 *
 * Not so whoever has heard this broker: that would be the word of another process, which has the place of this one.
 */
async function enterUnheard(broker: Broker, command: RegisterBroker): Promise<void> {
  const { peers, liveness, transport } = broker;
  const payload = encodeCommand(command);
  const request = { group: CLUSTER_GROUP, kind: ENTRY_KIND.CLUSTER_COMMAND, payload };
  const asked = peers.ids
    .filter((peer) => liveness.lastConfirmedMs(peer) === undefined)
    .map((peer) => transport.submit(peer, request, CONTROLLER_WAIT_MS));
  // What becomes of those that are not the controller is no news.
  const answer = await Promise.any(asked).catch(() => undefined);
  if (answer !== undefined) checkResult(answer.result);
}
