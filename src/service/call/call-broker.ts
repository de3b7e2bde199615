/** The subset of the `Broker` interface that `service/call` may use. */

import type { Broker } from '../../broker/broker.js';

export type CallBroker = Pick<
  Broker,
  | 'assignment'
  | 'clock'
  | 'cluster'
  | 'notLeaderError'
  | 'expedite'
  | 'id'
  | 'metadataBarrier'
  | 'metrics'
  | 'options'
  | 'peerAddress'
  | 'peers'
  | 'replica'
  | 'tasks'
>;
