/**
 * Manages a producer's streams, one per leader. Also tracks the partition queues that are waiting for stream
 * capacity.
 */
import type { Connection } from '../network/broker-pool.js';
import type { Lifetime } from '../base/lifetime.js';
import type { DrainableQueue } from './queue-context.js';
import { ProduceStream } from './produce-stream.js';

interface StreamState {
  readonly stream: ProduceStream;
  /** Waiting queues whose next batch is full. */
  readonly full: Set<DrainableQueue>;
  /** Waiting queues whose next batch can still accept records. */
  readonly growing: Set<DrainableQueue>;
}

/** Opens produce streams on demand. */
export class LeaderStreams {
  readonly #lifetime: Lifetime;
  readonly #dial: (address: string, timeoutMs: number) => Promise<Connection>;
  readonly #streams = new Map<string, StreamState>();

  constructor(lifetime: Lifetime, dial: (address: string, timeoutMs: number) => Promise<Connection>) {
    this.#lifetime = lifetime;
    this.#dial = dial;
  }

  /**
   * Returns the produce stream to `address`, opening a stream if necessary.
   *
   * @throws BellwetherError CONNECTION_FAILED if the broker cannot be reached within `timeoutMs`.
   */
  async open(address: string, timeoutMs: number): Promise<ProduceStream> {
    const before = this.#streams.get(address);
    if (before?.stream.isOpen === true) return before.stream;
    const connection = await this.#dial(address, timeoutMs);
    this.#lifetime.check();
    const meanwhile = this.#streams.get(address);
    if (meanwhile?.stream.isOpen === true) return meanwhile.stream;
    const stream = new ProduceStream(this.#lifetime, connection, () => this.#onCapacity(state));
    const state: StreamState = { stream, full: new Set(), growing: new Set() };
    this.#streams.set(address, state);
    return stream;
  }

  /** Schedules `queue` to be drained when `stream` has capacity. */
  drainWhenWritable(stream: ProduceStream, queue: DrainableQueue, canGrow: boolean): void {
    const state = this.#streams.get(stream.address);
    if (state?.stream !== stream) return;
    (canGrow ? state.growing : state.full).add(queue);
  }

  /** Half-closes every stream. */
  end(): void {
    for (const { stream } of this.#streams.values()) stream.end();
    this.#streams.clear();
  }

  #onCapacity(state: StreamState): void {
    const { stream, full, growing } = state;
    if (!stream.isOpen && this.#streams.get(stream.address) === state) this.#streams.delete(stream.address);
    release(full, () => !stream.isOpen || stream.hasCapacity(false));
    release(growing, () => !stream.isOpen || stream.hasCapacity(true));
  }
}

/**
 * Drains waiting partition queues in FIFO order while the stream has capacity. A queue that must wait again moves
 * to the end of the waiting list.
 */
function release(queues: Set<DrainableQueue>, hasCapacity: () => boolean): void {
  for (let left = queues.size; left > 0 && hasCapacity(); left -= 1) {
    const [queue] = queues;
    if (queue === undefined) return;
    queues.delete(queue);
    queue.drain();
  }
}
