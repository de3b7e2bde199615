/** Waits for a long-running cluster operation and prints its progress on stderr. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Command } from 'commander';
import { integer } from './arguments.js';
import type { CliOutput } from './io.js';
import { programName } from './program-name.js';

/** Polling interval in milliseconds. */
const POLL_INTERVAL_MS = 200;

const TIMEOUT_DEFAULT_S = 600;
const TIMEOUT_MAX_S = 86_400;

/** The `--no-wait` and `--timeout` flags, as parsed by Commander. */
export interface WaitFlags {
  readonly wait: boolean;
  readonly timeout?: number;
}

/** The result of polling an operation once. */
export interface PollResult {
  readonly done: boolean;
  /** Short description of the operation's progress. */
  readonly text: string;
}

/** Thrown when `--timeout` expires. The operation continues in the cluster. */
export class UnfinishedError extends Error {
  constructor(timeoutS: number, text: string, statusCommand: string) {
    super(
      `timed out after ${timeoutS} s: ${text}\n` +
        `  The operation continues in the background, so you do not need to run the command again. Run "${programName()} ${statusCommand}" to check the progress.`,
    );
    this.name = 'UnfinishedError';
  }
}

export function withWaitFlags(command: Command): Command {
  return command
    .option('--no-wait', 'do not wait for the operation to complete; it continues in the background')
    .option(
      '--timeout <s>',
      `seconds to wait for completion: 1 to ${TIMEOUT_MAX_S} (default ${TIMEOUT_DEFAULT_S})`,
      integer(1, TIMEOUT_MAX_S),
    );
}

/**
 * Polls until the operation completes, and prints the progress text whenever the text changes. When stderr is a
 * terminal, the text is updated in place.
 *
 * @param statusCommand - The command to suggest for checking progress after a timeout.
 * @throws UnfinishedError if `--timeout` expires.
 */
export async function untilDone(
  err: CliOutput,
  { timeout = TIMEOUT_DEFAULT_S }: WaitFlags,
  statusCommand: string,
  poll: () => Promise<PollResult>,
): Promise<void> {
  const deadlineMs = performance.now() + timeout * 1000;
  let shown = '';
  try {
    for (;;) {
      const { done, text } = await poll();
      if (text !== shown) await err.write(err.isTty ? `\r\u001b[K${text}` : `${text}\n`);
      shown = text;
      if (done) return;
      if (performance.now() + POLL_INTERVAL_MS >= deadlineMs)
        throw new UnfinishedError(timeout, text, statusCommand);
      await pause(POLL_INTERVAL_MS);
    }
  } finally {
    if (err.isTty && shown !== '') await err.write('\n');
  }
}
