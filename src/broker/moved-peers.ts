/**
 * Registers the new address of a peer that has moved and cannot reach the controller itself.
 *
 * If several brokers change their addresses at the same time, a broker and the controller may each be unaware of
 * the other's new address. A broker that did not move is connected to both, and reports the address to the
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
  /** Peers whose address differed from the metadata at the previous check. */
  #moved: readonly BrokerId[] = [];

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  /**
   * Registers the peers whose address was already outdated at the previous check. The delay gives a peer time to
   * register itself, which normally takes milliseconds.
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
