/**
 * Connects simulated clients to brokers. Each request has a network delay and a timeout, and is lost if its broker
 * dies.
 */

import type { Broker } from '../src/broker/broker.js';
import { BellwetherError } from '../src/errors/bellwether-error.js';
import type { BrokerId } from '../src/raft/types.js';
import type { Caller, CallOptions } from '../src/service/call/operation.js';
import { createService, type Service } from '../src/service/service.js';
import { assertInvariant } from './checkers/violation.js';
import { ClientStream } from './client-stream.js';
import type { SimProcess } from './runtime/process.js';
import type { Random } from './runtime/random.js';
import { OUTSIDE, type Owner, type Scheduler } from './runtime/scheduler.js';
import { ClientState } from '../src/service/admission/client-state.js';

/** Mean one-way latency between a client and a broker. */
const DELAY_MS = 0.4;
/** Extra time that a client waits for a response after the request timeout. */
const TIMEOUT_GRACE_MS = 500;

/** Tolerance factor for request timeouts, which allows for a slow broker clock. */
const CLOCK_SLACK = 1.3;
/** Maximum time after the request timeout by which a broker must have responded. */
const RESPONSE_DELAY_MS_MAX = 600;

const CALLER: Caller = { address: 'simulated' };

/** A request to run against a broker's service layer. `options` carries the request timeout. */
export type Serve<T> = (service: Service, caller: Caller, options: CallOptions) => Promise<T>;

/** A request that a broker has received. */
interface InFlightRequest {
  readonly process: SimProcess;
  /** Arrival time, measured in the broker process's running time. */
  readonly sinceMs: number;
  readonly timeoutMs: number;
}

export class ClientPort {
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #processOf: (id: BrokerId) => SimProcess | undefined;
  readonly #services = new WeakMap<Broker, Service>();
  /** Requests that a broker has received but not yet responded to. */
  readonly #inFlight = new Map<object, InFlightRequest>();
  /** Functions that fail the calls whose client is still waiting, with the broker of each call. */
  readonly #waiting = new Map<() => void, BrokerId>();

  constructor(scheduler: Scheduler, random: Random, processOf: (id: BrokerId) => SimProcess | undefined) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#processOf = processOf;
  }

  /** Number of requests in flight on live brokers. */
  get inFlightCount(): number {
    let count = 0;
    for (const { process } of this.#inFlight.values()) if (process.state !== 'dead') count += 1;
    return count;
  }

  /** Checks that running brokers respond to every request within its timeout (I19). */
  checkTimeouts(): void {
    for (const [token, { process, sinceMs, timeoutMs }] of this.#inFlight) {
      if (!process.isUp) {
        this.#inFlight.delete(token);
        continue;
      }
      const ms = process.activeMs - sinceMs;
      const facts = { broker: process.id, ms, timeoutMs };
      assertInvariant(
        ms <= timeoutMs * CLOCK_SLACK + RESPONSE_DELAY_MS_MAX,
        'I19',
        'a broker must respond to a request within its timeout',
        facts,
      );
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

  /** Models a connection. The returned function reports whether the broker's current process is still up. */
  connect(to: BrokerId): () => boolean {
    const process = this.#processOf(to);
    return () => process?.isUp === true;
  }

  /** Resets the connections to a broker, so that its calls fail without waiting for their timeouts. */
  reset(broker: BrokerId): void {
    for (const [fail, to] of [...this.#waiting]) if (to === broker) fail();
  }

  /** Creates an unopened stream to a broker, or returns undefined if the broker is not running. */
  stream(to: BrokerId): ClientStream | undefined {
    const process = this.#processOf(to);
    const broker = process?.broker;
    if (process?.isUp !== true || broker === undefined) return undefined;
    return new ClientStream(
      this.#scheduler,
      process,
      () => this.#drawDelayMs(),
      async (serve, deliver) => serve(this.#serviceOf(broker), CALLER, deliver),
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

  /** Sends a request to a broker and resolves with the response. Rejects with a `BellwetherError`. */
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
      const finish = (settle: () => void): void => {
        cancel();
        this.#waiting.delete(lose);
        settle();
      };
      const lose = (): void =>
        finish(() => reject(new BellwetherError('CONNECTION_LOST', `connection to ${to} was lost`)));
      this.#waiting.set(lose, to);
      const cancel = this.#scheduler.after(timeoutMs + TIMEOUT_GRACE_MS, OUTSIDE, () =>
        finish(() => reject(new BellwetherError('REQUEST_TIMEOUT', `request to ${to} timed out`))),
      );
      const token = {};
      const respond = (settle: () => void): void => {
        this.#inFlight.delete(token);
        wire(() => finish(settle));
      };
      wire(() => {
        this.#inFlight.set(token, { process, timeoutMs, sinceMs: process.activeMs });
        new Promise<T>((done) => {
          done(serve(this.#serviceOf(broker), CALLER, { timeoutMs }));
        }).then(
          (value) => respond(() => resolve(value)),
          (error: unknown) =>
            respond(() => reject(error instanceof Error ? error : new Error(String(error)))),
        );
      }, process);
    });
  }
}
