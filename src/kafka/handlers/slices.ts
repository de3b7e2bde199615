/**
 * Processes the arrays of a request without blocking the event loop. A request can list tens of thousands of topics,
 * partitions or groups, and each costs microseconds even if it only produces an error.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { RequestContext } from './handler.js';

type Context = Pick<RequestContext, 'tasks' | 'connection' | 'signal'>;

interface WithPartitions {
  readonly partitions: readonly unknown[];
}

/** Default maximum number of one request's elements that are in progress at the same time. */
const IN_FLIGHT_MAX = 512;
/** Number of elements per scheduler turn. A turn ends earlier if the tick's time budget is spent. */
const TURN_ELEMENTS = 32;
/** Maximum number of partitions that are passed to the service layer in one call. */
export const CHUNK_ELEMENTS = 256;
/** Maximum number of one request's chunks that are in progress at the same time. */
const CHUNKS_IN_FLIGHT_MAX = 4;

export interface SliceOptions {
  readonly inFlightMax?: number;
  /** Whether one element can take milliseconds. Each element then gets its own scheduler turn. */
  readonly isExpensive?: boolean;
}

/**
 * Starts `act` for each element in order, and returns the results in that order.
 *
 * @throws BellwetherError REQUEST_TIMEOUT if the connection closes while elements are waiting for earlier ones.
 */
export async function mapInSlices<T, R>(
  { tasks, connection, signal }: Context,
  elements: readonly T[],
  act: (element: T, index: number) => R | Promise<R>,
  { inFlightMax = IN_FLIGHT_MAX, isExpensive = false }: SliceOptions = {},
): Promise<R[]> {
  const results: R[] = [];
  const inFlight: (R | Promise<R>)[] = [];
  for (const [index, element] of elements.entries()) {
    if (index >= inFlightMax) {
      results.push(await (inFlight.shift() as R | Promise<R>));
      if (signal.aborted) throw new BellwetherError('REQUEST_TIMEOUT', 'the client closed the connection');
    }
    if (index > 0 && isExpensive)
      await new Promise<void>((resolve) => tasks.enqueue('client', resolve, connection));
    else if (index > 0) {
      const interval = Math.min(TURN_ELEMENTS, inFlightMax);
      const needsTurn = index % interval === 0 || tasks.shouldYield;
      await (needsTurn ? tasks.turn('client', connection) : undefined);
    }
    const result = act(element, index);
    // The rejection is reported when the result is awaited.
    if (result instanceof Promise) result.catch(() => undefined);
    inFlight.push(result);
  }
  for (const result of inFlight) results.push(await result);
  return results;
}

/** Runs `act` for each partition of each topic, and returns the results grouped by topic. */
export async function mapPartitions<T extends WithPartitions & { readonly name: string }, R>(
  context: Context,
  topics: readonly T[],
  act: (topic: T, partition: T['partitions'][number]) => Promise<R>,
): Promise<{ readonly name: string; readonly partitions: R[] }[]> {
  const all = await flattenPartitions(context, topics, (topic, partition) => ({ topic, partition }));
  const results = await mapInSlices(context, all, ({ topic, partition }) => act(topic, partition));
  let end = 0;
  return mapInSlices(context, topics, (topic) => ({
    name: topic.name,
    partitions: results.slice(end, (end += topic.partitions.length)),
  }));
}

/** Lists the partitions of all topics, converted by `convert`. */
export async function flattenPartitions<T extends WithPartitions, R>(
  context: Context,
  topics: readonly T[],
  convert: (topic: T, partition: T['partitions'][number]) => R,
): Promise<R[]> {
  const all: R[] = [];
  await mapInSlices(context, topics, (topic) => {
    for (const partition of topic.partitions) all.push(convert(topic, partition));
  });
  return all;
}

/** Runs `act` for consecutive chunks of the elements, and returns one result per chunk. No elements are one chunk. */
export function mapChunks<T, R>(
  context: Context,
  elements: readonly T[],
  act: (chunk: readonly T[], isLast: boolean) => Promise<R>,
): Promise<R[]> {
  const count = Math.max(1, Math.ceil(elements.length / CHUNK_ELEMENTS));
  const starts = Array.from({ length: count }, (_, nth) => nth * CHUNK_ELEMENTS);
  return mapInSlices(
    context,
    starts,
    (start, nth) => act(elements.slice(start, start + CHUNK_ELEMENTS), nth === count - 1),
    { inFlightMax: CHUNKS_IN_FLIGHT_MAX, isExpensive: true },
  );
}

/**
 * Returns the first element for each key. Without this, a small request that repeats one name could produce a response
 * of gigabytes.
 */
export async function distinct<T>(
  context: Context,
  elements: readonly T[],
  keyOf: (element: T, index: number) => string,
): Promise<T[]> {
  const first = new Map<string, T>();
  await mapInSlices(context, elements, (element, index) => {
    const key = keyOf(element, index);
    if (!first.has(key)) first.set(key, element);
  });
  return [...first.values()];
}

/** Groups partition numbers by topic name, without duplicates. */
export async function partitionsByTopic<T>(
  context: Context,
  topics: readonly T[],
  entryOf: (topic: T) => readonly [name: string, partitions: readonly number[]],
): Promise<ReadonlyMap<string, ReadonlySet<number>>> {
  const byTopic = new Map<string, Set<number>>();
  await mapInSlices(context, topics, (topic) => {
    const [name, partitions] = entryOf(topic);
    const known = byTopic.get(name) ?? new Set<number>();
    for (const partition of partitions) known.add(partition);
    byTopic.set(name, known);
  });
  return byTopic;
}
