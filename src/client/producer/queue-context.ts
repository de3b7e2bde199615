/** Interfaces between a producer and its partition queues. */
import type { Acks } from '../../../gen/bellwether/v1/log_service.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { BatchAllocator } from '../../records/batch-builder.js';
import type { AttemptTarget, Attempt } from '../network/attempt.js';
import type { Compressor } from '../records/compression.js';
import type { PendingBatch } from './pending-batch.js';
import type { ProduceStream } from './produce-stream.js';
import type { Effect } from '../network/retry-policy.js';
import type { Route } from '../network/retry.js';
import type { PartitionRef } from '../types/base.js';

/** The partition queue methods that are needed to schedule sends. */
export interface DrainableQueue {
  readonly ref: PartitionRef;
  /** Sends as many batches as the in-flight limits allow. */
  drain(): void;
  /** Marks `batch` as ready to send because its linger time has expired. */
  expireLinger(batch: PendingBatch): void;
}

/** Settings and callbacks that a producer provides to its partition queues. */
export interface QueueContext {
  readonly acks: Acks;
  readonly batchBytes: number;
  readonly memory: BatchAllocator;
  readonly deliveryTimeoutMs: number;
  readonly lingers: boolean;
  /**
   * Maximum number of in-flight batches per partition. Brokers deduplicate the last five batches of an idempotent
   * producer.
   */
  readonly inFlightMax: number;
  readonly compressor: Compressor | undefined;
  /**
   * Function that returns a producer ID other than `used`. The field is undefined if the producer is not
   * idempotent.
   */
  readonly producerId: ((used: number | undefined) => Promise<number>) | undefined;
  isClosed(): boolean;
  routeTo(ref: PartitionRef): Route;
  openStream(address: string, timeoutMs: number): Promise<ProduceStream>;
  beginAttempt(target: AttemptTarget, effect: Effect): Attempt;
  endAttempt(attempt: Attempt): void;
  sleep(pauseMs: number): Promise<void>;
  /** Called before a retry, with the error and the oldest pending batch. */
  retried(error: BellwetherError, oldest: PendingBatch | undefined): void;
  /**
   * Schedules `queue` to be drained when `stream` has capacity. `canGrow` is true if the queue's next batch is not
   * yet full.
   */
  drainWhenWritable(stream: ProduceStream, queue: DrainableQueue, canGrow: boolean): void;
  /** Called when `queue` creates a batch, so that the producer can schedule a send. */
  onBatchCreated(queue: DrainableQueue, batch: PendingBatch): void;
  /** Called when the open batch of `queue` is sealed and accepts no more records. */
  sealed(queue: DrainableQueue): void;
  settled(batch: PendingBatch): void;
  /**
   * Called when a broker reports that a topic or partition does not exist. `topicId` is the topic ID that the
   * request used.
   */
  onUnknownTopic(topic: string, topicId: string): void;
}
