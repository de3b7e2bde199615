/**
 * Creates topics automatically on first use, like Kafka's `auto.create.topics.enable`. Tracks in-flight CreateTopic
 * calls but does not cache existing topics.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { BellwetherClient, CallOptions, PartitionRef } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { RequestDeadline } from './request-deadline.js';
import { isUnknownTopic } from './maelstrom-errors.js';

/** Maximum number of partitions of an automatically created topic. */
const PARTITIONS_PER_TOPIC_MAX = 64;

/** Maximum number of retries while a new topic's metadata propagates to the broker. */
const METADATA_RETRIES_MAX = 40;

/** Backoff before each retry while topic metadata propagates. */
const METADATA_BACKOFF_MS = 25;

/** Runs SDK calls on a partition, and creates the topic if it is missing. */
export class TopicAutoCreator {
  readonly #client: BellwetherClient;
  readonly #creating = new Map<string, Promise<void>>();

  constructor(client: BellwetherClient) {
    this.#client = client;
  }

  /**
   * Runs `call`. If the topic does not exist, creates the topic with enough partitions to include the requested
   * partition, and retries the call.
   *
   * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION if the existing topic has too few partitions, or if a new
   * topic would need more than `PARTITIONS_PER_TOPIC_MAX` partitions.
   */
  async run<Result>(
    ref: PartitionRef,
    deadline: RequestDeadline,
    call: (options: CallOptions) => Promise<Result>,
  ): Promise<Result> {
    try {
      return await call(deadline.call());
    } catch (error) {
      if (!isUnknownTopic(error)) throw error;
      await this.#create(ref, deadline, error);
    }
    for (let retries = 0; ; retries++) {
      try {
        return await call(deadline.call());
      } catch (error) {
        if (
          !isUnknownTopic(error) ||
          retries === METADATA_RETRIES_MAX ||
          deadline.remainingMs <= METADATA_BACKOFF_MS
        )
          throw error;
        await pause(METADATA_BACKOFF_MS);
      }
    }
  }

  /** Creates the topic. Concurrent requests for the same topic share one CreateTopic call. */
  async #create(ref: PartitionRef, deadline: RequestDeadline, unknown: BellwetherError): Promise<void> {
    if (ref.partition >= PARTITIONS_PER_TOPIC_MAX) throw tooManyPartitions(ref, unknown);
    const running = this.#creating.get(ref.topic);
    const created =
      running ?? this.#createOnce(ref, deadline).finally(() => this.#creating.delete(ref.topic));
    this.#creating.set(ref.topic, created);
    try {
      await created;
      if (running === undefined) return;
    } catch (error) {
      if (!isTopicExistsError(error)) throw error;
    }
    await this.#requirePartition(ref, deadline, unknown);
  }

  async #createOnce({ topic, partition }: PartitionRef, deadline: RequestDeadline): Promise<void> {
    await this.#client.admin.createTopic(topic, { partitions: partition + 1, ...deadline.call() });
  }

  /**
   * Checks that the requested partition exists, in case another request or client created the topic with fewer
   * partitions.
   */
  async #requirePartition(
    ref: PartitionRef,
    deadline: RequestDeadline,
    unknown: BellwetherError,
  ): Promise<void> {
    try {
      const { partitions } = await this.#client.admin.describeTopic(ref.topic, deadline.call());
      if (partitions.length <= ref.partition) throw unknown;
    } catch (error) {
      // Ignore an unknown topic error caused by stale broker metadata. `run` retries until the metadata is updated.
      if (error === unknown || !isUnknownTopic(error)) throw error;
    }
  }
}

function isTopicExistsError(error: unknown): boolean {
  return error instanceof BellwetherError && error.reason === 'TOPIC_ALREADY_EXISTS';
}

function tooManyPartitions({ topic, partition }: PartitionRef, cause: BellwetherError): BellwetherError {
  const limit = String(PARTITIONS_PER_TOPIC_MAX);
  return new BellwetherError(
    'UNKNOWN_TOPIC_OR_PARTITION',
    `body.partition: topic ${topic} has no partition ${partition}, and automatically created topics have at most ${limit} partitions`,
    { metadata: { topic, partition: String(partition), partitions_max: limit }, cause },
  );
}
