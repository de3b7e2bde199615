/** Checks that the sends of each process appear in the log in order. Reports `nonmonotonic-send`. */
import type { Findings } from './anomaly.js';
import type { KeyHistory } from './key-history.js';
import type { Send } from './types.js';

/** Checks that each send has a higher offset than the previous acknowledged send of the same process. */
export function checkSendOrder(history: KeyHistory, findings: Findings): void {
  const lastOf = new Map<number, { readonly offset: number; readonly send: Send }>();
  for (const send of history.sends) {
    if (send.outcome === 'failed') continue;
    const offset = offsetOf(history, send);
    if (offset === undefined) continue;
    const last = lastOf.get(send.process);
    if (last !== undefined && offset <= last.offset) {
      findings.add('nonmonotonic-send', () => ({
        key: history.key,
        offsets: [last.offset, offset],
        values: [last.send.value, send.value],
        operations: [last.send, send],
        text:
          `process ${send.process} sent value ${send.value} of ${history.key} after ${last.send.value}, ` +
          `but the later send has offset ${offset}, which is not greater than ${last.offset}`,
      }));
    }
    // A send with an unknown outcome can be appended at any later time, so it does not constrain later sends.
    if (send.outcome === 'ok') lastOf.set(send.process, { offset, send });
  }
}

/**
 * Returns the acknowledged offset of a send, or else the offset at which it was read. Returns undefined if neither
 * is known.
 */
function offsetOf(history: KeyHistory, send: Send): number | undefined {
  const acknowledgedAt = send.outcome === 'ok' ? send.offset : undefined;
  return acknowledgedAt ?? history.readOf.get(send.value)?.offset;
}
