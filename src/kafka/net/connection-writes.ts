/**
 * Forwards a connection's Produce requests to a produce stream. The stream appends each partition's batches in
 * arrival order.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Caller } from '../../service/call/operation.js';
import type { ProduceOutcome } from '../../service/records/produce-lanes.js';
import type { ProduceRequest } from '../../service/records/records.js';
import type { Service } from '../../service/service.js';

type Stream = Awaited<ReturnType<Service['openProduceStream']>>;

/** The connection operations that the produce path uses for backpressure and shutdown. */
export interface WritingConnection {
  readonly caller: Caller;
  /** Whether the send buffer is full because the client is not reading its responses. */
  readonly isFull: boolean;
  /** Stops accepting requests until `resume` is called. */
  pause(): void;
  resume(): void;
  /** Closes the connection after all pending responses have been sent. */
  end(): void;
}

export class ConnectionWrites {
  readonly #service: Service;
  readonly #connection: WritingConnection;
  readonly #waiting = new Map<number, (outcome: ProduceOutcome) => void>();
  #nextId = 0;
  /** The produce stream. Opened on the first write. */
  #stream: Promise<Stream> | undefined;

  constructor(service: Service, connection: WritingConnection) {
    this.#service = service;
    this.#connection = connection;
  }

  write(request: ProduceRequest, timeoutMs: number): Promise<ProduceOutcome> {
    this.#stream ??= this.#open();
    const id = this.#nextId;
    this.#nextId += 1;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      this.#stream?.then(
        (stream) => stream.enqueue({ id, request, timeoutMs }),
        (error: unknown) => {
          this.#stream = undefined;
          this.#complete(
            id,
            error instanceof BellwetherError ? error : new BellwetherError('INTERNAL', String(error)),
          );
        },
      );
    });
  }

  /** Returns the quota throttle time to report to the client, in milliseconds. */
  async throttleMs(): Promise<number> {
    const stream = await this.#stream?.catch(() => undefined);
    return stream?.throttleMs ?? 0;
  }

  /** Re-evaluates backpressure after the client has read pending responses. */
  pace(): void {
    void this.#stream?.then(
      (stream) => stream.updateFlowControl(),
      () => undefined,
    );
  }

  /** Notifies the produce stream that the connection has closed. */
  lost(): void {
    void this.#stream?.then(
      (stream) => stream.lost(),
      () => undefined,
    );
  }

  /** Discards the produce stream after the connection's user has changed. No writes may be in flight. */
  reset(): void {
    this.lost();
    this.#stream = undefined;
  }

  #open(): Promise<Stream> {
    const connection = this.#connection;
    const client = {
      ownsConnection: true,
      get isFull() {
        return connection.isFull;
      },
      respond: (id: number, outcome: ProduceOutcome) => this.#complete(id, outcome),
      pause: () => connection.pause(),
      resume: () => connection.resume(),
      close: () => connection.end(),
    };
    return this.#service.openProduceStream(connection.caller, client, { timeoutMs: Infinity });
  }

  #complete(id: number, outcome: ProduceOutcome): void {
    const resolve = this.#waiting.get(id);
    this.#waiting.delete(id);
    resolve?.(outcome);
  }
}
