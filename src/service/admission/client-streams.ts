/** The long streams of clients that one broker serves, bounded in number, and what ends them with it. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Clock } from '../../broker/base/clock.js';
import { ConsumeRoom } from './consume-room.js';
import { FetchRoom } from './fetch-room.js';
import { LongAnswers } from './long-answers.js';

/** Bytes of record batches that one broker has taken from clients and not answered; more are refused. */
export const UNANSWERED_BYTES_MAX = 134_217_728;
/** Produce streams, and consume streams, that one broker serves. */
const PRODUCE_STREAMS_MAX = 1_000;
/** Produce streams, and consume streams, that one broker serves. */
const CONSUME_STREAMS_MAX = 1_000;

/** A stream, as far as the end of its broker goes. */
export interface ClientStream {
  /** The broker stops in order: answers what it has taken, and ends. */
  stop(error: BellwetherError): void;
  /** The broker has failed: nothing that waits will be answered. */
  fail(error: BellwetherError): void;
}

/** The streams of one kind. */
export class OpenStreams {
  readonly #what: string;
  readonly #max: number;
  readonly #open = new Set<ClientStream>();
  #over: BellwetherError | undefined;

  constructor(what: string, max: number) {
    this.#what = what;
    this.#max = max;
  }

  get count(): number {
    return this.#open.size;
  }

  /**
   * Counts a stream in; the returned function counts it out again.
   *
   * @throws BellwetherError TOO_MANY_STREAMS, and what `stop` or `fail` was given.
   */
  add(stream: ClientStream): () => void {
    if (this.#over !== undefined) throw this.#over;
    if (this.#open.size >= this.#max) throw tooManyStreams(this.#what, this.#max);
    this.#open.add(stream);
    return () => {
      this.#open.delete(stream);
    };
  }

  stop(error: BellwetherError): void {
    this.#over ??= error;
    for (const stream of [...this.#open]) stream.stop(error);
  }

  fail(error: BellwetherError): void {
    this.#over ??= error;
    for (const stream of [...this.#open]) stream.fail(error);
  }
}

export class ClientStreams {
  readonly produce = new OpenStreams('produce', PRODUCE_STREAMS_MAX);
  readonly consume = new OpenStreams('consume', CONSUME_STREAMS_MAX);
  readonly consumeRoom: ConsumeRoom;
  readonly fetchRoom: FetchRoom;
  readonly longAnswers: LongAnswers;
  /** Bytes of batches that were taken from clients, on streams or not, and not answered. */
  unansweredBytes = 0;

  constructor(clock: Clock) {
    this.consumeRoom = new ConsumeRoom(clock);
    this.fetchRoom = new FetchRoom(clock);
    this.longAnswers = new LongAnswers(clock);
  }

  /** Ends all streams, and those to come: the broker stops. */
  stop(error: BellwetherError): void {
    this.produce.stop(error);
    this.consume.stop(error);
  }

  /** The same at once: the broker has failed. */
  fail(error: BellwetherError): void {
    this.produce.fail(error);
    this.consume.fail(error);
  }

  /**
   * Counts `bytes` while `work` is under way.
   *
   * @throws BellwetherError UNANSWERED_BYTES_EXCEEDED when that is too much; one alone always may.
   */
  async whileHeld<T>(bytes: number, work: () => Promise<T>): Promise<T> {
    const total = this.unansweredBytes + bytes;
    if (this.unansweredBytes > 0 && total > UNANSWERED_BYTES_MAX) throw tooManyBytes(total);
    this.unansweredBytes = total;
    try {
      return await work();
    } finally {
      this.unansweredBytes -= bytes;
    }
  }
}

function tooManyStreams(what: string, max: number): BellwetherError {
  return new BellwetherError(
    'TOO_MANY_STREAMS',
    `this broker serves ${String(max)} ${what} streams already`,
    {
      metadata: { streams_max: String(max), kind: what },
    },
  );
}

function tooManyBytes(bytes: number): BellwetherError {
  const max = UNANSWERED_BYTES_MAX;
  return new BellwetherError(
    'UNANSWERED_BYTES_EXCEEDED',
    `this broker would hold ${String(bytes)} bytes of unanswered writes, and may hold ${String(max)}`,
    { metadata: { unanswered_bytes: String(bytes), max_bytes: String(max) } },
  );
}
