/** What a consumer knows of each of its partitions, over all iterations. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { checkList, checkRef, checkString } from '../base/checked-argument.js';
import { checkedChoice, checkedOption, isObject } from '../base/checked-option.js';
import { partitionName } from '../routing/metadata-cache.js';
import type { PartitionFeed } from './partition-feed.js';
import type { ConsumedPartition, StartPosition } from '../types/consumer.js';
import type { PartitionRef } from '../types/base.js';

/** Partitions of one consumer at most: each has a stream of its own. */
export const PARTITIONS_MAX = 1000;

/** One partition. */
export interface PartitionState {
  readonly ref: PartitionRef;
  /** What the caller asked for. */
  readonly start: StartPosition;
  from: StartPosition;
  /** Behind what was handed out. */
  position: number | undefined;
  /** Behind what was handled: handed out, and the next was asked for. */
  handled: number | undefined;
  committed: number | undefined;
  isPaused: boolean;
  feed: PartitionFeed | undefined;
  /** Identity of the topic that all of these offsets are of; empty while it is not known. */
  topicId: string;
}

/** The topic is gone: if there is one of its name again, it is read as by a new consumer. */
export function resetPartitionState(track: PartitionState): void {
  const { start } = track;
  const from = typeof start === 'number' ? 'earliest' : start;
  Object.assign(track, { from, position: undefined, handled: undefined, committed: undefined, topicId: '' });
}

/** By topic and partition. @throws BellwetherError INVALID_REQUEST */
export function createPartitionStates(
  partitions: readonly ConsumedPartition[],
  group: string | undefined,
): ReadonlyMap<string, PartitionState> {
  checkList('partitions', partitions);
  if (group !== undefined) checkString('group', group);
  checkedOption('partitions', partitions.length, 1, PARTITIONS_MAX);
  const tracks = new Map<string, PartitionState>();
  for (const [index, each] of partitions.entries()) {
    checkRef(each, `partitions[${index}]`);
    const { topic, partition, from } = each;
    const ref = { topic, partition };
    const name = partitionName(ref);
    if (tracks.has(name)) throw invalid(`partition ${name} is listed more than once`, 'partitions');
    const start = from ?? (group === undefined ? 'earliest' : 'committed');
    checkStart(start);
    if (start === 'committed' && group === undefined)
      throw invalid("start position 'committed' requires a group", 'group');
    tracks.set(name, {
      ref,
      start,
      from: start,
      position: typeof start === 'number' ? start : undefined,
      handled: undefined,
      committed: undefined,
      isPaused: false,
      feed: undefined,
      topicId: '',
    });
  }
  return tracks;
}

function checkStart(from: StartPosition): void {
  if (typeof from === 'number') checkedOption('from', from, 0, Number.MAX_SAFE_INTEGER);
  else if (isObject(from)) checkedOption('from.timestampMs', from.timestampMs, 0, Number.MAX_SAFE_INTEGER);
  else checkedChoice<StartPosition>('from', from, ['earliest', 'latest', 'committed']);
}

export function invalid(message: string, field: string): BellwetherError {
  return new BellwetherError('INVALID_REQUEST', message, { metadata: { field } });
}
