/** SDK calls about the offsets that consumer groups have committed. */
import { OffsetServiceService } from '../../../gen/bellwether/v1/offset_service.js';
import { checkList, checkRef, checkText } from '../base/checked-argument.js';
import { checkedChoice, checkedOption } from '../base/checked-option.js';
import { metadata } from './partition.js';
import type { Route } from '../network/retry.js';
import type { Session } from '../routing/session.js';
import type { CallOptions, CommittedOffset, PartitionRef } from '../types/types.js';
import type { CommitOptions, DeleteGroupOptions, StoredOffset } from '../types/types-offsets.js';
import { INT32_MAX } from '../../base/limits.js';

/** Partitions that one call may name. */
const PARTITIONS_A_CALL = 1_000;

/** Stores offsets. The last commit of a partition wins, so it may be sent again; a claim may not. */
export async function commitOffsets(
  session: Session,
  group: string,
  offsets: readonly (CommittedOffset & { readonly topicId?: string | undefined })[],
  options: CommitOptions | undefined,
): Promise<void> {
  checkText('group', group);
  checkList('offsets', offsets);
  for (const [index, each] of offsets.entries()) {
    checkRef(each, `offsets[${index}]`);
    checkedOption('offset', each.offset, 0, Number.MAX_SAFE_INTEGER);
  }
  const { generation, claim = false } = options ?? {};
  if (generation !== undefined) checkedOption('generation', generation, 0, INT32_MAX);
  checkedChoice('claim', claim, [true, false]);
  const wanted = offsets.map(({ topic, partition, offset, topicId }) => {
    return {
      topic,
      partition,
      offset,
      topicId: topicId ?? session.places.topicIdAt({ topic, partition }, offset),
    };
  });
  const stored = session.call({
    method: OffsetServiceService.commitOffsets,
    request: () => ({
      group,
      offsets: wanted,
      generation,
      claim,
    }),
    effect: claim ? 'write' : 'idempotent_write',
    route: routeTo(session, offsets),
    options,
    optionNames: { generation: true, claim: true },
  });
  await stored.catch((error: unknown) => {
    session.places.failed(offsets, error);
    throw error;
  });
}

/** Reads offsets back; partitions without one are left out. */
export async function fetchOffsets(
  session: Session,
  group: string,
  partitions: readonly PartitionRef[],
  options: CallOptions | undefined,
): Promise<StoredOffset[]> {
  checkText('group', group);
  checkList('partitions', partitions);
  for (const [index, each] of partitions.entries()) checkRef(each, `partitions[${index}]`);
  const { offsets } = await session.call({
    method: OffsetServiceService.fetchOffsets,
    request: () => ({
      group,
      partitions: partitions.map(({ topic, partition }) => ({ topic, partition })),
    }),
    effect: 'read',
    route: routeTo(session, partitions),
    options,
  });
  return offsets.map(({ topic, partition, offset, generation, committedAtMs }) => ({
    topic,
    partition,
    offset,
    generation,
    committedAtMs,
  }));
}

/** All that a consumer group has committed, in one topic or in all. */
export async function storedOffsets(
  session: Session,
  group: string,
  topic: string | undefined,
  options: CallOptions | undefined,
): Promise<StoredOffset[]> {
  const { topics } = await metadata(session, topic === undefined ? [] : [topic], options);
  const refs = topics.flatMap((each) =>
    each.partitions.map(({ partition }) => ({ topic: each.topic, partition })),
  );
  const stored: StoredOffset[] = [];
  for (let from = 0; from < refs.length; from += PARTITIONS_A_CALL) {
    const page = refs.slice(from, from + PARTITIONS_A_CALL);
    stored.push(...(await fetchOffsets(session, group, page, options)));
  }
  return stored;
}

/**
 * Deletes all that a consumer group has committed, in some topics or in all; resolves with what that was. Looks for it
 * first: a group is nowhere as a rule.
 */
export async function deleteGroup(
  session: Session,
  group: string,
  options: DeleteGroupOptions | undefined,
): Promise<StoredOffset[]> {
  const { topic, ...callOptions } = options ?? {};
  if (topic !== undefined) checkText('topic', topic);
  const stored = await storedOffsets(session, group, topic, callOptions);
  for (let from = 0; from < stored.length; from += PARTITIONS_A_CALL) {
    const page = stored.slice(from, from + PARTITIONS_A_CALL);
    await session.call({
      method: OffsetServiceService.deleteOffsets,
      request: () => ({
        group,
        partitions: page.map((each) => ({ topic: each.topic, partition: each.partition })),
      }),
      effect: 'idempotent_write',
      route: routeTo(session, page),
      options: callOptions,
    });
  }
  return stored;
}

/** The leader of the first partition where it is known: any broker would pass the request on to it. */
function routeTo(session: Session, [first]: readonly PartitionRef[]): Route {
  return first === undefined ? session.anyBroker() : session.leaderOf(first, 'any');
}
