/**
 * Tracks the long-lived client streams of a broker and limits the number of open streams. Closes the streams when
 * the broker stops or fails.
 */

import { MemoryBudget } from '../../base/memory-pool.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { ConsumeMemoryBudget } from './consume-memory-budget.js';
import { FetchMemoryBudget } from './fetch-memory-budget.js';
import { LargeResponseQueue } from './large-response-queue.js';
import { ProduceQueue, type QueueBroker } from './produce-queue.js';

/**
 * A broker accepts one gRPC stream for this many bytes of the `produce` or `consume` memory budget. The limit bounds
 * the memory of the stream objects. An idle stream uses none of the budget itself.
 */
const BUDGET_BYTES_PER_STREAM = 4_096;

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
  /** Number of open streams that count against `#max`. */
  #limitedCount = 0;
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
   * @param isLimited False for a stream that is already bounded by a listener's connection limit.
   * @throws BellwetherError TOO_MANY_STREAMS, or the error that was passed to `stop` or `fail`.
   */
  add(stream: ClientStream, isLimited = true): () => void {
    if (this.#closeError !== undefined) throw this.#closeError;
    if (isLimited && this.#limitedCount >= this.#max) throw tooManyStreams(this.#kind, this.#max);
    this.#open.add(stream);
    if (isLimited) this.#limitedCount += 1;
    return () => {
      if (this.#open.delete(stream) && isLimited) this.#limitedCount -= 1;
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
  readonly produce: OpenStreams;
  readonly consume: OpenStreams;
  readonly produceQueue: ProduceQueue;
  readonly consumeBudget: ConsumeMemoryBudget;
  readonly fetchBudget: FetchMemoryBudget;
  /** Bounds the partitions that Kafka connections keep between fetches. Its limit equals that of the `fetch` budget. */
  readonly readSetBudget: MemoryBudget;
  readonly largeResponses: LargeResponseQueue;

  constructor(broker: QueueBroker) {
    const { clock, tasks } = broker;
    const { produce, consume, fetch } = broker.memory.budgets;
    this.produce = new OpenStreams('produce', Math.floor(produce.limitBytes / BUDGET_BYTES_PER_STREAM));
    this.consume = new OpenStreams('consume', Math.floor(consume.limitBytes / BUDGET_BYTES_PER_STREAM));
    this.produceQueue = new ProduceQueue(broker);
    this.consumeBudget = new ConsumeMemoryBudget(consume, tasks);
    this.fetchBudget = new FetchMemoryBudget(fetch, clock);
    this.readSetBudget = new MemoryBudget(fetch.limitBytes);
    this.largeResponses = new LargeResponseQueue(tasks);
  }

  /** Total size of the record batches in unary and streaming produce requests that are in flight. */
  get inFlightBytes(): number {
    return this.produceQueue.batchBytes;
  }

  /** Closes all streams gracefully and rejects new ones. Called when the broker shuts down. */
  stop(error: BellwetherError): void {
    this.produce.stop(error);
    this.produceQueue.stop(error);
    this.consume.stop(error);
  }

  /** Closes all streams immediately and rejects new ones. Called when the broker has failed. */
  fail(error: BellwetherError): void {
    this.produce.fail(error);
    this.produceQueue.stop(error);
    this.consume.fail(error);
  }
}

function tooManyStreams(what: string, max: number): BellwetherError {
  return new BellwetherError(
    'TOO_MANY_STREAMS',
    `this broker has reached its limit of ${String(max)} ${what} streams: close unused clients or increase --memory-pool-bytes`,
    {
      metadata: { streams_max: String(max), kind: what },
    },
  );
}
