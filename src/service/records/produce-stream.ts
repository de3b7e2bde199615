/** The writes of one client on one stream: read as fast as they are answered, and all answered that were read. */

import type { ClientStream } from '../admission/client-streams.js';
import { asDefect } from '../../broker/base/errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Access } from '../call/access.js';
import type { Call } from '../call/operation.js';
import { type LaneRequest, ProduceLanes, type ProduceOutcome } from './produce-lanes.js';
import type { ClientState } from '../admission/client-state.js';
import type { RecordsBroker } from './records-broker.js';

/** How long a stopping broker listens for more requests of a produce stream before it ends it. */
const STREAM_QUIET_MS = 50;

/** The client's end of the stream. */
export interface ProducingClient {
  /** True while the client takes no more answers. */
  readonly isFull: boolean;
  answer(id: number, outcome: ProduceOutcome): void;
  /** Nothing more is to be given to `take`, until `resume`. */
  pause(): void;
  resume(): void;
  close(error?: BellwetherError): void;
}

/** @throws BellwetherError TOO_MANY_STREAMS, SHUTTING_DOWN */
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
  /** Counts the stream out of those of the broker. */
  #leave: () => void = () => undefined;
  #isPaused = false;
  #isSlowed = false;
  #isHalfClosed = false;
  /** The broker stops, and this is what the client is told in the end. */
  #stopping: BellwetherError | undefined;
  /** No write came since the stopping broker looked last. */
  #isQuiet = false;
  /** The client may write nothing any more: why. */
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

  /** Takes a write on; or, with `refusal`, the answer that it gets when its turn comes. */
  take(write: LaneRequest, refusal?: BellwetherError): void {
    this.#isQuiet = false;
    this.#lanes.take(write, refusal ?? this.#refusalOf(write));
    this.#access.pace.moved('write', write.request.batch.length);
    this.#slowDown();
    this.pace();
  }

  /** How long the client should pause, by its quota. */
  get throttleMs(): number {
    return Math.ceil(this.#access.pace.delayMs('write'));
  }

  /** Reads nothing while the client is beyond its quota. */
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

  /** Reads on only while few writes wait for their answers, and few answers for the client. */
  pace(): void {
    const isHeldUp = this.#isSlowed || this.#refused !== undefined;
    const isFull = this.#lanes.isFull || this.#client.isFull || isHeldUp;
    if (isFull === this.#isPaused) return;
    this.#isPaused = isFull;
    if (isFull) this.#client.pause();
    else this.#client.resume();
  }

  /** The client sends nothing more, and waits for what it has sent. */
  halfClosed(): void {
    this.#isHalfClosed = true;
    this.#endWhenAnswered();
  }

  /** Nothing more is read; what was taken is answered. */
  refuse(error: BellwetherError): void {
    this.#refused = error;
    this.pace();
    this.#endWhenAnswered();
  }

  /** The client is gone. */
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

  /** What the client may not write is refused, and a stopping broker sends away whoever it could still serve; the others hear who leads. */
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

  /** What the client has sent before it hears of the end is answered, so that it knows what became of it. */
  #endWhenQuiet(error: BellwetherError): void {
    this.#isQuiet = true;
    this.#broker.clock.schedule(STREAM_QUIET_MS, () => {
      if (this.#isQuiet && this.#lanes.unanswered === 0) this.#client.close(error);
      else this.#endWhenQuiet(error);
    });
  }
}
