/** Manages a producer's streams, one per leader, and the partition queues that are waiting for capacity on them. */
import type { Connection } from '../network/broker-pool.js';
import type { Lifetime } from '../base/lifetime.js';
import type { Pumped } from './queue-context.js';
import { ProduceStream } from './produce-stream.js';

interface Lane {
  readonly stream: ProduceStream;
  /** Waiting queues whose next batch is full. */
  readonly full: Set<Pumped>;
  /** Waiting queues whose next batch can still accept records. */
  readonly growing: Set<Pumped>;
}

/** Opens produce streams on demand. */
export class LeaderStreams {
  readonly #lifetime: Lifetime;
  readonly #dial: (address: string, timeoutMs: number) => Promise<Connection>;
  readonly #lanes = new Map<string, Lane>();

  constructor(lifetime: Lifetime, dial: (address: string, timeoutMs: number) => Promise<Connection>) {
    this.#lifetime = lifetime;
    this.#dial = dial;
  }

  /**
   * Returns the stream to `address`, opening it if necessary.
   *
   * @throws BellwetherError CONNECTION_FAILED if the broker cannot be reached within `timeoutMs`.
   */
  async open(address: string, timeoutMs: number): Promise<ProduceStream> {
    const before = this.#lanes.get(address);
    if (before?.stream.isOpen === true) return before.stream;
    const connection = await this.#dial(address, timeoutMs);
    this.#lifetime.check();
    const meanwhile = this.#lanes.get(address);
    if (meanwhile?.stream.isOpen === true) return meanwhile.stream;
    const stream = new ProduceStream(this.#lifetime, connection, () => this.#hasRoom(lane));
    const lane: Lane = { stream, full: new Set(), growing: new Set() };
    this.#lanes.set(address, lane);
    return stream;
  }

  /** Schedules `queue` to be drained when `stream` has capacity. */
  whenRoom(stream: ProduceStream, queue: Pumped, canGrow: boolean): void {
    const lane = this.#lanes.get(stream.address);
    if (lane?.stream !== stream) return;
    (canGrow ? lane.growing : lane.full).add(queue);
  }

  /** Half-closes every stream. */
  end(): void {
    for (const { stream } of this.#lanes.values()) stream.end();
    this.#lanes.clear();
  }

  #hasRoom(lane: Lane): void {
    const { stream, full, growing } = lane;
    if (!stream.isOpen && this.#lanes.get(stream.address) === lane) this.#lanes.delete(stream.address);
    release(full, () => !stream.isOpen || stream.hasRoom(false));
    release(growing, () => !stream.isOpen || stream.hasRoom(true));
  }
}

/**
 * Drains waiting queues in FIFO order while the stream has capacity. A queue that must wait again moves to the
 * back.
 */
function release(queues: Set<Pumped>, hasRoom: () => boolean): void {
  for (let left = queues.size; left > 0 && hasRoom(); left -= 1) {
    const [queue] = queues;
    if (queue === undefined) return;
    queues.delete(queue);
    queue.pump();
  }
}
