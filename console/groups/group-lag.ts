/** Computes the lag of a consumer group, in records and in time. */
import type { GroupDescription, StoredOffset } from '../../src/client/types/offsets.js';
import { mapInBatches } from '../../src/base/map-in-batches.js';
import { call, fetchRecords } from '../api/call.js';

/** Maximum number of concurrent requests. */
const CONCURRENCY = 8;

/**
 * Maximum number of partitions for which the time lag is measured. The partitions with the highest lag are chosen.
 */
const TIME_LAG_PARTITIONS_MAX = 16;

export interface PartitionLag extends StoredOffset {
  /**
   * Number of committed records that the group has not consumed. Undefined if the partition's offsets are
   * unavailable.
   */
  readonly lag: number | undefined;
  readonly highWatermark: number | undefined;
  /** Age of the oldest unconsumed record. Undefined if there is no lag or the age was not measured. */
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
  const withLag = description.offsets.map((stored) => ({ ...stored, ...lagOf(stored, bounds) }));
  const lagging = withLag
    .filter(({ lag = 0 }) => lag > 0)
    .sort((one, other) => (other.lag ?? 0) - (one.lag ?? 0))
    .slice(0, TIME_LAG_PARTITIONS_MAX);
  const ages = new Map(
    await mapInBatches(lagging, CONCURRENCY, async (each) => [nameOf(each), await ageOf(each)] as const),
  );
  const partitions = withLag.map((each) => ({ ...each, lagMs: ages.get(nameOf(each)) }));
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

/**
 * Returns a partition's consumer lag and high watermark. Records below the log start offset do not count, because
 * they have been deleted.
 */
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
  const logs = await mapInBatches(topics, CONCURRENCY, async (topic) => {
    // The topic may have been deleted, or the user may lack permission to describe it.
    const found = await call('describeLogs', topic).catch(() => []);
    return found.map((log) => [nameOf({ topic, partition: log.partition }), log] as const);
  });
  return new Map(logs.flat());
}

/**
 * Returns the age of the record at the committed offset. Returns undefined if the fetch fails, for example because
 * the user lacks read permission.
 */
async function ageOf({ topic, partition, offset }: StoredOffset): Promise<number | undefined> {
  const fetched = await fetchRecords({ topic, partition }, offset, { maxRecords: 1 }).catch(() => undefined);
  const [record] = fetched?.records ?? [];
  return record && Math.max(0, Date.now() - record.timestampMs);
}

export function nameOf({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}/${String(partition)}`;
}
