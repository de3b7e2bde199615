/** The subset of the `Broker` interface that `service/topics` depends on. */

import type { Broker } from '../../broker/broker.js';
import type { Submitter } from '../../broker/metadata/submit.js';
import type { CallBroker } from '../call/call-broker.js';

export type TopicsBroker = CallBroker &
  Submitter &
  Pick<Broker, 'checkMetadataCurrent' | 'coordinator' | 'isAlive' | 'liveness' | 'log'>;
