/**
 * Enters peers in the cluster metadata that have moved and cannot do it themselves.
 *
 * Where several brokers move at a time, one of them may not know where the controller is, nor the controller where it
 * is. A broker that stayed hears both, and tells the controller.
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
  /** Those of the last look. */
  #moved: readonly BrokerId[] = [];

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  /** Enters whoever was there at the last look already: as a rule a broker enters itself within milliseconds. */
  async look(): Promise<void> {
    const moved = this.#broker.peers.moved();
    for (const peer of moved) if (this.#moved.includes(peer.id)) await this.#enter(peer);
    this.#moved = moved.map(({ id }) => id);
  }

  async #enter({ id, incarnation, address, peerAddress, rack }: BrokerRegistration): Promise<void> {
    const { table, log } = this.#broker;
    const controller = table.leaderOf(CLUSTER_GROUP)?.leader;
    // A peer that hears the controller tells it more: its address for clients may be another one, too.
    if (controller === undefined || controller === this.#broker.id) return;
    const command = { kind: 'registerBroker', id, incarnation, address, peerAddress, rack } as const;
    try {
      await submitCommand(this.#broker, command, LIMITS.defaultTimeoutMs);
      log('entered a peer where it has moved to', { peer: id, peerAddress });
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      log('could not enter a peer that has moved', { peer: id, reason: error.reason });
    }
  }
}
