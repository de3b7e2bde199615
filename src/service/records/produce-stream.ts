/**
 * Serves one client's produce stream. The stream applies backpressure when too many requests are in flight. Every
 * request read from the stream gets a response.
 */

import type { ClientStream } from '../admission/client-streams.js';
import { asInternalError } from '../../broker/base/errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Access } from '../call/access.js';
import type { Call } from '../call/operation.js';
import { type LaneRequest, ProduceLanes, type ProduceOutcome } from './produce-lanes.js';
import type { ClientState } from '../admission/client-state.js';
import type { RecordsBroker } from './records-broker.js';

/** Idle timeout of a produce stream while the broker is shutting down. */
const SHUTDOWN_IDLE_MS = 50;

/** The client connection of a produce stream, implemented by the transport layer. */
export interface ProducingClient {
  /** Whether the stream is the only one on its connection. The connection limit then replaces the stream limit. */
  readonly ownsConnection?: boolean;
  /** Whether the response buffer is full because the client is not reading. */
  readonly isFull: boolean;
  respond(id: number, outcome: ProduceOutcome): void;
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
  { access, caller, clientState, onAccessRevoked }: Call,
): ProduceStream {
  const stream = new ProduceStream(broker, clientState, client, access, caller.address);
  const unregister = clientState.streams.produce.add(stream, client.ownsConnection !== true);
  const unsubscribe = onAccessRevoked((error) => stream.revoke(error));
  stream.onEnded(() => {
    unsubscribe();
    unregister();
  });
  return stream;
}

class ProduceStream implements ClientStream {
  readonly #broker: RecordsBroker;
  readonly #client: ProducingClient;
  readonly #access: Access;
  readonly #lanes: ProduceLanes;
  /** Removes the stream from the broker's open streams. */
  #unregister: () => void = () => undefined;
  #isPaused = false;
  #isThrottled = false;
  #isHalfClosed = false;
  /** The error to close the stream with. Set when the broker starts shutting down. */
  #stopping: BellwetherError | undefined;
  /** Whether the stream has been idle since the previous idle check. Used only during shutdown. */
  #isIdle = false;
  /** The authorization error, set when the client loses its permission to write. */
  #accessError: BellwetherError | undefined;

  constructor(
    broker: RecordsBroker,
    clientState: ClientState,
    client: ProducingClient,
    access: Access,
    address: string,
  ) {
    this.#broker = broker;
    this.#access = access;
    this.#client = client;
    this.#lanes = new ProduceLanes(broker, clientState, {
      address,
      respond: (id, outcome) => {
        client.respond(id, outcome);
        this.updateFlowControl();
        if (this.#isHalfClosed || this.#accessError !== undefined) this.#closeWhenDrained();
      },
      onBacklogChanged: () => this.updateFlowControl(),
    });
  }

  onEnded(unregister: () => void): void {
    this.#unregister = unregister;
  }

  /**
   * Queues a write. If `rejection` is given, the write is not appended and fails with that error. The error
   * response is still sent in request order.
   */
  enqueue(write: LaneRequest, rejection?: BellwetherError): void {
    this.#isIdle = false;
    this.#lanes.enqueue(write, rejection ?? this.#rejectionFor(write));
    this.#access.throttle.record('write', write.request.batch.length);
    this.#throttle();
    this.updateFlowControl();
  }

  /** Quota throttle time: how long the client should wait before its next request. */
  get throttleMs(): number {
    return Math.ceil(this.#access.throttle.delayMs('write'));
  }

  /** Pauses reading from the stream while the client is over its quota. */
  #throttle(): void {
    const delayMs = this.#isThrottled ? 0 : this.#access.throttle.delayMs('write');
    if (delayMs === 0) return;
    this.#isThrottled = true;
    this.#broker.clock.schedule(delayMs, () => {
      this.#isThrottled = false;
      this.#throttle();
      this.updateFlowControl();
    });
  }

  /**
   * Applies backpressure by pausing or resuming reads from the stream. Reading is paused while any of these
   * conditions is true:
   * - Too many writes are in flight or waiting for admission.
   * - The response buffer is full.
   * - The client is throttled.
   * - The client is no longer authorized.
   */
  updateFlowControl(): void {
    const isBlocked = this.#isThrottled || this.#accessError !== undefined;
    const isFull = this.#lanes.isFull || this.#client.isFull || isBlocked;
    if (isFull === this.#isPaused) return;
    this.#isPaused = isFull;
    if (isFull) this.#client.pause();
    else this.#client.resume();
  }

  /** Called when the client half-closes the stream. Closes the stream after all responses have been sent. */
  halfClosed(): void {
    this.#isHalfClosed = true;
    this.#closeWhenDrained();
  }

  /** Stops reading requests. After responding to the requests already accepted, closes the stream with `error`. */
  revoke(error: BellwetherError): void {
    this.#accessError = error;
    this.updateFlowControl();
    this.#closeWhenDrained();
  }

  /** Called when the client has disconnected. */
  lost(): void {
    this.#unregister();
  }

  stop(error: BellwetherError): void {
    this.#stopping = error;
    this.#closeWhenIdle(error);
  }

  fail(error: BellwetherError): void {
    this.#client.close(error);
  }

  /**
   * Returns an error if a write must be rejected. A write is rejected if the client lacks the write permission.
   * During shutdown, a write is also rejected if this broker still leads the partition. Writes to other partitions
   * proceed, so that they fail with a leader hint.
   */
  #rejectionFor({ request: { topic, partition } }: LaneRequest): BellwetherError | undefined {
    try {
      this.#access.check('write', topic);
    } catch (error) {
      return error instanceof BellwetherError ? error : asInternalError(error);
    }
    if (this.#stopping === undefined) return undefined;
    const assignment = this.#broker.cluster.state.partition(topic, partition);
    const leads = assignment !== undefined && this.#broker.replica(assignment.group)?.leads === true;
    return leads ? this.#stopping : undefined;
  }

  #closeWhenDrained(): void {
    if (this.#lanes.inFlight > 0) return;
    this.#unregister();
    this.#client.close(this.#accessError);
  }

  /**
   * Closes the stream once it is idle and has no writes in flight. The client may still send requests until it
   * learns of the shutdown. Responding to those requests avoids unknown outcomes.
   */
  #closeWhenIdle(error: BellwetherError): void {
    this.#isIdle = true;
    this.#broker.clock.schedule(SHUTDOWN_IDLE_MS, () => {
      if (this.#isIdle && this.#lanes.inFlight === 0) this.#client.close(error);
      else this.#closeWhenIdle(error);
    });
  }
}
