/** Runs decompression jobs on one worker thread, which starts on demand and stops when it is idle. */
import { Worker } from 'node:worker_threads';
import type { DecompressionJob, JobResult } from './decompression-job.js';

/** Idle time after which the thread stops. WebAssembly memory never shrinks, so only stopping releases it. */
const IDLE_MS = 10_000;

export class DecompressionThread {
  readonly #entryPoint: URL;
  readonly #onFailure: (error: unknown) => void;
  #worker: Worker | undefined;
  #respond: ((result: JobResult | undefined) => void) | undefined;
  /** Stops an idle thread, or ends the backoff after a failure. */
  #timer: NodeJS.Timeout | undefined;
  #isBackingOff = false;

  constructor(entryPoint: URL, onFailure: (error: unknown) => void) {
    this.#entryPoint = entryPoint;
    this.#onFailure = onFailure;
  }

  /**
   * Runs a job. The previous job must have finished. Resolves with undefined if the thread cannot start or has
   * crashed. In that case, no thread is started for `IDLE_MS`.
   */
  run(job: DecompressionJob): Promise<JobResult | undefined> {
    if (this.#isBackingOff) return Promise.resolve(undefined);
    clearTimeout(this.#timer);
    return new Promise((resolve) => {
      this.#respond = resolve;
      try {
        this.#worker ??= this.#start();
        this.#worker.ref();
        // Sending the view itself would copy the entire buffer that contains it.
        const records = new Uint8Array(job.records);
        this.#worker.postMessage({ ...job, records }, [records.buffer]);
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  /** Stops the thread. No job may be running. */
  async stop(): Promise<void> {
    clearTimeout(this.#timer);
    this.#isBackingOff = false;
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.terminate();
  }

  #start(): Worker {
    // Options of the host process, such as --input-type and --import, must not apply to the worker.
    const worker = new Worker(this.#entryPoint, { execArgv: [] });
    const fail = (error: unknown): void => {
      if (this.#worker === worker) this.#fail(error);
    };
    worker.on('message', (result: JobResult) => {
      if (this.#worker === worker) this.#finish(result);
    });
    worker.on('error', fail).on('messageerror', fail);
    worker.on('exit', (code) => fail(new Error(`the thread exited with code ${code}`)));
    return worker;
  }

  #fail(error: unknown): void {
    void this.stop();
    this.#isBackingOff = true;
    this.#onFailure(error);
    this.#finish(undefined);
  }

  #finish(result: JobResult | undefined): void {
    this.#worker?.unref();
    this.#timer = setTimeout(() => void this.stop(), IDLE_MS).unref();
    this.#respond?.(result);
    this.#respond = undefined;
  }
}
