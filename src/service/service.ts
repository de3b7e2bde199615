/**
 * The protocol-independent client API of a broker. Each operation is a function `(caller, request, { timeoutMs,
 * signal })` that returns a plain result. All validation and authorization happens in this layer; listeners only
 * translate wire formats.
 */

import type { Broker } from '../broker/broker.js';
import { asInternalError } from '../broker/base/errors.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { type Access, accessOf } from './call/access.js';
import { addBroker, checkBrokerStop, listBrokers, removeBroker, replaceBroker } from './cluster/brokers.js';
import { clusterMap } from './cluster/cluster-map.js';
import { describeCluster, describeHealth, describeMembers, metadata } from './cluster/cluster.js';
import { consume } from './records/consume.js';
import { commitOffsets, deleteOffsets, fetchOffsets } from './groups/consumer-groups.js';
import {
  explainLeader,
  listFailovers,
  partitionFailover,
  partitionLeader,
  transferLeadership,
  watchLeadership,
} from './cluster/leadership.js';
import { openGroupStream } from './groups/group-stream.js';
import { withRequestMetrics } from './call/request-metrics.js';
import { holdDuringStartup } from './call/startup-hold.js';
import { beginLogin, followLogin } from './auth/login.js';
import { alterScramCredentials, deletePassword, setPassword } from './auth/passwords.js';
import { describeQuorum } from './cluster/quorum.js';
import type { Call, Caller, CallOptions } from './call/operation.js';
import {
  type AdvertisedListeners,
  advertisedListenersOf,
  type ListenerScope,
} from './call/advertised-listeners.js';
import { openProduceStream } from './records/produce-stream.js';
import { type Rule, AUTHORIZATION_RULES } from './call/authorization-rules.js';
import { deleteRecords, endOfEpoch, fetch, initProducer, listOffset, produce } from './records/records.js';
import { fetchPartitions } from './records/fetch-partitions.js';
import { describeGroupLag, listGroups } from './groups/group-list.js';
import {
  coordinatedGroups,
  describeGroup,
  findCoordinator,
  findGroup,
  heartbeatGroup,
  joinGroup,
  leaveGroup,
  listMembers,
  syncGroup,
} from './groups/group-membership.js';
import { consumerGroupHeartbeat, describeConsumerGroup } from './groups/consumer-protocol.js';
import { commitAsMember, committedOffsets, deleteGroup, deleteGroupOffsets } from './groups/kafka-offsets.js';
import {
  cancelReassignment,
  describeLogs,
  describeReplication,
  hostsReplica,
  listReassignments,
  reassignPartition,
} from './cluster/replicas.js';
import { lookUpTopics } from './topics/topic-lookup.js';
import { addUser, changeGrants, createToken, listUsers, removeUser, revokeToken } from './auth/users.js';
import {
  addPartitions,
  alterTopicConfig,
  createTopic,
  deleteTopic,
  describeTopic,
  listTopics,
} from './topics/topics.js';
import type { ClientState } from './admission/client-state.js';

/** Operations that are rejected if the broker has failed or is shutting down. */
const OPERATIONS = {
  produce,
  openProduceStream,
  initProducer,
  fetch,
  fetchPartitions,
  consume,
  listOffset,
  endOfEpoch,
  deleteRecords,
  commitOffsets,
  deleteOffsets,
  fetchOffsets,
  partitionLeader,
  partitionFailover,
  transferLeadership,
  watchLeadership,
  listFailovers,
  explainLeader,
  createTopic,
  addPartitions,
  deleteTopic,
  alterTopicConfig,
  addBroker,
  removeBroker,
  replaceBroker,
  checkBrokerStop,
  reassignPartition,
  cancelReassignment,
  describeReplication,
  describeLogs,
  listGroups,
  describeGroupLag,
  findGroup,
  findCoordinator,
  openGroupStream,
  joinGroup,
  syncGroup,
  heartbeatGroup,
  leaveGroup,
  consumerGroupHeartbeat,
  describeConsumerGroup,
  commitAsMember,
  committedOffsets,
  coordinatedGroups,
  describeGroup,
  listMembers,
  deleteGroup,
  deleteGroupOffsets,
  addUser,
  removeUser,
  listUsers,
  createToken,
  revokeToken,
  changeGrants,
  setPassword,
  deletePassword,
  alterScramCredentials,
  describeQuorum,
  hostsReplica,
  beginLogin,
  followLogin,
};

