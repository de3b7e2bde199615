/**
 * The event trace of a run. It always retains the most recent lines, and prints every line if tracing is enabled.
 */

import type { Message } from '../../src/raft/messages.js';

/** Number of lines retained for a failure report. */
const LAST_LINES_MAX = 60;

export class Trace {
  readonly #nowMs: () => number;
  readonly #print: ((line: string) => void) | undefined;
  /** Ring buffer of recent lines. Lines are formatted lazily. */
  readonly #last: { readonly atMs: number; readonly format: () => string }[] = [];
  #next = 0;

  constructor(nowMs: () => number, print?: (line: string) => void) {
    this.#nowMs = nowMs;
    this.#print = print;
  }

  line(format: () => string): void {
    const atMs = this.#nowMs();
    this.#print?.(formatLine(atMs, format));
    this.#last[this.#next % LAST_LINES_MAX] = { atMs, format };
    this.#next += 1;
  }

  get lastLines(): string[] {
    const start = this.#next % LAST_LINES_MAX;
    const ordered = [...this.#last.slice(start), ...this.#last.slice(0, start)];
    return ordered.map(({ atMs, format }) => formatLine(atMs, format));
  }
}

function formatLine(atMs: number, format: () => string): string {
  return `${atMs.toFixed(3).padStart(11)}  ${format()}`;
}

/** Formats a Raft message for the trace. */
export function describeMessage(message: Message): string {
  const { kind, term } = message;
  switch (kind) {
    case 'append':
      return (
        `append t${String(term)} prev ${String(message.prevLogIndex)}@${String(message.prevLogTerm)} ` +
        `+${String(message.entries.length)} commit ${String(message.leaderCommit)}`
      );
    case 'appendReply':
      return message.accepted
        ? `accepted t${String(term)} match ${String(message.matchIndex)}`
        : `rejected t${String(term)} at ${String(message.rejectedIndex)}, hint ${String(message.hintIndex)}@${String(message.hintTerm)}`;
    case 'installSnapshot':
      return (
        `snapshot t${String(term)} ${String(message.snapshotIndex)}@${String(message.snapshotTerm)} ` +
        `bytes ${String(message.offset)}+${String(message.chunk.length)} of ${String(message.totalBytes)}`
      );
    case 'snapshotReply':
      return (
        `snapshot ${message.installed ? 'installed' : `has ${String(message.receivedBytes)} bytes`} ` +
        `t${String(term)} ${String(message.snapshotIndex)}@${String(message.snapshotTerm)}`
      );
    case 'voteRequest':
      return (
        `${message.preVote ? 'pre-vote?' : 'vote?'} t${String(term)} last ` +
        `${String(message.lastLogIndex)}@${String(message.lastLogTerm)}${message.leadershipTransfer ? ' (transfer)' : ''}`
      );
    case 'voteReply':
      return `${message.preVote ? 'pre-vote' : 'vote'} ${message.granted ? 'yes' : 'no'} t${String(term)} for t${String(message.requestedTerm)}`;
    case 'timeoutNow':
      return `timeout-now t${String(term)}`;
  }
}
