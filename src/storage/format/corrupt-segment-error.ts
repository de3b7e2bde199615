import { BellwetherError } from '../../errors/bellwether-error.js';
import type { FrameLocation, Segment } from './segment.js';
import { storageCorrupt } from '../fs/storage-errors.js';

/**
 * Thrown when part of a segment is corrupt or unreadable. The error is not fatal to the broker, because the data
 * can be repaired from other replicas (see segment-repair.ts).
 */
export class CorruptSegmentError extends BellwetherError {
  readonly segment: Segment;
  /** Location of the corrupt frame, or undefined if the corruption is in the segment's index. */
  readonly place: FrameLocation | undefined;

  constructor(path: string, detail: string, segment: Segment, place?: FrameLocation) {
    const { reason, message, metadata } = storageCorrupt(path, place?.position ?? 0, detail);
    super(reason, message, { metadata });
    this.segment = segment;
    this.place = place;
  }
}