/**
 * Read-only operations on in-memory metadata and health. They are served as long as the listener is open, even if
 * the broker has failed.
 */
const DESCRIPTIONS = {
  metadata,
  clusterMap,
  describeCluster,
  describeHealth,
  describeMembers,
  describeAccess: (_broker: Broker, _request: unknown, { access }: Call): Pick<Access, 'may'> => access,
  lookUpTopics,
  listTopics,
  describeTopic,
  listBrokers,
  listReassignments,
};

/** Maps each operation to the type of its authorization rule. */
type Rules<O> = {
  readonly [K in keyof O]: O[K] extends (broker: Broker, request: infer Request, call: Call) => unknown
    ? Rule<Request>
    : never;
};

type Operation = (broker: Broker, request: never, call: Call) => unknown;

/** The operations of `O`, bound to one broker. */
type Bound<O> = {
  readonly [K in keyof O]: O[K] extends (broker: Broker, request: infer Request, call: Call) => infer Result
    ? (caller: Caller, request: Request, options: CallOptions) => Promise<Awaited<Result>>
    : never;
};

export type Service = Bound<typeof OPERATIONS> & Bound<typeof DESCRIPTIONS>;

/**
 * Creates the service for one listener.
 *
 * @param scope The network that the callers connect from. It determines which advertised broker addresses they
 * receive.
 */
export function createService(
  broker: Broker,
  clientState: ClientState,
  scope: ListenerScope = 'inside',
): Service {
  const advertisedListeners = advertisedListenersOf(broker, scope);
  return {
    ...bind({ broker, clientState, advertisedListeners }, OPERATIONS, AUTHORIZATION_RULES, () => {
      broker.checkServing();
    }),
    ...bind({ broker, clientState, advertisedListeners }, DESCRIPTIONS, AUTHORIZATION_RULES, () => undefined),
  };
}

function bind<O extends Readonly<Record<string, Operation>>>(
  {
    broker,
    clientState,
    advertisedListeners,
  }: {
    readonly broker: Broker;
    readonly clientState: ClientState;
    readonly advertisedListeners: AdvertisedListeners;
  },
  operations: O,
  rules: Rules<O>,
  check: () => void,
): Bound<O> {
  const bound = Object.entries(operations).map(([name, run]) => {
    const rule: Rule<never> = rules[name as keyof O];
    const call = withRequestMetrics(broker, name);
    const attempt = (caller: Caller, request: never, options: CallOptions, timeoutMs: number): unknown => {
      check();
      const authorize = (): Access => {
        const access = accessOf(broker, clientState.callers, caller);
        rule(access, request);
        return access;
      };
      const onAccessRevoked: Call['onAccessRevoked'] = (end) =>
        watchAuthorization(clientState, authorize, end);
      return run(broker, request, {
        caller,
        clientState,
        timeoutMs,
        signal: options.signal,
        onDelivered: options.onDelivered,
        advertisedListeners,
        access: authorize(),
        onAccessRevoked,
      });
    };
    const operation = (caller: Caller, request: never, options: CallOptions) =>
      call(() =>
        broker.metadataBarrier.isPassed
          ? attempt(caller, request, options, options.timeoutMs)
          : holdDuringStartup(broker, options.timeoutMs, (leftMs) =>
              attempt(caller, request, options, leftMs),
            ),
      );
    return [name, operation];
  });
  return Object.fromEntries(bound) as Bound<O>;
}

/** Reauthorizes a caller whenever the users change. Calls `end` with the first error that `authorize` throws. */
function watchAuthorization(
  { callers }: ClientState,
  authorize: () => void,
  end: (error: BellwetherError) => void,
): () => void {
  const unsubscribe = callers.changes.watch(() => {
    try {
      authorize();
    } catch (error) {
      unsubscribe();
      end(error instanceof BellwetherError ? error : asInternalError(error));
    }
  });
  return unsubscribe;
}
