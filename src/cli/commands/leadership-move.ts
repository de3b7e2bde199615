/** Flags and output shared by the `failover` and `transfer` commands. */
import type { Command } from 'commander';
import type { LeadershipTimeline } from '../../client/index.js';
import { integer } from '../base/arguments.js';
import type { Context } from '../base/client-command.js';
import { tenths, timelineDocument } from '../reports/leadership-report.js';
import { BLOCK_MS_MAX, INT32_MAX } from '../../base/limits.js';

/** The flags shared by `failover` and `transfer`, as parsed by Commander. */
export interface MoveFlags {
  readonly expectedTerm?: number;
  readonly maxBlockMs?: number;
}

export function withMoveFlags(command: Command): Command {
  return command
    .option(
      '--expected-term <n>',
      "move leadership only if the partition's current term equals this value",
      integer(0, INT32_MAX),
    )
    .option(
      '--max-block-ms <ms>',
      `maximum time in milliseconds to block writes during the leadership transfer: 1 to ${BLOCK_MS_MAX} (default 1000)`,
      integer(1, BLOCK_MS_MAX),
    );
}

/**
 * Prints the result of a leader change and its phase timings. When stdout is a terminal, the optional `prose` text
 * replaces the table.
 */
export function printMove(
  { print }: Context,
  fields: Readonly<Record<string, string | number>>,
  timeline: LeadershipTimeline | undefined,
  prose?: string,
): Promise<void> {
  const { detectMs, electMs, commitMs, blockedMs } = timeline ?? {};
  const head = [...Object.keys(fields), 'detect_ms', 'elect_ms', 'commit_ms', 'blocked_ms'];
  const row = [...Object.values(fields), ...[detectMs, electMs, commitMs, blockedMs].map(tenths)];
  return print({
    document: { ...fields, timeline: timelineDocument(timeline) },
    sections: [{ name: 'move', head, rows: [row] }],
    prose,
  });
}
