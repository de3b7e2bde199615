/**
 * Queues the open, ready and in-flight batches of one partition, and preserves their order across retries. After a
 * failure, nothing new is sent until every in-flight batch has a response. The retriable batches are then sent
 * first, in their original order.
 */
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { LogRecord } from '../../records/log-record.js';
import { fromServiceError } from '../../wire/status.js';
import type { Asked, Attempt } from '../network/attempt.js';
import { closedError } from '../base/lifetime.js';
import { acceptableBytes, BatchBound, canSplit, namesLimit } from './oversized-batches.js';
import { PendingBatch, sendTimeout, verdict } from './pending-batch.js';
import type { Answer, ProduceStream } from './produce-stream.js';
import { ProducerSequence } from './producer-sequence.js';
import type { Pumped, QueueContext } from './queue-context.js';
import {
  type Effect,
  HOPS_WITHOUT_PAUSE_MAX,
  isElsewhereAtOnce,
  maySendAgain,
  pauseMs,
} from '../network/retry-policy.js';
import type { Route } from '../network/retry.js';
import type { PartitionRef } from '../types/types-base.js';

/** Largest commit timeout that a broker accepts in a produce request, in milliseconds. */
const COMMIT_WAIT_MAX_MS = 30_000;

/**
 * Grace period after an in-flight batch's deadline, in milliseconds. The broker enforces the same deadline, so its
 * response should arrive within this time.
 */
const ANSWER_GRACE_MS = 500;

interface Flight {
  readonly batch: PendingBatch;
  readonly attempt: Attempt;
  isOver: boolean;
}

export class PartitionQueue implements Pumped {
  readonly ref: PartitionRef;
  /** Topic ID to send with each batch. If empty, the broker matches the topic by name only. */
  topicId = '';
  readonly #context: QueueContext;
  readonly #effect: Effect;
  #open: PendingBatch | undefined;
  #isRipe = false;
  #waiting: PendingBatch[] = [];
  readonly #inFlight: Flight[] = [];
  #failed: PendingBatch[] = [];
  /** Most recent error since the last acknowledged batch. */
  #lastFailure: BellwetherError | undefined;
  /**
   * Whether a batch failed permanently after it was assigned a sequence number. The broker rejects later batches
   * until the producer epoch is bumped.
   */
  #hasGap = false;
  #sequence: ProducerSequence | undefined;
  #usedId: number | undefined;
  #route: Route | undefined;
  #leader: { readonly stream: ProduceStream; readonly asked: Asked } | undefined;
  /** Whether a leader lookup, or the backoff before one, is in progress. */
  #isFinding = false;
  #isPreparing = false;
  #hops = 0;
  #pauses = 0;
  #serial = 0;
  readonly #bound: BatchBound;

  constructor(ref: PartitionRef, context: QueueContext) {
    this.ref = ref;
    this.#context = context;
    this.#bound = new BatchBound(context.batchBytes);
    this.#effect = context.producerId === undefined ? 'write' : 'idempotent_write';
  }

