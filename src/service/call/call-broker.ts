/** The broker members that `service/call` may use. */

import type { Broker } from '../../broker/broker.js';

export type CallBroker = Pick<
  Broker,
  | 'assignment'
  | 'clock'
  | 'cluster'
  | 'elsewhere'
  | 'hurry'
  | 'id'
  | 'metrics'
  | 'options'
  | 'peerAddress'
  | 'peers'
  | 'replica'
>;
