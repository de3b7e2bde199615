/**
 * Orders the requests of one produce stream. Each partition has its own queue, called a lane. The requests in a
 * lane are appended and acknowledged in arrival order. Lanes do not block each other.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import { WriteTimes } from '../../metrics/write-phases.js';
import { appendBatch, recordAcknowledgement, type ProduceRequest } from './records.js';
import type { Produced } from '../../broker/partition/partition-host.js';
import { asInternalError } from '../../broker/base/errors.js';
import type { ClientState } from '../admission/client-state.js';
import type { RecordsBroker } from './records-broker.js';

/**
 * Maximum bytes of in-flight requests on one produce stream. At the limit, the broker pauses reading from the
 * stream.
 */
const PRODUCE_STREAM_BYTES_MAX = 4_194_304;
/**
 * Maximum number of in-flight requests on one produce stream. At the limit, the broker pauses reading from the
 * stream.
 */
export const PRODUCE_STREAM_REQUESTS_MAX = 1_000;

/** One produce request on a stream. `id` is the correlation ID that the client chose. */
export interface LaneRequest {
  readonly id: number;
  readonly request: ProduceRequest;
  readonly timeoutMs: number;
}

export type ProduceOutcome = Produced | BellwetherError;

interface Write extends LaneRequest {
  readonly deadlineMs: number;
  readonly times: WriteTimes;
  outcome: ProduceOutcome | undefined;
}

interface Lane {
  readonly key: string;
  /** Writes that are awaiting a response, oldest first. */
  readonly inFlight: Write[];
  /** The in-flight writes that have not been submitted to the log yet. */
  readonly waiting: Write[];
  /** Whether a write is being appended. Later writes in the lane wait for that append, to preserve ordering. */
  isBusy: boolean;
  isAdvancing: boolean;
}

export class ProduceLanes {
  readonly #broker: RecordsBroker;
  readonly #clientState: ClientState;
  readonly #respond: (id: number, outcome: ProduceOutcome) => void;
  readonly #lanes = new Map<string, Lane>();
  #requests = 0;
  #bytes = 0;

  /** @param respond Called exactly once for each write, with its result or error. */
  constructor(
    broker: RecordsBroker,
    clientState: ClientState,
    respond: (id: number, outcome: ProduceOutcome) => void,
  ) {
    this.#broker = broker;
    this.#clientState = clientState;
    this.#respond = respond;
  }

  /** Number of writes that are awaiting a response. */
  get inFlight(): number {
    return this.#requests;
  }

  /** Whether the stream has reached its limit of in-flight bytes or requests. */
  get isFull(): boolean {
    return this.#bytes >= PRODUCE_STREAM_BYTES_MAX || this.#requests >= PRODUCE_STREAM_REQUESTS_MAX;
  }

  /**
   * Queues a write. If `rejection` is given, the write is not appended and fails with that error. The error
   * response is still sent in request order.
   */
  enqueue(laneRequest: LaneRequest, rejection?: BellwetherError): void {
    const { topic, partition, batch } = laneRequest.request;
    const lane = this.#lane(`${topic}/${String(partition)}`);
    const nowMs = this.#broker.clock.monotonicMs();
    const deadlineMs = nowMs + laneRequest.timeoutMs;
    const write: Write = { deadlineMs, times: new WriteTimes(nowMs), outcome: undefined, ...laneRequest };
    this.#requests += 1;
    this.#bytes += batch.length;
    lane.inFlight.push(write);
    if (rejection !== undefined) {
      this.#settle(lane, write, rejection);
      return;
    }
    lane.waiting.push(write);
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
      const write = lane.waiting.shift();
      if (write === undefined) break;
      lane.isBusy = true;
      let isPassed = false;
      const passed = (): void => {
        if (isPassed) return;
        isPassed = true;
        lane.isBusy = false;
        this.#advance(lane);
      };
      void this.#write(write, passed).then((outcome) => {
        passed();
        this.#settle(lane, write, outcome);
      });
    }
    lane.isAdvancing = false;
  }

  /**
   * Appends one write to the log, and retries while the partition is over its limit of uncommitted bytes. Calls
   * `appended` as soon as the next write in the lane may start. Returns errors instead of throwing them.
   */
  async #write({ request, deadlineMs, times }: Write, appended: () => void): Promise<ProduceOutcome> {
    const { clock } = this.#broker;
    for (;;) {
      const leftMs = Math.max(1, deadlineMs - clock.monotonicMs());
      try {
        return await appendBatch(this.#broker, this.#clientState, request, leftMs, times, appended);
      } catch (error) {
        if (!(error instanceof BellwetherError)) return asInternalError(error);
        if (
          error.reason !== 'UNCOMMITTED_BYTES_EXCEEDED' ||
          !(await this.#waitForCommit(request, deadlineMs))
        ) {
          return error;
        }
      }
    }
  }

  /** Waits until the partition commits more entries. Returns false if the deadline passes first. */
  async #waitForCommit({ topic, partition }: ProduceRequest, deadlineMs: number): Promise<boolean> {
    const { clock, cluster } = this.#broker;
    const assignment = cluster.state.partition(topic, partition);
    const log = assignment && this.#broker.replica(assignment.group);
    const leftMs = deadlineMs - clock.monotonicMs();
    return log !== undefined && leftMs > 0 && (await log.advanced(leftMs));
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
      this.#respond(first.id, first.outcome);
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
