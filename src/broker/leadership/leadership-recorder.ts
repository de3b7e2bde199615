/**
 * Submits this broker's leadership reports to the replicated leadership history. At most one controller command is
 * in flight. Reports that arrive meanwhile are batched into the next command. Commands are retried until accepted,
 * and the history ignores duplicate reports.
 */

import type { RecordLeadership } from '../../cluster/commands.js';
import type { FirstWriteReport, LeadershipReport } from '../../cluster/leadership-change.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';

/**
 * Maximum number of leadership reports queued for the controller. When the queue is full, the oldest report is
 * dropped.
 */
export const LEADERSHIP_REPORTS_MAX = 20_000;
/** Maximum number of reports in one controller command. A report is about 200 bytes. */
export const LEADERSHIP_BATCH_MAX = 250;

export interface RecorderContext {
  readonly clock: Clock;
  /** Returns whether the broker is running. No reports are submitted after the broker has stopped or failed. */
  isServing(): boolean;
  /** Submits a command to the controller. Rejects if the command failed or its outcome is unknown. */
  submit(command: RecordLeadership): Promise<void>;
  log(message: string, fields: Readonly<Record<string, unknown>>, level?: 'debug' | 'info' | 'warn'): void;
}

type Report =
  | { readonly kind: 'change'; readonly report: LeadershipReport }
  | { readonly kind: 'write'; readonly report: FirstWriteReport };

export class LeadershipRecorder {
  readonly #context: RecorderContext;
  #queue: Report[] = [];
  #isSubmitting = false;
  #dropped = 0;

  constructor(context: RecorderContext) {
    this.#context = context;
  }

  changed(report: LeadershipReport): void {
    this.#put({ kind: 'change', report });
  }

  wroteFirst(report: FirstWriteReport): void {
    this.#put({ kind: 'write', report });
  }

  #put(report: Report): void {
    if (this.#queue.length >= LEADERSHIP_REPORTS_MAX) {
      this.#queue.shift();
      this.#dropped += 1;
    }
    this.#queue.push(report);
    if (this.#isSubmitting) return;
    this.#isSubmitting = true;
    // Defer the submission so that reports from the same ready loop pass are batched.
    this.#context.clock.defer(() => void this.#submitAll());
  }

  async #submitAll(): Promise<void> {
    const { clock } = this.#context;
    while (this.#queue.length > 0 && this.#context.isServing()) {
      const batch = this.#queue.slice(0, LEADERSHIP_BATCH_MAX);
      this.#queue = this.#queue.slice(batch.length);
      while (this.#context.isServing()) {
        try {
          await this.#context.submit(commandOf(batch));
          break;
        } catch (error) {
          this.#context.log('failed to record leader changes; retrying', {
            reports: batch.length,
            error: String(error),
          });
        }
        await new Promise<void>((resolve) => {
          clock.schedule(LIMITS.registerRetryMs, resolve);
        });
      }
      this.#logDropped();
    }
    this.#isSubmitting = false;
  }

  #logDropped(): void {
    if (this.#dropped === 0) return;
    this.#context.log(
      'dropped leadership reports because the queue was full; the leadership history is incomplete',
      { dropped: this.#dropped },
      'warn',
    );
    this.#dropped = 0;
  }
}

function commandOf(batch: readonly Report[]): RecordLeadership {
  const changes: LeadershipReport[] = [];
  const firstWrites: FirstWriteReport[] = [];
  for (const each of batch) {
    if (each.kind === 'change') changes.push(each.report);
    else firstWrites.push(each.report);
  }
  return { kind: 'recordLeadership', changes, firstWrites };
}
