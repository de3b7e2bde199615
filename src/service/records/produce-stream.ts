/**
 * Serves one client's produce stream. It applies backpressure when too many requests are in flight, and responds to
 * every request that it has read.
 */

import type { ClientStream } from '../admission/client-streams.js';
import { asDefect } from '../../broker/base/errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Access } from '../call/access.js';
import type { Call } from '../call/operation.js';
import { type LaneRequest, ProduceLanes, type ProduceOutcome } from './produce-lanes.js';
import type { ClientState } from '../admission/client-state.js';
import type { RecordsBroker } from './records-broker.js';

/** During shutdown, the time that a produce stream must be idle before the broker closes it. */
const STREAM_QUIET_MS = 50;

/** The transport's interface to the client of a produce stream. */
export interface ProducingClient {
  /** Whether the response buffer is full because the client is not reading. */
  readonly isFull: boolean;
  answer(id: number, outcome: ProduceOutcome): void;
  /** Stops passing requests to `enqueue` until `resume` is called. */
  pause(): void;
  resume(): void;
  close(error?: BellwetherError): void;
}

/**
 * Opens a produce stream for a client.
 *
 * @throws BellwetherError TOO_MANY_STREAMS, SHUTTING_DOWN
 */
export function openProduceStream(
  broker: RecordsBroker,
  client: ProducingClient,
  { access, clientState, whenRefused }: Call,
): ProduceStream {
  const stream = new ProduceStream(broker, clientState, client, access);
  const leave = clientState.streams.produce.add(stream);
  const forget = whenRefused((error) => stream.refuse(error));
  stream.onEnded(() => {
    forget();
    leave();
  });
  return stream;
}

class ProduceStream implements ClientStream {
  readonly #broker: RecordsBroker;
  readonly #client: ProducingClient;
  readonly #access: Access;
  readonly #lanes: ProduceLanes;
  /** Removes the stream from the broker's open streams. */
  #leave: () => void = () => undefined;
  #isPaused = false;
  #isSlowed = false;
  #isHalfClosed = false;
  /** The error to close the stream with. Set when the broker starts shutting down. */
  #stopping: BellwetherError | undefined;
  /** Whether no request has arrived since the last idle check during shutdown. */
  #isQuiet = false;
  /** The authorization error, set when the client loses its permission to write. */
  #refused: BellwetherError | undefined;

  constructor(broker: RecordsBroker, clientState: ClientState, client: ProducingClient, access: Access) {
    this.#broker = broker;
    this.#access = access;
    this.#client = client;
    this.#lanes = new ProduceLanes(broker, clientState, (id, outcome) => {
      client.answer(id, outcome);
      this.pace();
      if (this.#isHalfClosed || this.#refused !== undefined) this.#endWhenAnswered();
    });
  }

  onEnded(leave: () => void): void {
    this.#leave = leave;
  }

  /**
   * Queues a write. If `rejection` is given, the write is not appended, and that error is sent as its response in
   * request order.
   */
  take(write: LaneRequest, refusal?: BellwetherError): void {
    this.#isQuiet = false;
    this.#lanes.take(write, refusal ?? this.#refusalOf(write));
    this.#access.pace.moved('write', write.request.batch.length);
    this.#slowDown();
    this.pace();
  }

  /** Time that the client should wait before its next request because of its quota. */
  get throttleMs(): number {
    return Math.ceil(this.#access.pace.delayMs('write'));
  }

  /** Pauses reading from the stream while the client is over its quota. */
  #slowDown(): void {
    const delayMs = this.#isSlowed ? 0 : this.#access.pace.delayMs('write');
    if (delayMs === 0) return;
    this.#isSlowed = true;
    this.#broker.clock.schedule(delayMs, () => {
      this.#isSlowed = false;
      this.#slowDown();
      this.pace();
    });
  }

  /**
   * Pauses or resumes reading from the stream. Reading is paused while too many writes are in flight, the response
   * buffer is full, or the client is throttled or no longer authorized.
   */
  pace(): void {
    const isHeldUp = this.#isSlowed || this.#refused !== undefined;
    const isFull = this.#lanes.isFull || this.#client.isFull || isHeldUp;
    if (isFull === this.#isPaused) return;
    this.#isPaused = isFull;
    if (isFull) this.#client.pause();
    else this.#client.resume();
  }

  /** Called when the client has finished sending. Closes the stream after all responses have been sent. */
  halfClosed(): void {
    this.#isHalfClosed = true;
    this.#endWhenAnswered();
  }

  /** Stops reading requests, and closes the stream with `error` after responding to the accepted ones. */
  refuse(error: BellwetherError): void {
    this.#refused = error;
    this.pace();
    this.#endWhenAnswered();
  }

  /** Called when the client has disconnected. */
  lost(): void {
    this.#leave();
  }

  stop(error: BellwetherError): void {
    this.#stopping = error;
    this.#endWhenQuiet(error);
  }

  fail(error: BellwetherError): void {
    this.#client.close(error);
  }

  /**
   * Returns the error for a write that must be rejected: the client lacks the write permission, or the broker is
   * shutting down and still leads the partition. Writes to other partitions proceed, so that their errors identify
   * the leader.
   */
  #refusalOf({ request: { topic, partition } }: LaneRequest): BellwetherError | undefined {
    try {
      this.#access.check('write', topic);
    } catch (error) {
      return error instanceof BellwetherError ? error : asDefect(error);
    }
    if (this.#stopping === undefined) return undefined;
    const assignment = this.#broker.cluster.state.partition(topic, partition);
    const leads = assignment !== undefined && this.#broker.replica(assignment.group)?.leads === true;
    return leads ? this.#stopping : undefined;
  }

  #endWhenAnswered(): void {
    if (this.#lanes.unanswered > 0) return;
    this.#leave();
    this.#client.close(this.#refused);
  }

  /**
   * Closes the stream once it is idle and has no writes in flight. Requests that the client sent before it learns
   * of the shutdown still get a response, so their outcome is known.
   */
  #endWhenQuiet(error: BellwetherError): void {
    this.#isQuiet = true;
    this.#broker.clock.schedule(STREAM_QUIET_MS, () => {
      if (this.#isQuiet && this.#lanes.unanswered === 0) this.#client.close(error);
      else this.#endWhenQuiet(error);
    });
  }
}
