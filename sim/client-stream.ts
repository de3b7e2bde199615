/** A bidirectional stream from a client to a broker. It preserves order and closes when either side goes away. */

import type { Caller } from '../src/service/call/operation.js';
import type { Service } from '../src/service/service.js';
import type { SimProcess } from './runtime/process.js';
import { OUTSIDE, type Owner, type Scheduler } from './runtime/scheduler.js';

/** Delivers a message to the client by running `run` after the network delay. */
export type Deliver = (run: () => void) => void;

/** Broker-side handler for a new stream. Resolves with a callback to invoke when the client disconnects. */
export type ServeStream = (service: Service, caller: Caller, deliver: Deliver) => Promise<() => void>;

export class ClientStream {
  readonly #scheduler: Scheduler;
  readonly #process: SimProcess;
  readonly #drawDelayMs: () => number;
  readonly #serve: (serve: ServeStream, deliver: Deliver) => Promise<() => void>;
  #lastMs = 0;
  #isClosed = false;
  /** Broker-side callback to invoke when the client disconnects. */
  #onDisconnect: () => void = () => undefined;

  constructor(
    scheduler: Scheduler,
    process: SimProcess,
    drawDelayMs: () => number,
    serve: (serve: ServeStream, deliver: Deliver) => Promise<() => void>,
  ) {
    this.#scheduler = scheduler;
    this.#process = process;
    this.#drawDelayMs = drawDelayMs;
    this.#serve = serve;
  }

  /** Whether the broker is up and the client has not closed the stream. */
  get isUp(): boolean {
    return !this.#isClosed && this.#process.isUp;
  }

  /** @param onRejected Called with the error if the broker rejects the stream. */
  open(serve: ServeStream, onRejected: (error: unknown) => void): void {
    const deliver: Deliver = (run) => {
      this.#send(OUTSIDE, () => {
        if (!this.#isClosed) run();
      });
    };
    this.#send(this.#process, () => {
      this.#serve(serve, deliver).then(
        (onDisconnect) => {
          this.#onDisconnect = onDisconnect;
          if (this.#isClosed) onDisconnect();
        },
        (error: unknown) => deliver(() => onRejected(error)),
      );
    });
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#send(this.#process, () => this.#onDisconnect());
  }

  #send(to: Owner, run: () => void): void {
    const { nowMs } = this.#scheduler;
    this.#lastMs = Math.max(this.#lastMs, nowMs + this.#drawDelayMs());
    this.#scheduler.after(this.#lastMs - nowMs, to, run);
  }
}
