/** The broker members that `service/records` may use. */

import type { Broker } from '../../broker/broker.js';
import type { TopicsBroker } from '../topics/topics-broker.js';

export type RecordsBroker = TopicsBroker &
  Pick<Broker, 'checkServing' | 'decompress' | 'disk' | 'leadership' | 'log'>;
