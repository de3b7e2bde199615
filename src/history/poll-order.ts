/** Checks that each process reads every record once and in order, both within a poll and across polls. */
import { type Findings, WITNESSES_MAX } from './anomaly.js';
import type { KeyHistory } from './key-history.js';
import type { Poll, ReadRecord } from './types.js';

/** The last record that a process read, and the poll that returned it. */
interface Position {
  readonly offset: number;
  /** The record's value. Undefined for the initial position, before any record is read. */
  readonly value: number | undefined;
  readonly poll: Poll;
}

/** Anomaly kinds for violations between two polls. `INSIDE` has the kinds for violations within one poll. */
const BETWEEN = { skip: 'poll-skip', nonmonotonic: 'nonmonotonic-poll' } as const;
const INSIDE = { skip: 'int-poll-skip', nonmonotonic: 'int-nonmonotonic-poll' } as const;

/**
 * Checks the order of the records that each process polled.
 *
 * A gap in the offsets is an anomaly only if a record is known to exist in the gap. The first poll of a process,
 * and the first poll after an `assign` operation, must start at the requested offset.
 */
export function checkPollOrder(history: KeyHistory, findings: Findings): void {
  const lastOf = new Map<number, Position>();
  for (const operation of history.reads) {
    if (operation.kind === 'assign') {
      lastOf.delete(operation.process);
      continue;
    }
    let last = lastOf.get(operation.process) ?? {
      offset: operation.from - 1,
      value: undefined,
      poll: operation,
    };
    let names: typeof BETWEEN | typeof INSIDE = BETWEEN;
    for (const record of operation.records) {
      if (record[0] !== last.offset + 1) checkStep(history, last, record, operation, names, findings);
      last = { offset: record[0], value: record[1], poll: operation };
      names = INSIDE;
    }
    if (operation.records.length > 0) lastOf.set(operation.process, last);
  }
}

function checkStep(
  history: KeyHistory,
  last: Position,
  [offset, value]: ReadRecord,
  poll: Poll,
  names: typeof BETWEEN | typeof INSIDE,
  findings: Findings,
): void {
  const { key } = history;
  const about = {
    key,
    values: last.value === undefined ? [value] : [last.value, value],
    operations: last.poll === poll ? [poll] : [last.poll, poll],
  };
  const before = last.value === undefined ? `requesting offset ${last.offset + 1}` : `offset ${last.offset}`;
  if (offset <= last.offset) {
    findings.add(names.nonmonotonic, () => ({
      ...about,
      offsets: [last.offset, offset],
      text: `process ${poll.process} read offset ${offset} of ${key} after ${before}`,
    }));
    return;
  }
  const { count, first } = history.known.between(last.offset, offset, WITNESSES_MAX);
  if (count === 0) return;
  findings.add(names.skip, () => ({
    ...about,
    offsets: first,
    text:
      `process ${poll.process} read offset ${offset} of ${key} after ${before} ` +
      `and skipped ${count} known record(s), starting at offset ${first[0] ?? ''}`,
  }));
}
