/** Runs concurrent writers and readers on all partitions until stopped. */
import { setMaxListeners } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { PartitionRef } from '../client/types/types.js';
import type { Reader, ReadOptions, Writer } from './clients.js';
import { RateLimiter } from './rate-limiter.js';
import type { Recorder } from './recorder.js';

/** First process IDs of the leader readers and the follower readers. Writer process IDs start at 0. */
const LEADER_READER_BASE = 10_000;
const FOLLOWER_READER_BASE = 20_000;

/** Approximate number of batches that each writer sends per second. The target rate determines the batch size. */
const BATCHES_PER_SECOND = 20;

/** Timeout of each produce and fetch call. */
export const CALL_TIMEOUT_MS = 3_000;
const READ_WAIT_MS = 500;
/** Backoff after an empty or failed fetch, which prevents a busy loop if calls fail immediately. */
const IDLE_MS = 20;

/** Average number of fetches between a reader's random backward seeks, and the maximum seek distance in records. */
const READS_BEFORE_ASSIGN = 200;
const RECORDS_BACK_MAX = 2_000;

export interface WorkloadOptions {
  readonly recorder: Recorder;
  /**
   * The writers. Each writer produces to every partition, so that batches from different writers interleave on the
   * leader.
   */
  readonly writers: readonly Writer[];
  readonly readers: Reader;
  /** Readers that may fetch from followers, one per partition. */
  readonly followerReaders: readonly Reader[];
  /** Target rate in records per second, over all partitions. */
  readonly rate: number;
  /** Maximum total number of records to write. The writers stop at this limit. */
  readonly recordsMax: number;
}

export class Workload {
  readonly #options: WorkloadOptions;
  readonly #stop = new AbortController();
  readonly #loops: Promise<void>[] = [];
  #fail: (error: unknown) => void = () => undefined;
  /** Rejects if a reader or writer has an internal error. Never resolves. */
  readonly failed = new Promise<never>((_, reject) => (this.#fail = reject));

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.failed.catch(() => undefined);
    // Disable the max listeners warning, because every sleeping reader and writer adds an abort listener.
    setMaxListeners(0, this.#stop.signal);
    for (const { ref } of options.recorder.partitions) {
      options.writers.forEach((writer, i) => {
        this.#start(() => this.#write(ref.partition * options.writers.length + i, writer, ref));
      });
      this.#start(() => this.#read(LEADER_READER_BASE + ref.partition, options.readers, ref, false));
      const follower = options.followerReaders[ref.partition];
      if (follower !== undefined) {
        this.#start(() => this.#read(FOLLOWER_READER_BASE + ref.partition, follower, ref, true));
      }
    }
  }

  /** Stops the workload and resolves when all in-flight calls have completed. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.allSettled(this.#loops);
  }

  /** Sends batches until the workload stops. A value whose outcome is unknown is not sent again. */
  async #write(process: number, writer: Writer, ref: PartitionRef): Promise<void> {
    const { recorder, writers, rate, recordsMax } = this.#options;
    const ownRate = rate / (recorder.partitions.length * writers.length);
    /** In-flight sends, oldest first. They complete in this order. */
    const sends: Promise<void>[] = [];
    const rateLimiter = new RateLimiter(
      ownRate,
      performance.now() + (Math.random() * 1000) / BATCHES_PER_SECOND,
    );
    const sizeMax = Math.max(1, Math.ceil((2 * ownRate) / BATCHES_PER_SECOND) - 1);
    while (!this.#stop.signal.aborted && recorder.sent < recordsMax) {
      const count = 1 + Math.floor(Math.random() * sizeMax);
      await this.#sleep(rateLimiter.waitMs(performance.now(), count));
      if (this.#stop.signal.aborted) break;
      const send = recorder.send(process, writer, ref, count, sends.at(-1));
      send.catch(() => undefined); // Avoid an unhandled rejection. The promise is awaited below.
      sends.push(send);
      if (sends.length >= writer.inFlightMax) await sends.shift();
    }
    await Promise.all(sends);
  }

  /** Fetches continuously and occasionally seeks back to an earlier offset. */
  async #read(process: number, reader: Reader, ref: PartitionRef, allowFollower: boolean): Promise<void> {
    const { recorder } = this.#options;
    let position = 0;
    while (!this.#stop.signal.aborted) {
      const maxRecords = 1 + Math.floor(Math.random() * 500);
      const options: ReadOptions = {
        timeoutMs: CALL_TIMEOUT_MS,
        maxWaitMs: READ_WAIT_MS,
        maxRecords,
        allowFollower,
      };
      const { next } = await recorder.poll(process, reader, ref, position, options);
      if (next === position) await this.#sleep(IDLE_MS);
      position = next;
      if (Math.random() * READS_BEFORE_ASSIGN > 1) continue;
      position = Math.max(0, position - Math.floor(Math.random() * RECORDS_BACK_MAX));
      recorder.assign(process, ref);
    }
  }

  /** Sleeps for `ms` milliseconds or until the workload stops. */
  async #sleep(ms: number): Promise<void> {
    if (ms > 0) await pause(ms, undefined, { signal: this.#stop.signal }).catch(() => undefined);
  }

  #start(loop: () => Promise<void>): void {
    this.#loops.push(
      loop().catch((error: unknown) => {
        this.#fail(error);
        this.#stop.abort();
      }),
    );
  }
}
