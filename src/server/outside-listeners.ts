/**
 * External listeners. These listeners serve clients outside the brokers' network, for example outside a container
 * network.
 */

import type { Broker } from '../broker/broker.js';
import type { ExternalAddresses } from '../broker/base/peer-port.js';
import type { BrokerConfig } from './broker-config.js';
import type { HealthService } from '../rpc/health.js';
import { advertisedListenersOf, withAdvertisedLeader } from '../service/call/advertised-listeners.js';
import { createService } from '../service/service.js';
import {
  type ListenerOptions,
  openClientListener,
  openKafkaListener,
  reachable,
  serveClients,
} from './listeners.js';
import type { ClientState } from '../service/admission/client-state.js';

type Config = Pick<
  BrokerConfig,
  'outsideListen' | 'outsideAdvertise' | 'kafkaOutsideListen' | 'kafkaOutsideAdvertise'
>;

export class OutsideListeners {
  #addresses: ExternalAddresses | undefined;
  #health: HealthService | undefined;
  #serveKafka: () => void = () => undefined;

  /** The advertised addresses of the external listeners, or undefined if no external listener is open. */
  get addresses(): ExternalAddresses | undefined {
    return this.#addresses;
  }

  /** @throws BellwetherError ADDRESS_UNAVAILABLE */
  async open(
    broker: Broker,
    clientState: ClientState,
    config: Config,
    options: ListenerOptions,
  ): Promise<void> {
    const { outsideListen, outsideAdvertise, kafkaOutsideListen, kafkaOutsideAdvertise } = config;
    if (outsideListen === undefined && kafkaOutsideListen === undefined) return;
    const service = createService(broker, clientState, 'outside');
    const advertisedListeners = advertisedListenersOf(broker, 'outside');
    let [address, kafkaAddress] = ['', ''];
    if (outsideListen !== undefined) {
      const { onInternalError } = options;
      const clients = await openClientListener(outsideListen, options, (server) => {
        const health = serveClients(server, service, {
          onInternalError,
          mapError: (error) => withAdvertisedLeader(advertisedListeners, error),
        });
        server.onClose(() => health.close());
        this.#health = health;
      });
      address = outsideAdvertise ?? reachable(clients.address);
    }
    if (kafkaOutsideListen !== undefined) {
      const kafka = await openKafkaListener(kafkaOutsideListen, options);
      this.#serveKafka = () => kafka.server.serve(service);
      kafkaAddress = kafkaOutsideAdvertise ?? reachable(kafka.address);
    }
    this.#addresses = { address, kafkaAddress };
  }

  setServing(serving: boolean): void {
    this.#health?.setServing(serving);
  }

  /**
   * Starts serving Kafka requests. Call this method after the broker has registered in the cluster metadata. Kafka
   * clients that connect earlier wait until this call.
   */
  serveKafka(): void {
    this.#serveKafka();
  }
}
