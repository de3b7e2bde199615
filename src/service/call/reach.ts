/**
 * Where the callers of a listener reach the brokers. Those outside of a container network, say, do so by other addresses than
 * those inside, and each is told its own. `peers` are other brokers, which call for whoever looks at their console.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerId } from '../../raft/types.js';
import type { CallBroker } from './call-broker.js';

export type Side = 'inside' | 'outside' | 'peers';

/** HOST:PORT of a broker; empty where that is not known, or it does not listen for them. */
export interface Reach {
  readonly address: (id: BrokerId) => string;
  readonly kafkaAddress: (id: BrokerId) => string;
}

export function reachOf(broker: CallBroker, side: Side): Reach {
  const { id: self, options, cluster, peers } = broker;
  if (side === 'peers') {
    return {
      address(id) {
        if (id === self) return broker.peerAddress;
        const known = cluster.state.brokers.get(id);
        // One that has never started has no address for clients yet, and nobody reaches it.
        return known === undefined || known.address === '' ? '' : known.peerAddress;
      },
      kafkaAddress: () => '',
    };
  }
  if (side === 'inside') {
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

/** The error with the leader's address for these callers, or with no hint where there is none. */
export function withHintFor({ address: addressOf }: Reach, error: BellwetherError): BellwetherError {
  const { reason, message, metadata, leaderHint: hint } = error;
  if (hint === undefined) return error;
  const address = addressOf(hint.leader);
  return new BellwetherError(
    reason,
    message.replace(` at ${hint.address}`, address === '' ? '' : ` at ${address}`),
    { metadata, leaderHint: address === '' ? undefined : { ...hint, address }, cause: error.cause },
  );
}
