/**
 * Builds the OFFSET_OUT_OF_RANGE error for an offset given on the command line. The error has the same metadata as
 * the broker's error.
 */
import type { PartitionRef } from '../../client/index.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** A partition's log start offset (inclusive) and high watermark (exclusive). */
export interface Bounds {
  readonly logStart: number;
  readonly highWatermark: number;
}

/** Returns an OFFSET_OUT_OF_RANGE error that includes the valid range. `consequence` is appended to the message. */
export function offsetOutOfRange(
  { topic, partition }: PartitionRef,
  offset: number,
  { logStart, highWatermark }: Bounds,
  consequence = '',
): BellwetherError {
  const message = `offset ${offset} of ${topic}/${partition} is outside the range [${logStart}, ${highWatermark}]${consequence}`;
  return new BellwetherError('OFFSET_OUT_OF_RANGE', message, {
    metadata: {
      topic,
      partition: String(partition),
      offset: String(offset),
      log_start_offset: String(logStart),
      high_watermark: String(highWatermark),
    },
  });
}
