/** How far a consumer group is behind, in records and in time. */
import type { GroupDescription, StoredOffset } from '../../src/client/types/types-offsets.js';
import { inTurns } from '../../src/base/in-turns.js';
import { call, fetchRecords } from '../api/call.js';

/** Topics, or partitions, that are asked for at the same time. */
const ASKED_AT_ONCE = 8;

/** Partitions of which the oldest unread record is looked at: those that lag most. */
const DATED_MAX = 16;

export interface PartitionLag extends StoredOffset {
  /** Committed records that are not read yet; undefined where the partition did not answer. */
  readonly lag: number | undefined;
  readonly highWatermark: number | undefined;
  /** Age of the oldest unread record; undefined where nothing lags, or it was not looked at. */
  readonly lagMs: number | undefined;
}

export interface GroupLag {
  readonly description: GroupDescription;
  readonly partitions: readonly PartitionLag[];
  readonly lag: number;
  readonly lagMs: number;
}

export async function loadGroup(group: string): Promise<GroupLag> {
  const description = await call('describeGroup', group);
  const bounds = await boundsOf(description.offsets);
  const counted = description.offsets.map((stored) => ({ ...stored, ...lagOf(stored, bounds) }));
  const behind = counted
    .filter(({ lag = 0 }) => lag > 0)
    .sort((one, other) => (other.lag ?? 0) - (one.lag ?? 0))
    .slice(0, DATED_MAX);
  const ages = new Map(
    await inTurns(behind, ASKED_AT_ONCE, async (each) => [nameOf(each), await ageOf(each)] as const),
  );
  const partitions = counted.map((each) => ({ ...each, lagMs: ages.get(nameOf(each)) }));
  return {
    description,
    partitions,
    lag: partitions.reduce((sum, { lag = 0 }) => sum + lag, 0),
    lagMs: partitions.reduce((most, { lagMs = 0 }) => Math.max(most, lagMs), 0),
  };
}

export interface Bounds {
  readonly logStartOffset: number;
  readonly highWatermark: number;
}

/** What was deleted is not to be read any more. */
export function lagOf(
  stored: StoredOffset,
  bounds: ReadonlyMap<string, Bounds>,
): Pick<PartitionLag, 'lag' | 'highWatermark'> {
  const known = bounds.get(nameOf(stored));
  if (known === undefined) return { lag: undefined, highWatermark: undefined };
  const { logStartOffset, highWatermark } = known;
  return { lag: Math.max(0, highWatermark - Math.max(stored.offset, logStartOffset)), highWatermark };
}

async function boundsOf(offsets: readonly StoredOffset[]): Promise<Map<string, Bounds>> {
  const topics = [...new Set(offsets.map(({ topic }) => topic))];
  const logs = await inTurns(topics, ASKED_AT_ONCE, async (topic) => {
    // A topic may be gone, or this user may not see it.
    const found = await call('describeLogs', topic).catch(() => []);
    return found.map((log) => [nameOf({ topic, partition: log.partition }), log] as const);
  });
  return new Map(logs.flat());
}

/** Undefined for a user who may not read records. */
async function ageOf({ topic, partition, offset }: StoredOffset): Promise<number | undefined> {
  const fetched = await fetchRecords({ topic, partition }, offset, { maxRecords: 1 }).catch(() => undefined);
  const [record] = fetched?.records ?? [];
  return record && Math.max(0, Date.now() - record.timestampMs);
}

export function nameOf({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}/${String(partition)}`;
}
