/**
 * Registers a peer's new address on its behalf when the peer cannot reach the controller.
 *
 * If a broker and the controller change their addresses at the same time, neither knows the other's new address. A
 * third broker with an unchanged address is still connected to both brokers, so it reports the new address to the
 * controller.
 */

import type { BrokerRegistration } from '../cluster/cluster-types.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { BrokerId } from '../raft/types.js';
import type { Broker } from './broker.js';
import { CLUSTER_GROUP } from './metadata/cluster-host.js';
import { LIMITS } from './base/limits.js';
import { submitCommand } from './metadata/submit.js';

export class MovedPeers {
  readonly #broker: Broker;
  /** Peers that had an outdated address in the cluster metadata at the previous check. */
  #moved: readonly BrokerId[] = [];

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  /**
   * Registers the new address of each peer whose registration has been outdated for two consecutive checks. The
   * delay gives the peer time to register itself, which normally takes milliseconds.
   */
  async check(): Promise<void> {
    const moved = this.#broker.peers.moved();
    for (const peer of moved) if (this.#moved.includes(peer.id)) await this.#register(peer);
    this.#moved = moved.map(({ id }) => id);
  }

  async #register({ id, incarnation, address, peerAddress, rack }: BrokerRegistration): Promise<void> {
    const { table, log } = this.#broker;
    const controller = table.leaderOf(CLUSTER_GROUP)?.leader;
    // A peer that can reach the controller should register itself, because its client address may have changed too.
    if (controller === undefined || controller === this.#broker.id) return;
    const command = { kind: 'registerBroker', id, incarnation, address, peerAddress, rack } as const;
    try {
      await submitCommand(this.#broker, command, LIMITS.defaultTimeoutMs);
      log('registered the new address of a peer', { peer: id, peerAddress });
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      log('failed to register the new address of a peer', { peer: id, reason: error.reason });
    }
  }
}
