/**
 * Tracks the long-lived client streams of a broker and limits the number of open streams. Closes the streams when
 * the broker stops or fails.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Clock } from '../../broker/base/clock.js';
import { ConsumeMemoryBudget } from './consume-memory-budget.js';
import { FetchMemoryBudget } from './fetch-memory-budget.js';
import { LargeResponseQueue } from './large-response-queue.js';

/**
 * Maximum total size of the record batches in a broker's in-flight produce requests. Requests that would exceed
 * this limit are rejected.
 */
export const IN_FLIGHT_BYTES_MAX = 134_217_728;
/** Maximum number of open produce streams on one broker. */
const PRODUCE_STREAMS_MAX = 1_000;
/** Maximum number of open consume streams on one broker. */
const CONSUME_STREAMS_MAX = 1_000;

/** The shutdown callbacks of a client stream. */
export interface ClientStream {
  /** Called on graceful shutdown. The stream responds to its pending requests and then closes. */
  stop(error: BellwetherError): void;
  /** Called when the broker has failed. The stream closes without responding to pending requests. */
  fail(error: BellwetherError): void;
}

/** The open streams of one kind, produce or consume. */
export class OpenStreams {
  readonly #kind: string;
  readonly #max: number;
  readonly #open = new Set<ClientStream>();
  #closeError: BellwetherError | undefined;

  constructor(what: string, max: number) {
    this.#kind = what;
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
    if (this.#closeError !== undefined) throw this.#closeError;
    if (this.#open.size >= this.#max) throw tooManyStreams(this.#kind, this.#max);
    this.#open.add(stream);
    return () => {
      this.#open.delete(stream);
    };
  }

  stop(error: BellwetherError): void {
    this.#closeError ??= error;
    for (const stream of [...this.#open]) stream.stop(error);
  }

  fail(error: BellwetherError): void {
    this.#closeError ??= error;
    for (const stream of [...this.#open]) stream.fail(error);
  }
}

export class ClientStreams {
  readonly produce = new OpenStreams('produce', PRODUCE_STREAMS_MAX);
  readonly consume = new OpenStreams('consume', CONSUME_STREAMS_MAX);
  readonly consumeBudget: ConsumeMemoryBudget;
  readonly fetchBudget: FetchMemoryBudget;
  readonly largeResponses: LargeResponseQueue;
  /**
   * Total size of the record batches in produce requests that are awaiting a response. Includes streaming and unary
   * requests.
   */
  inFlightBytes = 0;

  constructor(clock: Clock) {
    this.consumeBudget = new ConsumeMemoryBudget(clock);
    this.fetchBudget = new FetchMemoryBudget(clock);
    this.largeResponses = new LargeResponseQueue(clock);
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
   * Runs `work` and counts `bytes` as in flight until `work` completes.
   *
   * @throws BellwetherError UNANSWERED_BYTES_EXCEEDED if the in-flight limit would be exceeded. A request is always
   * admitted if no other request is in flight.
   */
  async withInFlightBytes<T>(bytes: number, work: () => Promise<T>): Promise<T> {
    const total = this.inFlightBytes + bytes;
    if (this.inFlightBytes > 0 && total > IN_FLIGHT_BYTES_MAX) throw tooManyBytes(total);
    this.inFlightBytes = total;
    try {
      return await work();
    } finally {
      this.inFlightBytes -= bytes;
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
  const max = IN_FLIGHT_BYTES_MAX;
  return new BellwetherError(
    'UNANSWERED_BYTES_EXCEEDED',
    `in-flight produce requests would total ${String(bytes)} bytes, which exceeds this broker's limit of ${String(max)} bytes`,
    { metadata: { unanswered_bytes: String(bytes), max_bytes: String(max) } },
  );
}
