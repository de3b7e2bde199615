/** A batch as cleaning leaves it. */
import { encodeRecordBatch } from '../../src/records/batch-encode.js';
import { BATCH_HEADER_BYTES, stampBatch } from '../../src/records/batch-header.js';
import { asOffset } from '../../src/records/offset.js';
import { RecordWalk } from '../../src/records/record-walk.js';
import { concatSpans, type RecordSpan, withRecords } from '../../src/records/batch-rewrite.js';

const PRODUCER = { id: 7, epoch: 1, baseSequence: 40 };

/** Ten records from `baseOffset` on, of which those at `kept` are left. */
export function remaining(kept: readonly number[], baseOffset = 100): Uint8Array {
  const records = Array.from({ length: 10 }, (_, nth) => {
    return { key: undefined, value: new Uint8Array(nth), headers: [], timestampMs: 1_000 + nth };
  });
  const batch = encodeRecordBatch(records, PRODUCER);
  stampBatch(batch, asOffset(baseOffset), 3);
  const body = batch.subarray(BATCH_HEADER_BYTES);
  const walk = new RecordWalk(body, 0);
  const spans: RecordSpan[] = [];
  for (let start = 0, nth = 0; nth < 10; nth++) {
    walk.next();
    const end = body.length - walk.remainingBytes;
    if (kept.includes(nth)) spans.push({ start, end });
    start = end;
  }
  const maxTimestampMs = 1_000 + (kept.at(-1) ?? -1_001);
  return withRecords(batch, concatSpans(body, spans), {
    compression: 0,
    recordCount: kept.length,
    maxTimestampMs,
  });
}