  /** All incomplete batches, oldest first. */
  get batches(): PendingBatch[] {
    const open = this.#open === undefined ? [] : [this.#open];
    return [...this.#inFlight.map(({ batch }) => batch), ...this.#failed, ...this.#waiting, ...open];
  }

  get batchCount(): number {
    return this.#inFlight.length + this.#failed.length + this.#waiting.length + (this.#open ? 1 : 0);
  }

  /** Appends a record to the open batch, or to a new batch if it does not fit. */
  append(record: LogRecord, nowMs: number): PendingBatch {
    if (this.#open?.tryAppend(record) === true) return this.#open;
    this.seal();
    const { memory, deliveryTimeoutMs } = this.#context;
    const bytesMax = this.#bound.at(nowMs);
    const batch = new PendingBatch(this.#serial, bytesMax, memory, nowMs, nowMs + deliveryTimeoutMs);
    this.#serial += 1;
    batch.tryAppend(record);
    this.#open = batch;
    this.#isRipe = !this.#context.lingers;
    this.#context.began(this, batch);
    return batch;
  }

  ripen(batch: PendingBatch): void {
    if (this.#open === batch) this.#isRipe = true;
  }

  /** Closes the open batch to further records and queues it for sending. */
  seal(): void {
    if (this.#open === undefined) return;
    this.#waiting.push(this.#open);
    this.#open = undefined;
    this.#context.sealed(this);
  }

  pump(): void {
    while (this.#mayAdvance()) {
      const canGrow = this.#waiting.length === 0;
      const stream = this.#leader?.stream;
      if (stream?.isOpen !== true || this.#needsId()) {
        void this.#findLeader();
        return;
      }
      if (!stream.hasRoom(canGrow)) {
        this.#context.whenRoom(stream, this, canGrow);
        return;
      }
      if (canGrow) this.seal();
      const batch = this.#waiting[0];
      if (batch === undefined || this.#prepares(batch)) return;
      this.#waiting.shift();
      this.#send(batch);
    }
  }

  /** Fails all batches whose delivery deadline has passed. */
  expire(nowMs: number): void {
    const late = (batch: PendingBatch): boolean => batch.deadlineMs <= nowMs;
    if (this.#open !== undefined && late(this.#open)) this.seal();
    for (const batch of this.#waiting.filter(late))
      this.#giveUp(batch, sendTimeout(this.ref, this.#lastFailure));
    this.#waiting = this.#waiting.filter(({ isSettled }) => !isSettled);
    for (const flight of [...this.#inFlight]) {
      if (flight.batch.deadlineMs + ANSWER_GRACE_MS > nowMs) continue;
      const message = `no response from ${flight.attempt.asked.address} before the delivery timeout`;
      this.#answered(flight, { ok: false, error: new BellwetherError('REQUEST_TIMEOUT', message) });
    }
  }

  /** Fails all batches that are waiting to be sent. */
  abandon(error: BellwetherError): void {
    this.seal();
    for (const batch of this.#waiting.splice(0)) this.#giveUp(batch, error);
  }

  #mayAdvance(): boolean {
    if (this.#isFinding || this.#isPreparing || this.#failed.length > 0) return false;
    if (this.#hasGap && this.#inFlight.length > 0) return false;
    if (this.#hasGap) this.#bridgeGap();
    if (this.#waiting.length === 0 && (this.#open === undefined || !this.#isRipe)) return false;
    return this.#inFlight.length < this.#context.inFlightMax;
  }

  #needsId(): boolean {
    return this.#context.producerId !== undefined && this.#sequence === undefined;
  }

  /** Starts compressing `batch` if necessary, and returns whether compression is still in progress. */
  #prepares(batch: PendingBatch): boolean {
    const preparing = batch.prepare(this.#context.compressor);
    if (preparing === undefined) return false;
    this.#isPreparing = true;
    void preparing.then(() => {
      this.#isPreparing = false;
      this.pump();
    });
    return true;
  }

  #send(batch: PendingBatch): void {
    if (this.#leader === undefined) return;
    const { stream, asked } = this.#leader;
    if (this.#sequence !== undefined) batch.producer ??= this.#sequence.take(batch.recordCount);
    const attempt = this.#context.beginAttempt(asked, this.#effect);
    const flight: Flight = { batch, attempt, isOver: false };
    this.#inFlight.push(flight);
    attempt.onGivenUp(() => {
      const error = attempt.lost(true);
      if (error !== undefined) this.#answered(flight, { ok: false, error });
    });
    const leftMs = Math.floor(batch.deadlineMs - performance.now());
    const timeoutMs = Math.min(Math.max(leftMs, 1), COMMIT_WAIT_MAX_MS);
    const { acks } = this.#context;
    const { topicId } = this;
    stream.send({ ...this.ref, topicId, acks, ...batch.take(), timeoutMs }, (answer) =>
      this.#answered(flight, answer),
    );
  }

  #answered(flight: Flight, answer: Answer): void {
    if (flight.isOver) return; // Ignore a late response to an aborted or expired attempt.
    flight.isOver = true;
    this.#context.endAttempt(flight.attempt);
    this.#inFlight.splice(this.#inFlight.indexOf(flight), 1);
    if (answer.ok) {
      this.#hops = 0;
      this.#pauses = 0;
      this.#lastFailure = undefined;
      flight.batch.resolve(answer);
      this.#context.settled(flight.batch);
    } else {
      this.#failedWith(flight, answer.error);
    }
    if (this.#failed.length > 0 && this.#inFlight.length === 0) void this.#recover();
    else this.pump();
  }

  #failedWith({ batch, attempt }: Flight, error: BellwetherError): void {
    if (error.outcome === 'UNKNOWN') batch.doubt ??= error;
    else batch.refusal = error;
    this.#lastFailure = error;
    if (isTopicDenied(error)) this.#denied(error);
    this.#route?.failed(attempt.asked.address, error);
    const isDoubted = this.#route?.doubts(attempt.asked.address, error) === true;
    const mayGo =
      isDoubted ||
      maySendAgain(error, this.#effect) ||
      this.#isBehindAnother(error) ||
      canSplit(batch, error);
    if (mayGo && !this.#context.isClosed() && batch.deadlineMs > performance.now()) this.#failed.push(batch);
    else this.#giveUp(batch, error);
  }

  /**
   * Invalidates the topic's metadata after an unknown-topic error. If the topic was recreated, also fails the
   * queued batches, because they were partitioned for the old topic.
   */
  #denied(error: BellwetherError): void {
    this.#context.denied(this.ref.topic, this.topicId);
    if (error.reason !== 'UNKNOWN_TOPIC_ID') return;
    this.abandon(error);
    this.topicId = '';
  }

  /** Returns whether a batch was rejected as out of order only because an earlier batch had failed. */
  #isBehindAnother({ reason }: { readonly reason: string }): boolean {
    return reason === 'OUT_OF_ORDER_SEQUENCE' && (this.#failed.length > 0 || this.#hasGap);
  }

  #giveUp(batch: PendingBatch, error: BellwetherError): void {
    if (batch.producer !== undefined) this.#hasGap = true;
    batch.reject(verdict(batch, error));
    this.#context.settled(batch);
  }

  /**
   * Bumps the producer epoch to recover from a sequence gap. Batches with an unknown outcome are failed, because
   * the broker could not deduplicate them under the new epoch.
   */
  #bridgeGap(): void {
    this.#hasGap = false;
    if (this.#sequence?.bump() !== true) this.#sequence = undefined;
    for (const batch of this.#waiting) {
      if (batch.doubt !== undefined) this.#giveUp(batch, batch.doubt);
      batch.producer = undefined;
    }
    this.#waiting = this.#waiting.filter(({ isSettled }) => !isSettled);
    this.#hasGap = false;
  }

  /** Moves the failed batches to the front of the queue for a retry. Called when no batches are in flight. */
  async #recover(): Promise<void> {
    const failed = this.#failed.sort((a, b) => a.serial - b.serial);
    this.#failed = [];
    const again = failed.flatMap((batch) => this.#divided(batch));
    this.#waiting = [...again, ...this.#waiting];
    // Renumber the batches to match the new queue order. This is safe because none is in flight.
    for (const batch of this.batches) batch.serial = this.#serial++;
    this.#leader = undefined;
    if (again.length === failed.length) await this.#pauseAfter(this.#lastFailure);
    this.pump();
  }

  /** Returns the parts of `batch` if it was rejected as too large, and otherwise the batch itself. */
  #divided(batch: PendingBatch): readonly PendingBatch[] {
    const { refusal } = batch;
    if (refusal === undefined || !canSplit(batch, refusal)) return [batch];
    const bytesMax = acceptableBytes(batch, refusal);
    if (namesLimit(refusal)) this.#bound.refused(bytesMax, performance.now());
    void batch.settled.then(() => this.#context.settled(batch));
    return batch.split(bytesMax);
  }

  /** Reports the retry and backs off, unless the error can be retried immediately on another broker. */
  async #pauseAfter(error: BellwetherError | undefined): Promise<void> {
    if (error !== undefined) this.#context.retried(error, this.batches[0]);
    if (error !== undefined && isElsewhereAtOnce(error) && this.#hops < HOPS_WITHOUT_PAUSE_MAX) {
      this.#hops += 1;
      return;
    }
    this.#hops = 0;
    this.#isFinding = true;
    await this.#context.sleep(pauseMs(this.#pauses, Math.random()));
    this.#isFinding = false;
    this.#pauses += 1;
  }

  async #findLeader(): Promise<void> {
    this.#isFinding = true;
    this.#route ??= this.#context.routeTo(this.ref);
    let address: string | undefined;
    try {
      if (this.#needsId()) await this.#getId();
      const { deadlineMs = 0 } = this.#waiting[0] ?? this.#open ?? {};
      const timeoutMs = Math.max(1, deadlineMs - performance.now());
      address = await this.#route.next(timeoutMs);
      const stream = await this.#context.openStream(address, timeoutMs);
      this.#leader = { stream, asked: this.#route.asked ?? { ref: this.ref, address, term: undefined } };
      this.#isFinding = false;
    } catch (error) {
      await this.#notFound(address, fromServiceError(error));
    }
    this.pump();
  }

  async #notFound(address: string | undefined, failure: BellwetherError): Promise<void> {
    this.#route?.failed(address, failure);
    this.#isFinding = false;
    if (this.#context.isClosed()) this.abandon(closedError());
    else if (!maySendAgain(failure, 'read')) {
      if (isTopicDenied(failure)) this.#context.denied(this.ref.topic, this.topicId);
      this.abandon(failure);
    } else {
      // Prefer an earlier broker error to a lookup that was cut short by the deadline, because it is more
      // informative.
      const isCut = failure.reason === 'CONNECTION_FAILED';
      for (const batch of this.batches) batch.refusal = (isCut ? batch.refusal : undefined) ?? failure;
      await this.#pauseAfter(failure);
    }
  }

  async #getId(): Promise<void> {
    const id = await this.#context.producerId?.(this.#usedId);
    if (id === undefined) return;
    this.#usedId = id;
    this.#sequence = new ProducerSequence(id);
  }
}

function isTopicDenied({ reason }: BellwetherError): boolean {
  return reason === 'UNKNOWN_TOPIC_ID' || reason === 'UNKNOWN_TOPIC_OR_PARTITION';
}
