/**
 * Calls that look up a partition leader, request a failover and fetch cluster metadata. The leadership history
 * calls are in leadership-history.ts and watch-leadership.ts.
 */
import { MetadataServiceService } from '../../../gen/bellwether/v1/metadata_service.js';
import { PartitionServiceService } from '../../../gen/bellwether/v1/partition_service.js';
import { checkRef, checkString, checkStrings } from '../base/checked-argument.js';
import { checkedChoice, checkedOption, checkNames } from '../base/checked-option.js';
import { toFailover, toPartitionLeader } from '../base/convert-leadership.js';
import { toMetadata } from '../base/convert.js';
import { LEADER_LOOKUP_EXPECTED_MS } from '../routing/session.js';
import type { Session } from '../routing/session.js';
import type { FailoverResult, PartitionLeader } from '../types/leadership.js';
import type { CallOptions, ClusterMetadata, FailoverRequest } from '../types/types.js';
import type { PartitionLeaderOptions, PartitionRef } from '../types/types.js';
import { INT32_MAX } from '../../base/limits.js';

/**
 * Expected duration of a failover in milliseconds, excluding `maxBlockMs`. Long enough for one or two elections.
 */
export const FAILOVER_EXPECTED_MS = 2000;

/** Default for `maxBlockMs`, the maximum time that a leadership transfer can block writes. */
export const MAX_BLOCK_DEFAULT_MS = 1000;

/**
 * Looks up the leader of a partition. Any broker can serve the lookup, but a linearizable read goes to the leader.
 * Waits if an election is in progress.
 */
export async function partitionLeader(
  session: Session,
  ref: PartitionRef,
  options: PartitionLeaderOptions | undefined,
): Promise<PartitionLeader> {
  checkRef(ref);
  const { linearizable = false } = options ?? {};
  checkedChoice('linearizable', linearizable, [true, false]);
  const response = await session.call({
    method: PartitionServiceService.partitionLeader,
    request: () => ({ topic: ref.topic, partition: ref.partition, linearizable }),
    effect: 'read',
    route: linearizable ? session.leaderOf(ref) : session.anyBroker(),
    expectedMs: LEADER_LOOKUP_EXPECTED_MS,
    silentMs: 0,
    options,
    optionNames: { linearizable: true },
  });
  session.cache.updateIfNewer(ref, { address: response.leaderAddress, term: response.term });
  return toPartitionLeader(response);
}

const FAILOVER_FIELDS = {
  topic: true,
  partition: true,
  failedLeader: true,
  expectedTerm: true,
  target: true,
  maxBlockMs: true,
  dryRun: true,
} as const;

/**
 * Validates the options of a failover or leadership transfer.
 *
 * @throws BellwetherError INVALID_REQUEST if an option has the wrong type or is out of range.
 */
export function checkTransferOptions({
  target,
  expectedTerm,
  maxBlockMs,
  dryRun = false,
}: Pick<FailoverRequest, 'target' | 'expectedTerm' | 'maxBlockMs' | 'dryRun'>): void {
  if (target !== undefined) checkString('target', target);
  if (expectedTerm !== undefined) checkedOption('expectedTerm', expectedTerm, 0, INT32_MAX);
  if (maxBlockMs !== undefined) checkedOption('maxBlockMs', maxBlockMs, 0, INT32_MAX);
  checkedChoice('dryRun', dryRun, [true, false]);
}

/**
 * Moves leadership away from `failedLeader`. Sends the request to a broker other than `failedLeader` if possible.
 */
export async function partitionFailover(
  session: Session,
  request: FailoverRequest,
  options: CallOptions | undefined,
): Promise<FailoverResult> {
  checkNames('partitionFailover', request, FAILOVER_FIELDS);
  checkRef(request, 'request');
  checkString('failedLeader', request.failedLeader);
  checkTransferOptions(request);
  const { topic, partition, failedLeader, expectedTerm, target, maxBlockMs, dryRun = false } = request;
  const response = await session.call({
    method: PartitionServiceService.partitionFailover,
    request: () => ({ topic, partition, failedLeader, expectedTerm, target, maxBlockMs, dryRun }),
    effect: 'idempotent_write',
    route: session.anyBroker(session.directory.addressOf(failedLeader)),
    expectedMs: FAILOVER_EXPECTED_MS + (maxBlockMs ?? MAX_BLOCK_DEFAULT_MS),
    options,
  });
  const result = toFailover(response);
  if (result.outcome === 'WOULD_MOVE') return result; // A dry run does not change the leader, so keep the leader cache as it is.
  const address = session.directory.addressOf(response.newLeader);
  if (address === undefined) session.cache.invalidate(request);
  else session.cache.updateIfNewer(request, { address, term: response.newTerm });
  return result;
}

/** Fetches cluster metadata. Also updates the client's broker list and leader cache. */
export async function metadata(
  session: Session,
  topics: readonly string[],
  options: CallOptions | undefined,
): Promise<ClusterMetadata> {
  checkStrings('topics', topics);
  const response = await session.call({
    method: MetadataServiceService.metadata,
    request: () => ({ topics: [...topics] }),
    effect: 'read',
    route: session.anyBroker(),
    options,
  });
  const result = toMetadata(response);
  session.directory.setBrokers(result.brokers);
  for (const { topic, partitions } of result.topics) {
    for (const { partition, leader, term } of partitions) {
      const address = leader === undefined ? undefined : session.directory.addressOf(leader);
      if (address !== undefined) session.cache.updateIfNewer({ topic, partition }, { address, term });
    }
  }
  return result;
}
