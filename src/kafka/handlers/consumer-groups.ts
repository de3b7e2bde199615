/** Handlers of the consumer group protocol (KIP-848). */

import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { ASSIGNORS } from '../../groups/assignors.js';
import { MEMBERS_MAX } from '../../groups/group-ports.js';
import { type GroupRejection, type GroupState, isGroupRejection } from '../../groups/membership.js';
import type { ConsumerGroupDescription, TopicPartitions } from '../../service/groups/consumer-protocol.js';
import { CONSUMER_GROUP_DESCRIBE, CONSUMER_GROUP_HEARTBEAT } from '../protocol/consumer-group-apis.js';
import { codeOf, groupErrorCode, KAFKA_ERROR } from '../protocol/error-codes.js';
import { authorizedOperations } from './authorized-operations.js';
import { type RequestContext, serve } from './handler.js';
import { distinct, mapInSlices } from './slices.js';

const CALL = { timeoutMs: LIMITS.defaultTimeoutMs };
/** First ConsumerGroupHeartbeat version in which the client generates its member ID (KIP-1082). */
const CLIENT_MEMBER_ID_SINCE = 1;
/** The value of `rebalanceTimeoutMs` if it has not changed since the last heartbeat. */
const UNCHANGED = -1;
const MEMBER_TYPE = { unknown: -1, consumer: 1 };

const MESSAGES: Partial<Record<GroupRejection['refusal'], string>> = {
  notCoordinator: 'this broker is not the coordinator of the group; find the coordinator and retry',
  notAvailable:
    'the coordinator cannot commit changes to the group in time; the request may still be applied; retry it',
  unknownMember: 'the member is not in the group; it must give up its partitions and join again',
  fencedMemberEpoch: 'the member epoch is not current; the member must give up its partitions and join again',
  fencedInstance: 'the member ID and the instance ID belong to different members of the group',
  unreleasedInstance:
    'another member of the group uses this instance ID; stop that member, or wait until its session expires',
  unsupportedAssignor: `the assignor is not supported; use one of: ${Object.keys(ASSIGNORS).join(', ')}`,
  inconsistentProtocol:
    'the group has members that use the classic protocol, and cannot be converted while it is active; stop all of its members first, or set group.protocol=classic',
  full: `the group has reached the limit of ${String(MEMBERS_MAX)} members, or its coordinator has reached its storage limit; delete unused consumer groups`,
  noGeneration: 'the group has reached the maximum epoch; delete the group or use another group ID',
};

interface Failure {
  readonly errorCode: number;
  readonly errorMessage: string | undefined;
}

function failureOf(error: unknown, operation: 'consumerGroupHeartbeat' | 'consumerGroupDescribe'): Failure {
  if (!(error instanceof BellwetherError)) throw error;
  return { errorCode: codeOf(error, operation), errorMessage: error.message };
}

function rejected(rejection: GroupRejection): Failure {
  return { errorCode: groupErrorCode(rejection), errorMessage: MESSAGES[rejection.refusal] };
}

export const consumerGroupHeartbeat = serve(CONSUMER_GROUP_HEARTBEAT, async (request, context) => {
  const { service, caller, clientId, version } = context;
  const none = { memberEpoch: 0, heartbeatIntervalMs: 0 };
  try {
    const result = await service.consumerGroupHeartbeat(
      caller,
      {
        group: request.groupId,
        memberId: request.memberId,
        mayOmitMemberId: version < CLIENT_MEMBER_ID_SINCE,
        epoch: request.memberEpoch,
        clientId,
        instanceId: request.instanceId,
        rackId: request.rackId,
        rebalanceTimeoutMs: request.rebalanceTimeoutMs === UNCHANGED ? undefined : request.rebalanceTimeoutMs,
        topics: request.subscribedTopicNames,
        regex: request.subscribedTopicRegex,
        assignor: request.serverAssignor,
        owned: request.topicPartitions,
      },
      CALL,
    );
    if (isGroupRejection(result)) return { ...none, ...rejected(result) };
    return {
      errorCode: KAFKA_ERROR.NONE,
      memberId: result.memberId,
      memberEpoch: result.epoch,
      heartbeatIntervalMs: result.intervalMs,
      assignment: result.assignment && { topicPartitions: result.assignment },
    };
  } catch (error) {
    return { ...none, ...failureOf(error, 'consumerGroupHeartbeat') };
  }
});

export const consumerGroupDescribe = serve(CONSUMER_GROUP_DESCRIBE, async (request, context) => {
  const operations = await authorizedOperations(context, 'group', request.includeAuthorizedOperations);
  return {
    groups: await mapInSlices(
      context,
      await distinct(context, request.groupIds, (id) => id),
      async (groupId) => ({
        groupId,
        groupState: '',
        groupEpoch: 0,
        assignmentEpoch: 0,
        assignorName: '',
        members: [],
        authorizedOperations: operations(groupId),
        ...(await describe(groupId, context).catch((error: unknown) =>
          failureOf(error, 'consumerGroupDescribe'),
        )),
      }),
    ),
  };
});

async function describe(group: string, context: RequestContext) {
  const found = await context.service.describeConsumerGroup(context.caller, { group }, CALL);
  if (found === undefined) {
    // Admin clients send DescribeGroups when they get this error.
    const errorMessage = 'the group does not exist, or does not use the consumer protocol';
    return { errorCode: KAFKA_ERROR.GROUP_ID_NOT_FOUND, errorMessage };
  }
  if (isGroupRejection(found)) return rejected(found);
  return {
    errorCode: KAFKA_ERROR.NONE,
    groupState: consumerGroupState(found.state),
    groupEpoch: found.epoch,
    assignmentEpoch: found.epoch,
    assignorName: found.assignor,
    members: await mapInSlices(context, found.members, describeMember),
  };
}

function describeMember({
  id,
  epoch,
  settings,
  assigned,
  target,
}: ConsumerGroupDescription['members'][number]) {
  const assignmentOf = (topics: readonly TopicPartitions[]) => ({
    topicPartitions: topics.map(({ topic, ...rest }) => ({ topicName: topic, ...rest })),
  });
  return {
    memberId: id,
    instanceId: settings.instanceId,
    rackId: settings.rackId,
    memberEpoch: epoch,
    clientId: settings.clientId,
    clientHost: clientHostOf(settings.clientAddress),
    subscribedTopicNames: settings.topics,
    subscribedTopicRegex: settings.regex,
    assignment: assignmentOf(assigned),
    targetAssignment: assignmentOf(target),
    memberType: settings.isStream ? MEMBER_TYPE.unknown : MEMBER_TYPE.consumer,
  };
}

/** Returns Kafka's name for the state of a group that uses the consumer protocol. */
export function consumerGroupState(state: GroupState): string {
  return state === 'Empty' || state === 'Stable' ? state : 'Reconciling';
}

/** Formats HOST:PORT as Kafka reports the host of a member. */
export function clientHostOf(address: string): string {
  return `/${address.replace(/:\d+$/, '')}`;
}
