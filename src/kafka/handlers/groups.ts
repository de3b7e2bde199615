import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { isGroupRejection } from '../../groups/membership.js';
import { codeOf, groupErrorCode, KAFKA_ERROR } from '../protocol/error-codes.js';
import { DELETE_GROUPS, DESCRIBE_GROUPS, LIST_GROUPS, OFFSET_DELETE } from '../protocol/group-apis.js';
import { authorizedOperations } from './authorized-operations.js';
import { clientHostOf, consumerGroupState } from './consumer-groups.js';
import { partitionResults } from './group-offsets.js';
import { serve } from './handler.js';
import { distinct, flattenPartitions, mapInSlices } from './slices.js';
import { catchGroupError } from './group-members.js';

const CALL = { timeoutMs: LIMITS.defaultTimeoutMs };

/**
 * Handles ListGroups. Each broker lists only the groups that it coordinates, so a client that queries all brokers
 * sees each group once.
 */
export const listGroups = serve(LIST_GROUPS, async ({ statesFilter, typesFilter }, context) => {
  const { service, caller } = context;
  const filterOf = async (names: readonly string[]) => {
    const filter = new Set<string>();
    await mapInSlices(context, names, (name) => void filter.add(name.toLowerCase()));
    return filter;
  };
  const [states, types] = [await filterOf(statesFilter), await filterOf(typesFilter)];
  const matches = (value: string, filter: ReadonlySet<string>): boolean =>
    filter.size === 0 || filter.has(value.toLowerCase());
  const groups = await mapInSlices(
    context,
    await service.coordinatedGroups(caller, {}, CALL),
    ({ group: groupId, state, protocolType, type: groupType }) => {
      const groupState = groupType === 'consumer' ? consumerGroupState(state) : state;
      const isListed = matches(groupState, states) && matches(groupType, types);
      return isListed ? { groupId, protocolType, groupState, groupType } : undefined;
    },
  );
  return { errorCode: KAFKA_ERROR.NONE, groups: groups.filter((group) => group !== undefined) };
});

export const describeGroups = serve(DESCRIBE_GROUPS, async (request, context) => {
  const operations = await authorizedOperations(context, 'group', request.includeAuthorizedOperations);
  return {
    groups: await mapInSlices(
      context,
      await distinct(context, request.groups, (id) => id),
      async (groupId) => {
        const found = await catchGroupError(
          context.service.describeGroup(context.caller, { group: groupId }, CALL),
        );
        const description = found === undefined || isGroupRejection(found) ? undefined : found;
        return {
          errorCode:
            found !== undefined && isGroupRejection(found) ? groupErrorCode(found) : KAFKA_ERROR.NONE,
          groupId,
          groupState: description?.state ?? 'Dead',
          protocolType: description?.protocolType ?? '',
          protocolData: description?.protocol ?? '',
          members: (description?.members ?? []).map((member) => ({
            memberId: member.memberId,
            groupInstanceId: member.instanceId,
            clientId: member.clientId,
            clientHost: clientHostOf(member.clientAddress),
            memberMetadata: member.metadata,
            memberAssignment: member.assignment,
          })),
          authorizedOperations: operations(groupId),
        };
      },
    ),
  };
});

export const deleteGroups = serve(DELETE_GROUPS, async ({ groupsNames }, context) => ({
  results: await mapInSlices(context, groupsNames, async (groupId) => {
    try {
      const deleted = await context.service.deleteGroup(context.caller, { group: groupId }, CALL);
      if (typeof deleted === 'object') return { groupId, errorCode: groupErrorCode(deleted) };
      return { groupId, errorCode: deleted ? KAFKA_ERROR.NONE : KAFKA_ERROR.GROUP_ID_NOT_FOUND };
    } catch (error) {
      if (error instanceof BellwetherError) return { groupId, errorCode: codeOf(error, 'deleteGroups') };
      throw error;
    }
  }),
}));

/** The errors that OffsetDelete reports per partition. Clients retry only an error of the whole request. */
const PARTITION_CODES: ReadonlySet<number> = new Set([
  KAFKA_ERROR.NONE,
  KAFKA_ERROR.UNKNOWN_TOPIC_OR_PARTITION,
  KAFKA_ERROR.TOPIC_AUTHORIZATION_FAILED,
  KAFKA_ERROR.GROUP_SUBSCRIBED_TO_TOPIC,
]);

/** Handles OffsetDelete, which deletes a group's committed offsets in topics that no member subscribes to. */
export const offsetDelete = serve(OFFSET_DELETE, async ({ groupId: group, topics }, context) => {
  const partitions = await flattenPartitions(
    context,
    topics,
    ({ name: topic }, { partitionIndex: partition }) => ({ topic, partition }),
  );
  try {
    const errors = await context.service.deleteGroupOffsets(context.caller, { group, partitions }, CALL);
    if (errors === undefined) return { errorCode: KAFKA_ERROR.GROUP_ID_NOT_FOUND, topics: [] };
    if (isGroupRejection(errors)) return { errorCode: groupErrorCode(errors), topics: [] };
    const codes = errors.map((error) =>
      error === undefined ? KAFKA_ERROR.NONE : codeOf(error, 'offsetDelete'),
    );
    const errorCode = codes.find((code) => !PARTITION_CODES.has(code)) ?? KAFKA_ERROR.NONE;
    return { errorCode, topics: await partitionResults(context, topics, codes) };
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
    return { errorCode: codeOf(error, 'offsetDelete'), topics: [] };
  }
});
