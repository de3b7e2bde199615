/** Parses and resolves the start position of `consume --offset`. */
import { InvalidArgumentError } from 'commander';
import type { BellwetherClient, PartitionRef } from '../../client/index.js';
import { timestampPosition, type TimestampPosition } from '../base/arguments.js';
import { offsetOutOfRange } from './offset-error.js';

/** A start position. The `last` variant selects the last N records of each partition. */
export type Position =
  | 'beginning'
  | 'end'
  | { readonly offset: number }
  | { readonly last: number }
  | TimestampPosition;

/**
 * Parses `beginning`, `end`, an offset, `-N` for the last N records, or `@TIME`. Also accepts `earliest`, `latest`
 * and kcat's `s@TIME`.
 */
export function positionFlag(text: string): Position {
  if (text === 'beginning' || text === 'earliest') return 'beginning';
  if (text === 'end' || text === 'latest') return 'end';
  if (/^\d{1,15}$/.test(text)) return { offset: Number(text) };
  if (/^-\d{1,15}$/.test(text)) return { last: Number(text.slice(1)) };
  const time = timestampPosition(text.replace(/^s@/, '@'));
  if (time !== undefined) return time;
  throw new InvalidArgumentError(
    'It must be "beginning", "end", an offset, -N for the last N records, or @TIME.',
  );
}

/** The range of offsets to read from a partition. */
export interface OffsetRange {
  readonly start: number;
  /** End offset (exclusive): the high watermark at the time the range was resolved. */
  readonly end: number;
}

/**
 * Resolves a position to an offset range by querying the partition leader. A timestamp after the last record
 * resolves to the end of the partition.
 *
 * @throws BellwetherError OFFSET_OUT_OF_RANGE if an explicit offset is outside the partition's range.
 */
export async function resolveOffsetRange(
  client: BellwetherClient,
  ref: PartitionRef,
  at: Position,
): Promise<OffsetRange> {
  const [{ offset: earliest }, { offset: end }] = await Promise.all([
    client.listOffsets(ref, 'earliest'),
    client.listOffsets(ref, 'latest'),
  ]);
  if (at === 'beginning') return { start: earliest, end };
  if (at === 'end') return { start: end, end };
  if ('timestampMs' in at) return { start: (await client.listOffsets(ref, at)).offset, end };
  if ('last' in at) return { start: Math.max(earliest, end - at.last), end };
  if (at.offset >= earliest && at.offset <= end) return { start: at.offset, end };
  throw offsetOutOfRange(ref, at.offset, { logStart: earliest, highWatermark: end });
}
