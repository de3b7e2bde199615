/** The subset of the `Broker` interface that `service/records` depends on. */

import type { Broker } from '../../broker/broker.js';
import type { TopicsBroker } from '../topics/topics-broker.js';

export type RecordsBroker = TopicsBroker &
  Pick<Broker, 'checkServing' | 'decompress' | 'disk' | 'leadership' | 'log' | 'tasks'>;
