/** `bellwether watch`: prints each leader change as it happens. */
import type { Command } from 'commander';
import type { LeadershipChange } from '../../client/index.js';
import { integer, nonEmpty } from '../base/arguments.js';
import { withClient, withClientFlags } from '../base/client-command.js';
import type { Context } from '../base/client-command.js';
import type { CliIo } from '../base/io.js';
import { changeDocument, changeRow } from '../reports/leadership-report.js';
import { changeSentence, firstWriteSentence, timeText } from '../reports/leadership-text.js';
import { tabSeparated } from '../base/output.js';
import { stopSignal } from '../base/stop-signal.js';

/** Maximum value of `--count`. */
const COUNT_MAX = 1_000_000;

interface WatchFlags {
  readonly topic?: readonly string[];
  readonly after?: number;
  readonly count?: number;
}

export function addWatchCommand(program: Command, io: CliIo): void {
  withClientFlags(program.command('watch'))
    .description(
      'Print leader changes as they happen, until Ctrl-C. Each change is printed as one line of text or one JSON document.',
    )
    .option('--topic <name>', 'watch only this topic; may be repeated (default: all)', appendTopic)
    .option(
      '--after <sequence>',
      'start after this sequence number in the leadership history (default: only new changes)',
      integer(0, Number.MAX_SAFE_INTEGER),
    )
    .option(
      '--count <n>',
      `exit after this many changes: 1 to ${COUNT_MAX} (default: no limit)`,
      integer(1, COUNT_MAX),
    )
    .action((flags: WatchFlags, command: Command) =>
      withClient(io, command, (context) => untilStopped((signal) => watch(context, flags, signal))),
    );
}

function appendTopic(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, nonEmpty(text)];
}

/** Runs `work` with an abort signal that fires on a termination signal, so that Ctrl-C stops the watch cleanly. */
async function untilStopped(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const stop = stopSignal();
  const abort = new AbortController();
  void stop.received.then(() => abort.abort());
  try {
    await work(abort.signal);
  } finally {
    stop.dispose();
  }
}

async function watch(context: Context, flags: WatchFlags, signal: AbortSignal): Promise<void> {
  const { io, client } = context;
  let remaining = flags.count ?? Number.POSITIVE_INFINITY;
  let last = 0;
  const changes = client.watchLeadership({
    topics: flags.topic,
    afterSequence: flags.after,
    signal,
    onStart: (sequence, lastSequence) =>
      void io.stderr.write(startText(sequence, lastSequence)).catch(() => undefined),
  });
  for await (const change of changes) {
    const isNew = change.sequence > last;
    await io.stdout.write(lineOf(context, change, isNew));
    if (!isNew) continue;
    last = change.sequence;
    remaining -= 1;
    if (remaining === 0) return;
  }
}

/**
 * Returns the message that reports the start position of the watch. If the start position is beyond the end of the
 * leadership history, the message warns that changes will be skipped. Without the warning, an empty output would
 * suggest that no leader has changed.
 */
function startText(sequence: number, lastSequence = sequence): string {
  const text = `watching for changes after sequence ${sequence}`;
  if (lastSequence >= sequence) return `${text}\n`;
  const newest =
    lastSequence === 0
      ? 'no changes have been recorded yet'
      : `the latest change has sequence ${lastSequence}`;
  return `${text}: ${newest}, so nothing will be shown before sequence ${sequence + 1}\n`;
}

/**
 * Formats a leader change. The watch delivers a change a second time when its first-write latency becomes known.
 * For the second delivery, terminal output shows only that latency. JSON and tab-separated output repeat the whole
 * change.
 */
function lineOf({ io, format }: Context, change: LeadershipChange, isNew: boolean): string {
  if (format === 'json') return `${JSON.stringify(changeDocument(change))}\n`;
  if (!io.stdout.isTty) return tabSeparated([change.sequence, ...changeRow(change)]);
  return `${timeText(change)}  ${isNew ? changeSentence(change) : firstWriteSentence(change)}\n`;
}
