import { BellwetherError } from '../../errors/bellwether-error.js';
import type { FramePlace, Segment } from './segment.js';
import { storageCorrupt } from '../fs/storage-errors.js';

/**
 * A stretch of a segment that is damaged, or that the disk cannot read. Other replicas have what stood there, so the
 * broker goes on: see segment-repair.ts.
 */
export class DamagedSegmentError extends BellwetherError {
  readonly segment: Segment;
  /** Undefined for damage to its samples. */
  readonly place: FramePlace | undefined;

  constructor(path: string, what: string, segment: Segment, place?: FramePlace) {
    const { reason, message, metadata } = storageCorrupt(path, place?.position ?? 0, what);
    super(reason, message, { metadata });
    this.segment = segment;
    this.place = place;
  }
}
