/** A status line that is updated in place. It prints nothing unless stderr is a terminal. */
import type { CliOutput } from './io.js';

/** Minimum time between updates, in milliseconds. */
const REFRESH_MS = 200;

export class StatusLine {
  readonly #err: CliOutput;
  #shownMs = Number.NEGATIVE_INFINITY;
  #isShown = false;

  constructor(err: CliOutput) {
    this.#err = err;
  }

  /** Replaces the status line with `text`. Does nothing if the last update was less than `REFRESH_MS` ago. */
  show(text: string): void {
    const nowMs = performance.now();
    if (!this.#err.isTty || nowMs - this.#shownMs < REFRESH_MS) return;
    this.#shownMs = nowMs;
    this.#isShown = true;
    void this.#err.write(`\r\u001b[K${text}`).catch(() => undefined);
  }

  /** Erases the status line. */
  async clear(): Promise<void> {
    if (!this.#isShown) return;
    this.#isShown = false;
    await this.#err.write('\r\u001b[K');
  }
}

/** Formats a count with a singular or plural noun, such as "1 record" or "12 records". */
export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
