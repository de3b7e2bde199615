/** How simulated clients reach brokers: a call takes its time, may be lost with its broker, and has a deadline. */

import type { Broker } from '../src/broker/broker.js';
import { BellwetherError } from '../src/errors/bellwether-error.js';
import type { BrokerId } from '../src/raft/types.js';
import type { Caller, CallOptions } from '../src/service/call/operation.js';
import { createService, type Service } from '../src/service/service.js';
import { holds } from './checkers/violation.js';
import { ClientStream } from './client-stream.js';
import type { SimProcess } from './process.js';
import type { Random } from './random.js';
import { OUTSIDE, type Owner, type Scheduler } from './scheduler.js';
import { ClientState } from '../src/service/admission/client-state.js';

/** Mean one-way delay between a client and a broker. */
const DELAY_MS = 0.4;
/** How much longer than its own timeout a client waits for a broker's answer. */
const PATIENCE_MS = 500;

/** A slow clock stretches a deadline. */
const CLOCK_SLACK = 1.3;
/** How long after its deadline a broker may take to say so. */
const ANSWER_MS_MAX = 600;

const CALLER: Caller = { address: 'simulated' };

/** What a broker is to do; it has the time of the call for it. */
export type Serve<T> = (service: Service, caller: Caller, options: CallOptions) => Promise<T>;

/** A call that a broker has taken. */
interface Served {
  readonly process: SimProcess;
  /** In the broker's own running time. */
  readonly sinceMs: number;
  readonly timeoutMs: number;
}

export class ClientPort {
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #processOf: (id: BrokerId) => SimProcess | undefined;
  readonly #services = new WeakMap<Broker, Service>();
  /** Calls that a broker has taken and not answered, with the broker's process. */
  readonly #served = new Map<object, Served>();

  constructor(scheduler: Scheduler, random: Random, processOf: (id: BrokerId) => SimProcess | undefined) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#processOf = processOf;
  }

  /** Calls that live brokers have not answered. */
  get unanswered(): number {
    let count = 0;
    for (const { process } of this.#served.values()) if (process.state !== 'dead') count += 1;
    return count;
  }

  /** I19: a broker that runs answers each call within the time that it was given. */
  checkAnswers(): void {
    for (const [token, { process, sinceMs, timeoutMs }] of this.#served) {
      if (!process.isUp) {
        this.#served.delete(token);
        continue;
      }
      const ms = process.activeMs - sinceMs;
      const facts = { broker: process.id, ms, timeoutMs };
      holds(ms <= timeoutMs * CLOCK_SLACK + ANSWER_MS_MAX, 'I19', 'a call is answered in its time', facts);
    }
  }

  get nowMs(): number {
    return this.#scheduler.nowMs;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#scheduler.after(ms, OUTSIDE, resolve);
    });
  }

  /** Tells whether the process that runs at a broker now is still there, as a connection to it does. */
  connect(to: BrokerId): () => boolean {
    const process = this.#processOf(to);
    return () => process?.isUp === true;
  }

  /** A stream to a broker, not opened yet; undefined where none runs. */
  stream(to: BrokerId): ClientStream | undefined {
    const process = this.#processOf(to);
    const broker = process?.broker;
    if (process?.isUp !== true || broker === undefined) return undefined;
    return new ClientStream(
      this.#scheduler,
      process,
      () => this.#drawDelayMs(),
      async (serve, tell) => serve(this.#serviceOf(broker), CALLER, tell),
    );
  }

  #serviceOf(broker: Broker): Service {
    const service = this.#services.get(broker) ?? createService(broker, new ClientState(broker));
    this.#services.set(broker, service);
    return service;
  }

  #drawDelayMs(): number {
    return DELAY_MS * (0.5 + this.#random.exponential(0.5));
  }

  /** Has a broker do something and brings the result back. Rejects with a BellwetherError. */
  call<T>(to: BrokerId, timeoutMs: number, serve: Serve<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const wire = (run: () => void, owner: Owner = OUTSIDE): void => {
        this.#scheduler.after(this.#drawDelayMs(), owner, run);
      };
      const process = this.#processOf(to);
      if (process?.broker === undefined || !process.isUp) {
        wire(() => reject(new BellwetherError('CONNECTION_FAILED', `${to} is not running`)));
        return;
      }
      const { broker } = process;
      const cancel = this.#scheduler.after(timeoutMs + PATIENCE_MS, OUTSIDE, () =>
        reject(new BellwetherError('REQUEST_TIMEOUT', `${to} has not answered`)),
      );
      const token = {};
      const answer = (settle: () => void): void => {
        this.#served.delete(token);
        wire(() => {
          cancel();
          settle();
        });
      };
      wire(() => {
        this.#served.set(token, { process, timeoutMs, sinceMs: process.activeMs });
        new Promise<T>((done) => {
          done(serve(this.#serviceOf(broker), CALLER, { timeoutMs }));
        }).then(
          (value) => answer(() => resolve(value)),
          (error: unknown) => answer(() => reject(error instanceof Error ? error : new Error(String(error)))),
        );
      }, process);
    });
  }
}
