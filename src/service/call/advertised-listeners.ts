/**
 * Selects the broker addresses to advertise, based on the network that the caller's listener serves. For example,
 * clients outside a container network need different addresses than clients inside that network. The `peers`
 * network is for brokers that forward requests from web console users.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerId } from '../../raft/types.js';
import type { CallBroker } from './call-broker.js';

export type ListenerScope = 'inside' | 'outside' | 'peers';

/**
 * Looks up the advertised HOST:PORT of a broker. The result is empty if the address is unknown or the broker has no
 * such listener.
 */
export interface AdvertisedListeners {
  readonly address: (id: BrokerId) => string;
  readonly kafkaAddress: (id: BrokerId) => string;
}

export function advertisedListenersOf(broker: CallBroker, scope: ListenerScope): AdvertisedListeners {
  const { id: self, options, cluster, peers } = broker;
  if (scope === 'peers') {
    return {
      address(id) {
        if (id === self) return broker.peerAddress;
        const known = cluster.state.brokers.get(id);
        // A broker without a client address has never started, so it is not reachable yet.
        return known === undefined || known.address === '' ? '' : known.peerAddress;
      },
      kafkaAddress: () => '',
    };
  }
  if (scope === 'inside') {
    return {
      address: (id) => cluster.state.brokers.get(id)?.address ?? '',
      kafkaAddress: (id) => (id === self ? (options.kafkaAddress ?? '') : peers.kafkaAddress(id)),
    };
  }
  const outside = (id: BrokerId) => (id === self ? options.outside : peers.outside(id));
  return {
    address: (id) => outside(id)?.address ?? '',
    kafkaAddress: (id) => outside(id)?.kafkaAddress ?? '',
  };
}

/**
 * Replaces the leader address in an error's leader hint and message with the advertised address for the caller's
 * listener. Removes the hint if the leader has no such address.
 */
export function withAdvertisedLeader(
  { address: addressOf }: AdvertisedListeners,
  error: BellwetherError,
): BellwetherError {
  const { reason, message, metadata, leaderHint: hint } = error;
  if (hint === undefined) return error;
  const address = addressOf(hint.leader);
  return new BellwetherError(
    reason,
    message.replace(` at ${hint.address}`, address === '' ? '' : ` at ${address}`),
    { metadata, leaderHint: address === '' ? undefined : { ...hint, address }, cause: error.cause },
  );
}
