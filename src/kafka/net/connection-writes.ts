/** The writes of one connection: appended, partition by partition, in the order in which they came. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Caller } from '../../service/call/operation.js';
import type { ProduceOutcome } from '../../service/records/produce-lanes.js';
import type { ProduceRequest } from '../../service/records/records.js';
import type { Service } from '../../service/service.js';

type Stream = Awaited<ReturnType<Service['openProduceStream']>>;

/** The connection, as far as writes steer it. */
export interface WritingConnection {
  readonly caller: Caller;
  /** True while the client does not read its answers. */
  readonly isFull: boolean;
  /** No more requests are to be taken, until `resume`. */
  pause(): void;
  resume(): void;
  /** To be closed once everything is answered. */
  end(): void;
}

export class ConnectionWrites {
  readonly #service: Service;
  readonly #connection: WritingConnection;
  readonly #waiting = new Map<number, (outcome: ProduceOutcome) => void>();
  #nextId = 0;
  /** Opened with the first write: brokers bound how many there are. */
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
        (stream) => stream.take({ id, request, timeoutMs }),
        (error: unknown) => {
          this.#stream = undefined;
          this.#answer(
            id,
            error instanceof BellwetherError ? error : new BellwetherError('INTERNAL', String(error)),
          );
        },
      );
    });
  }

  /** How long the client is asked to pause. */
  async throttleMs(): Promise<number> {
    const stream = await this.#stream?.catch(() => undefined);
    return stream?.throttleMs ?? 0;
  }

  /** The client has read answers. */
  pace(): void {
    void this.#stream?.then(
      (stream) => stream.pace(),
      () => undefined,
    );
  }

  /** The connection is gone. */
  lost(): void {
    void this.#stream?.then(
      (stream) => stream.lost(),
      () => undefined,
    );
  }

  /** Another user calls from now on; nothing is under way. */
  renew(): void {
    this.lost();
    this.#stream = undefined;
  }

  #open(): Promise<Stream> {
    const connection = this.#connection;
    const client = {
      get isFull() {
        return connection.isFull;
      },
      answer: (id: number, outcome: ProduceOutcome) => this.#answer(id, outcome),
      pause: () => connection.pause(),
      resume: () => connection.resume(),
      close: () => connection.end(),
    };
    return this.#service.openProduceStream(connection.caller, client, { timeoutMs: Infinity });
  }

  #answer(id: number, outcome: ProduceOutcome): void {
    const resolve = this.#waiting.get(id);
    this.#waiting.delete(id);
    resolve?.(outcome);
  }
}
