/** Producers that write to fixed partitions with a long timeout, and record when each partition last made progress. */

import { LIMITS } from '../../src/broker/base/limits.js';
import { assertInvariant } from '../checkers/violation.js';
import type { Clients } from '../clients.js';
import type { World } from '../world.js';

/** First client number of the writers. There is one writer for each partition, up to `WRITERS_MAX`. */
const FIRST_WRITER = 3_000;
const WRITERS_MAX = 8;
const PAUSE_MS = 200;

export class SteadyWriters {
  /** Number of bytes that the writers add to their next records, in records of `paddingBytes`. */
  backlog = { bytes: 0, paddingBytes: 0 };
  readonly #world: World;
  readonly #clients: Clients;
  /** Time of the last acknowledgement, by partition. */
  readonly #acknowledgedAtMs: number[] = [];
  #running = 0;
  #isStopped = false;

  constructor(world: World, clients: Clients) {
    this.#world = world;
    this.#clients = clients;
  }

  start(): void {
    const count = Math.min(WRITERS_MAX, this.#world.options.partitions);
    for (let partition = 0; partition < count; partition++) {
      this.#acknowledgedAtMs.push(this.#world.scheduler.nowMs);
      this.#write(partition).catch((error: unknown) => this.#world.fail(error));
    }
  }

  /** Stops the writers and waits for their last responses. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#world.run(LIMITS.timeoutMsMax, () => this.#running === 0);
  }

  /** Returns whether every partition has acknowledged a write after `sinceMs`. */
  haveWrittenSince(sinceMs: number): boolean {
    return this.#acknowledgedAtMs.every((atMs) => atMs > sinceMs);
  }

  /** Checks that no partition has gone without an acknowledged write for more than `gapMsMax` (L10). */
  checkProgress(gapMsMax: number): void {
    const oldestMs = Math.min(...this.#acknowledgedAtMs);
    const ms = this.#world.scheduler.nowMs - oldestMs;
    assertInvariant(ms <= gapMsMax, 'L10', 'writes must make progress while all brokers are slow', {
      partition: this.#acknowledgedAtMs.indexOf(oldestMs),
      ms,
      gapMsMax,
    });
  }

  async #write(partition: number): Promise<void> {
    const { port, ids, scheduler } = this.#world;
    this.#running += 1;
    while (!this.#isStopped) {
      const paddingBytes = this.backlog.bytes > 0 ? this.backlog.paddingBytes : 0;
      const options = { timeoutMs: LIMITS.timeoutMsMax, paddingBytes };
      this.backlog.bytes -= paddingBytes;
      if (await this.#clients.send(FIRST_WRITER + partition, partition, ids, options))
        this.#acknowledgedAtMs[partition] = scheduler.nowMs;
      await port.sleep(PAUSE_MS);
    }
    this.#running -= 1;
  }
}
