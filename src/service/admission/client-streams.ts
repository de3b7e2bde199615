/**
 * Tracks the long-lived client streams of a broker, limits their number, and closes them when the broker stops or
 * fails.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Clock } from '../../broker/base/clock.js';
import { ConsumeRoom } from './consume-room.js';
import { FetchRoom } from './fetch-room.js';
import { LongAnswers } from './long-answers.js';

/** Maximum bytes of record batches in in-flight produce requests on one broker. Further requests are rejected. */
export const UNANSWERED_BYTES_MAX = 134_217_728;
/** Maximum number of open produce streams on one broker. */
const PRODUCE_STREAMS_MAX = 1_000;
/** Maximum number of open consume streams on one broker. */
const CONSUME_STREAMS_MAX = 1_000;

/** The shutdown callbacks of a client stream. */
export interface ClientStream {
  /** Called on graceful shutdown. The stream responds to the requests that it has accepted and then closes. */
  stop(error: BellwetherError): void;
  /** Called when the broker has failed. The stream closes without responding to pending requests. */
  fail(error: BellwetherError): void;
}

/** The open streams of one kind, produce or consume. */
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
   * Registers a stream and returns a function that unregisters it.
   *
   * @throws BellwetherError TOO_MANY_STREAMS, or the error that was passed to `stop` or `fail`.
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
  /** Bytes of record batches in produce requests, streaming or unary, that are awaiting a response. */
  unansweredBytes = 0;

  constructor(clock: Clock) {
    this.consumeRoom = new ConsumeRoom(clock);
    this.fetchRoom = new FetchRoom(clock);
    this.longAnswers = new LongAnswers(clock);
  }

  /** Closes all streams gracefully and rejects new ones. Called when the broker shuts down. */
  stop(error: BellwetherError): void {
    this.produce.stop(error);
    this.consume.stop(error);
  }

  /** Closes all streams immediately and rejects new ones. Called when the broker has failed. */
  fail(error: BellwetherError): void {
    this.produce.fail(error);
    this.consume.fail(error);
  }

  /**
   * Runs `work` and counts `bytes` as in flight until it completes.
   *
   * @throws BellwetherError UNANSWERED_BYTES_EXCEEDED if the limit would be exceeded. A request is always admitted
   * if no other is in flight.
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
    `this broker has reached its limit of ${String(max)} ${what} streams`,
    {
      metadata: { streams_max: String(max), kind: what },
    },
  );
}

function tooManyBytes(bytes: number): BellwetherError {
  const max = UNANSWERED_BYTES_MAX;
  return new BellwetherError(
    'UNANSWERED_BYTES_EXCEEDED',
    `in-flight produce requests would total ${String(bytes)} bytes, which exceeds this broker's limit of ${String(max)} bytes`,
    { metadata: { unanswered_bytes: String(bytes), max_bytes: String(max) } },
  );
}
