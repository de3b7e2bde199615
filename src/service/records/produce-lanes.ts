/**
 * Orders the requests of one produce stream. Each partition has its own queue, called a lane. The requests in a
 * lane are appended and acknowledged in arrival order. Lanes do not block each other.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import { WriteTimes } from '../../metrics/write-phases.js';
import { appendBatch, recordAcknowledgement, reserveBatch, type ProduceRequest } from './records.js';
import type { Produced } from '../../broker/partition/partition-host.js';
import { asInternalError } from '../../broker/base/errors.js';
import type { ClientState } from '../admission/client-state.js';
import { costOf, PRODUCE_LIMITS } from '../admission/produce-limits.js';
import type { Reservation } from '../admission/produce-queue.js';
import type { RecordsBroker } from './records-broker.js';

/** One produce request on a stream. `id` is the correlation ID that the client chose. */
export interface LaneRequest {
  readonly id: number;
  readonly request: ProduceRequest;
  readonly timeoutMs: number;
}

export type ProduceOutcome = Produced | BellwetherError;

/** The stream that the lanes belong to. */
export interface LaneOwner {
  /** Address of the client. The broker's capacity is shared fairly between addresses. */
  readonly address: string;
  /** Called exactly once for each write, with its result or error. */
  respond(id: number, outcome: ProduceOutcome): void;
  /** Called when `isFull` may have changed without a response. */
  onBacklogChanged(): void;
}

interface Write extends LaneRequest {
  readonly times: WriteTimes;
  outcome: ProduceOutcome | undefined;
}

interface Lane {
  readonly key: string;
  /** Writes that are awaiting a response, oldest first. */
  readonly inFlight: Write[];
  /** The in-flight writes that have not been submitted to the log yet. */
  readonly waiting: { readonly write: Write; readonly reservation: Reservation }[];
  /** Whether a write is being appended. Later writes in the lane wait for that append, to preserve ordering. */
  isBusy: boolean;
  isAdvancing: boolean;
}

export class ProduceLanes {
  readonly #broker: RecordsBroker;
  readonly #clientState: ClientState;
  readonly #owner: LaneOwner;
  readonly #lanes = new Map<string, Lane>();
  #requests = 0;
  #bytes = 0;
  /** Total cost of the writes that have not been appended yet. */
  #backlogBytes = 0;

  constructor(broker: RecordsBroker, clientState: ClientState, owner: LaneOwner) {
    this.#broker = broker;
    this.#clientState = clientState;
    this.#owner = owner;
  }

  /** Number of writes that are awaiting a response. */
  get inFlight(): number {
    return this.#requests;
  }

  /**
   * Whether the broker should stop reading from the stream. An overloaded broker pauses the stream early, so that
   * requests wait in the client. A backlog for a stalled partition does not pause it early, because that would also
   * block the stream's other partitions.
   */
  get isFull(): boolean {
    const { streamBytesMax, streamRequestsMax, streamBacklogBytesMax } = PRODUCE_LIMITS;
    const { produceQueue } = this.#clientState.streams;
    if (this.#bytes >= streamBytesMax || this.#requests >= streamRequestsMax) return true;
    if (this.#requests > 0 && produceQueue.isMemoryLow) return true;
    return this.#backlogBytes >= streamBacklogBytesMax && produceQueue.hasBacklog(this.#owner.address);
  }

  /**
   * Queues a write. If `rejection` is given, the write is not appended and fails with that error. The error
   * response is still sent in request order.
   */
  enqueue(laneRequest: LaneRequest, rejection?: BellwetherError): void {
    const { request } = laneRequest;
    const { topic, partition, batch } = request;
    const lane = this.#lane(`${topic}/${String(partition)}`);
    const nowMs = this.#broker.clock.monotonicMs();
    const deadlineMs = nowMs + laneRequest.timeoutMs;
    const write: Write = { times: new WriteTimes(nowMs), outcome: undefined, ...laneRequest };
    this.#requests += 1;
    this.#bytes += batch.length;
    lane.inFlight.push(write);
    const reservation =
      rejection ?? reserveBatch(this.#broker, this.#clientState, this.#owner.address, request, deadlineMs);
    if (reservation instanceof BellwetherError) {
      this.#settle(lane, write, reservation);
      return;
    }
    this.#backlogBytes += costOf(batch);
    lane.waiting.push({ write, reservation });
    this.#advance(lane);
  }

  #lane(key: string): Lane {
    const known = this.#lanes.get(key);
    if (known !== undefined) return known;
    const lane: Lane = { key, inFlight: [], waiting: [], isBusy: false, isAdvancing: false };
    this.#lanes.set(key, lane);
    return lane;
  }

  /**
   * Submits a lane's queued writes to the log in order. Stops at the first write that cannot be appended
   * immediately.
   */
  #advance(lane: Lane): void {
    if (lane.isAdvancing) return;
    lane.isAdvancing = true;
    while (!lane.isBusy) {
      const next = lane.waiting.shift();
      if (next === undefined) break;
      this.#submit(lane, next.write, next.reservation);
    }
    lane.isAdvancing = false;
  }

  /** Submits one write. The lane stays busy until the write has been appended or has a result. */
  #submit(lane: Lane, write: Write, reservation: Reservation): void {
    const { request, times } = write;
    lane.isBusy = true;
    let isPassed = false;
    const appended = (): void => {
      if (isPassed) return;
      isPassed = true;
      this.#backlogBytes -= costOf(request.batch);
      lane.isBusy = false;
      this.#advance(lane);
      this.#owner.onBacklogChanged();
    };
    const parked = (): void => this.#owner.onBacklogChanged();
    const settle = (outcome: ProduceOutcome): void => {
      appended();
      this.#settle(lane, write, outcome);
    };
    appendBatch(this.#broker, this.#clientState, request, { reservation, times, appended, parked }).then(
      settle,
      (error: unknown) => settle(error instanceof BellwetherError ? error : asInternalError(error)),
    );
  }

  /** Records a write's outcome, and sends the responses of all completed writes at the head of the lane. */
  #settle(lane: Lane, write: Write, outcome: ProduceOutcome): void {
    write.outcome = outcome;
    for (;;) {
      const first = lane.inFlight[0];
      if (first?.outcome === undefined) break;
      lane.inFlight.shift();
      this.#requests -= 1;
      this.#bytes -= first.request.batch.length;
      this.#owner.respond(first.id, first.outcome);
      this.#recordMetrics(first, first.outcome);
    }
    if (lane.inFlight.length === 0) this.#lanes.delete(lane.key);
  }

  #recordMetrics({ request, times }: Write, outcome: ProduceOutcome): void {
    const { metrics } = this.#broker;
    if (outcome instanceof BellwetherError) metrics.requestErrors.of({ reason: outcome.reason }).add();
    else recordAcknowledgement(this.#broker, request, times, outcome);
  }
}
