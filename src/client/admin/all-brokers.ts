/**
 * Admin client calls that query every broker and merge the responses. Each broker reports only the partitions that
 * it leads.
 */
import { AdminServiceService } from '../../../gen/bellwether/v1/admin_service.js';
import {
  type GroupSummary as WireSummary,
  OffsetServiceService,
} from '../../../gen/bellwether/v1/offset_service.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { fromServiceError } from '../../wire/status.js';
import type { UnaryMethod } from '../network/call.js';
import { checkCallOptions } from '../base/call-options.js';
import { checkString } from '../base/checked-argument.js';
import { toBrokers } from '../base/convert.js';
import { storedOffsets } from '../calls/offsets.js';
import { LAST_ATTEMPT_MIN_MS, canRetry, backoffMs } from '../network/retry-policy.js';
import type { Session } from '../routing/session.js';
import type { CallOptions } from '../types/base.js';
import type { LogSummary } from '../types/cluster.js';
import type { GroupDescription, GroupSummary } from '../types/offsets.js';
import { isInternal } from '../routing/metadata-cache.js';

/** Lists all consumer groups, sorted by name. */
export async function listGroups(
  session: Session,
  options: CallOptions | undefined,
): Promise<GroupSummary[]> {
  const groups = new Map<string, GroupSummary>();
  const pages = await queryAllBrokers(session, options, 'listGroups', async (call) => {
    const found: WireSummary[] = [];
    for (let pageToken = ''; ;) {
      const page = await call(OffsetServiceService.listGroups, { pageSize: 0, pageToken });
      found.push(...page.groups);
      if (page.nextPageToken === '') return found;
      pageToken = page.nextPageToken;
    }
  });
  for (const { group, state, memberCount, partitionCount, lag, committedAtMs } of pages.flat()) {
    const known = groups.get(group);
    groups.set(group, {
      group,
      // Only the group coordinator reports the group state. If the group has never had members, no broker reports a
      // state.
      state: state || (known?.state ?? 'Empty'),
      memberCount: (known?.memberCount ?? 0) + memberCount,
      partitionCount: (known?.partitionCount ?? 0) + partitionCount,
      lag: (known?.lag ?? 0) + lag,
      committedAtMs: Math.max(known?.committedAtMs ?? 0, committedAtMs),
    });
  }
  return [...groups.values()].sort((a, b) => (a.group < b.group ? -1 : 1));
}

/**
 * Returns the members and committed offsets of a consumer group.
 *
 * @throws BellwetherError GROUP_NOT_FOUND
 */
export async function describeGroup(
  session: Session,
  group: string,
  options: CallOptions | undefined,
): Promise<GroupDescription> {
  checkString('group', group);
  const responses = await queryAllBrokers(session, options, 'describeGroup', (call) =>
    call(OffsetServiceService.describeGroup, { group }),
  );
  const coordinator = responses.find(({ state }) => state !== '');
  const offsets = await storedOffsets(session, group, undefined, options);
  if (coordinator === undefined && offsets.length === 0) throw groupNotFound(group);
  const { state = 'Empty', members = [] } = coordinator ?? {};
  return {
    group,
    state,
    members: members.map(({ memberId, instanceId, clientId, host, partitions }) => {
      return {
        memberId,
        instanceId: instanceId || undefined,
        clientId: clientId || undefined,
        host,
        partitions,
      };
    }),
    offsets: offsets.filter(({ topic }) => !isInternal(topic)),
  };
}

export function groupNotFound(group: string): BellwetherError {
  const message = `consumer group ${group} does not exist: it has no members and no committed offsets`;
  return new BellwetherError('GROUP_NOT_FOUND', message, { metadata: { group } });
}

/** Returns the log size and offset range of each partition of a topic. Partitions without a leader are omitted. */
export async function describeLogs(
  session: Session,
  topic: string,
  options: CallOptions | undefined,
): Promise<LogSummary[]> {
  checkString('topic', topic);
  const responses = await queryAllBrokers(session, options, 'describeLogs', (call) =>
    call(AdminServiceService.describeLogs, { topic }),
  );
  // A stale leader can also report the partition, so use the response with the highest term.
  const logs = responses.flatMap((response) => response.logs).sort((a, b) => a.term - b.term);
  const byPartition = new Map(logs.map((log) => [log.partition, log]));
  return [...byPartition.values()]
    .sort((a, b) => a.partition - b.partition)
    .map(({ partition, bytes, logStartOffset, highWatermark }) => {
      return { partition, bytes, logStartOffset, highWatermark };
    });
}

type BrokerCall = <Request, Response>(
  method: UnaryMethod<Request, Response>,
  request: Request,
) => Promise<Response>;

/**
 * Runs `work` against all live brokers concurrently. If any broker returns a retriable error, retries on all
 * brokers.
 */
export async function queryAllBrokers<Result>(
  session: Session,
  options: CallOptions | undefined,
  name: string,
  work: (call: BrokerCall) => Promise<Result>,
): Promise<Result[]> {
  checkCallOptions(name, options);
  const deadlineMs = performance.now() + session.timeoutMs(options);
  const lifetime = session.beginLifetime(undefined);
  try {
    for (let retries = 0; ; retries += 1) {
      const remainingMs = () => Math.max(1, Math.floor(deadlineMs - performance.now()));
      try {
        const { brokers } = await session.call({
          method: AdminServiceService.describeCluster,
          request: () => ({}),
          effect: 'read',
          route: session.anyBroker(),
          options: { timeoutMs: remainingMs() },
        });
        const liveBrokers = toBrokers(brokers).filter(({ alive }) => alive);
        return await Promise.all(
          liveBrokers.map(({ address }) =>
            work((method, request) => session.sendTo(address, method, request, remainingMs())),
          ),
        );
      } catch (error) {
        const waitMs = backoffMs(retries, Math.random());
        const isExpired = remainingMs() <= waitMs + LAST_ATTEMPT_MIN_MS;
        if (isExpired || !canRetry(fromServiceError(error), 'read')) throw error;
        await lifetime.sleep(waitMs);
      }
    }
  } finally {
    lifetime.close();
  }
}
