/** Enforces a producer's buffer limit. When the buffer is full, sends wait for buffer space in FIFO order. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { PendingBatch } from './pending-batch.js';

/** Maximum number of sends that can wait for buffer space. Waiting records do not count toward the buffer limit. */
const WAITING_SENDS_MAX = 10_000;

/** Location of a buffered record: its partition, its batch and its index in the batch. */
export interface BufferedRecord {
  readonly partition: number;
  readonly batch: PendingBatch;
  readonly index: number;
}

interface WaitingSend {
  /** Tries to buffer the record. Returns undefined if the send must keep waiting. */
  readonly take: () => BufferedRecord | undefined;
  readonly deadlineMs: number;
  readonly resolve: (taken: BufferedRecord) => void;
  readonly reject: (error: BellwetherError) => void;
}

/** Tracks the total memory used by a producer's batches. This class does not store the records. */
export class SendBuffer {
  readonly #bytesMax: number;
  readonly #bytesOf = new Map<PendingBatch, number>();
  #bytes = 0;
  #waiting: WaitingSend[] = [];
  #isAdmitting = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get hasWaiters(): boolean {
    return this.#waiting.length > 0;
  }

  /** All pending batches (not yet acknowledged or failed). */
  get batches(): PendingBatch[] {
    return [...this.#bytesOf.keys()];
  }

  /**
   * Returns whether the buffer has space for `bytes` additional bytes. An empty buffer accepts any record, even a
   * record that exceeds the buffer limit.
   */
  hasSpace(bytes: number): boolean {
    return this.#bytes === 0 || this.#bytes + bytes <= this.#bytesMax;
  }

  add(batch: PendingBatch, bytes: number): void {
    this.#bytes += bytes;
    this.#bytesOf.set(batch, (this.#bytesOf.get(batch) ?? 0) + bytes);
  }

  /** Frees the buffer space of a completed batch and admits waiting sends. */
  release(batch: PendingBatch): void {
    this.#bytes -= this.#bytesOf.get(batch) ?? 0;
    this.#bytesOf.delete(batch);
    this.admit();
  }

  /** Adds a send to the end of the wait queue. Resolves when `take` has buffered the record. */
  wait(take: () => BufferedRecord | undefined, deadlineMs: number): Promise<BufferedRecord> {
    if (this.#waiting.length >= WAITING_SENDS_MAX) {
      const message = `the producer buffer is full (${this.#bytes} bytes) and the limit of ${WAITING_SENDS_MAX} waiting sends has been reached`;
      const metadata = { buffer_bytes: String(this.#bytes), sends_max: String(WAITING_SENDS_MAX) };
      return Promise.reject(new BellwetherError('SEND_BUFFER_FULL', message, { metadata }));
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ take, deadlineMs, resolve, reject });
    });
  }

  /** Buffers the waiting sends in FIFO order. Stops at the first send that does not fit. */
  admit(): void {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    let admitted = 0;
    for (const { take, resolve, reject } of this.#waiting) {
      try {
        const taken = take();
        if (taken === undefined) break;
        resolve(taken);
      } catch (error) {
        // The record is invalid, or the metadata lookup for its topic failed.
        reject(asError(error));
      }
      admitted += 1;
    }
    this.#waiting = this.#waiting.slice(admitted);
    this.#isAdmitting = false;
  }

  /** Rejects the waiting sends whose deadline has passed. */
  expire(nowMs: number): void {
    const [first] = this.#waiting;
    if (first === undefined || first.deadlineMs > nowMs) return;
    const expired = this.#waiting.filter(({ deadlineMs }) => deadlineMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ deadlineMs }) => deadlineMs > nowMs);
    const message = 'timed out waiting for space in the producer buffer';
    for (const { reject } of expired) reject(new BellwetherError('SEND_TIMEOUT', message));
  }

  /** Rejects all waiting sends with `error`. */
  rejectAll(error: BellwetherError): void {
    for (const { reject } of this.#waiting.splice(0)) reject(error);
  }
}

function asError(error: unknown): BellwetherError {
  return error instanceof BellwetherError
    ? error
    : new BellwetherError('INTERNAL', String(error), { cause: error });
}
