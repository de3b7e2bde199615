/** The subset of the `Broker` interface that `service/cluster` may use. */

import type { Broker } from '../../broker/broker.js';
import type { TopicsBroker } from '../topics/topics-broker.js';

export type ClusterBroker = TopicsBroker &
  Pick<
    Broker,
    'balancer' | 'conditions' | 'disk' | 'failover' | 'features' | 'raftGroup' | 'leadership' | 'readiness'
  >;
