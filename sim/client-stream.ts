/** A stream that a client has opened to a broker: in order both ways, and gone with either end. */

import type { Caller } from '../src/service/call/operation.js';
import type { Service } from '../src/service/service.js';
import type { SimProcess } from './process.js';
import { OUTSIDE, type Owner, type Scheduler } from './scheduler.js';

/** Brings something to the client. */
export type Tell = (run: () => void) => void;

/** What the broker does with a new stream. Resolves with what is to be called there once the client is gone. */
export type ServeStream = (service: Service, caller: Caller, tell: Tell) => Promise<() => void>;

export class ClientStream {
  readonly #scheduler: Scheduler;
  readonly #process: SimProcess;
  readonly #drawDelayMs: () => number;
  readonly #serve: (serve: ServeStream, tell: Tell) => Promise<() => void>;
  #lastMs = 0;
  #isClosed = false;
  /** To be called at the broker. */
  #lost: () => void = () => undefined;

  constructor(
    scheduler: Scheduler,
    process: SimProcess,
    drawDelayMs: () => number,
    serve: (serve: ServeStream, tell: Tell) => Promise<() => void>,
  ) {
    this.#scheduler = scheduler;
    this.#process = process;
    this.#drawDelayMs = drawDelayMs;
    this.#serve = serve;
  }

  /** False once the broker is gone, or the client has closed it. */
  get isUp(): boolean {
    return !this.#isClosed && this.#process.isUp;
  }

  /** @param refused Told of the error with which the broker did not take the stream. */
  open(serve: ServeStream, refused: (error: unknown) => void): void {
    const tell: Tell = (run) => {
      this.#send(OUTSIDE, () => {
        if (!this.#isClosed) run();
      });
    };
    this.#send(this.#process, () => {
      this.#serve(serve, tell).then(
        (lost) => {
          this.#lost = lost;
          if (this.#isClosed) lost();
        },
        (error: unknown) => tell(() => refused(error)),
      );
    });
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#send(this.#process, () => this.#lost());
  }

  #send(to: Owner, run: () => void): void {
    const { nowMs } = this.#scheduler;
    this.#lastMs = Math.max(this.#lastMs, nowMs + this.#drawDelayMs());
    this.#scheduler.after(this.#lastMs - nowMs, to, run);
  }
}
