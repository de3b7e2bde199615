/**
 * Creates topics automatically on first use, like Kafka's `auto.create.topics.enable`. Only creations in progress
 * are tracked, and existing topics are not cached.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { BellwetherClient, CallOptions, PartitionRef } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { CallBudget } from './call-budget.js';
import { isUnknownTopic } from './maelstrom-errors.js';

/** Maximum number of partitions of an automatically created topic. */
const PARTITIONS_PER_TOPIC_MAX = 64;

/** Maximum number of retries while a new topic's metadata propagates to the broker. */
const LAG_RETRIES_MAX = 40;

/** Backoff before each retry while topic metadata propagates. */
const LAG_PAUSE_MS = 25;

/** Runs SDK calls on a partition and creates its topic if it does not exist. */
export class FirstUse {
  readonly #client: BellwetherClient;
  readonly #creating = new Map<string, Promise<void>>();

  constructor(client: BellwetherClient) {
    this.#client = client;
  }

  /**
   * Runs `call`. If the topic does not exist, creates it with the minimum number of partitions needed and retries
   * the call.
   *
   * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION if the topic exists with too few partitions, or would need
   * more than `PARTITIONS_PER_TOPIC_MAX`.
   */
  async run<Result>(
    ref: PartitionRef,
    budget: CallBudget,
    call: (options: CallOptions) => Promise<Result>,
  ): Promise<Result> {
    try {
      return await call(budget.call());
    } catch (error) {
      if (!isUnknownTopic(error)) throw error;
      await this.#create(ref, budget, error);
    }
    for (let retries = 0; ; retries++) {
      try {
        return await call(budget.call());
      } catch (error) {
        if (!isUnknownTopic(error) || retries === LAG_RETRIES_MAX || budget.leftMs <= LAG_PAUSE_MS)
          throw error;
        await pause(LAG_PAUSE_MS);
      }
    }
  }

  /** Creates the topic. Concurrent requests for the same topic share one CreateTopic call. */
  async #create(ref: PartitionRef, budget: CallBudget, unknown: BellwetherError): Promise<void> {
    if (ref.partition >= PARTITIONS_PER_TOPIC_MAX) throw tooManyPartitions(ref, unknown);
    const running = this.#creating.get(ref.topic);
    const created = running ?? this.#createOnce(ref, budget).finally(() => this.#creating.delete(ref.topic));
    this.#creating.set(ref.topic, created);
    try {
      await created;
      if (running === undefined) return;
    } catch (error) {
      if (!isExisting(error)) throw error;
    }
    await this.#requirePartition(ref, budget, unknown);
  }

  async #createOnce({ topic, partition }: PartitionRef, budget: CallBudget): Promise<void> {
    await this.#client.admin.createTopic(topic, { partitions: partition + 1, ...budget.call() });
  }

  /** Checks that a topic created by another request or client has the partition that this request needs. */
  async #requirePartition(ref: PartitionRef, budget: CallBudget, unknown: BellwetherError): Promise<void> {
    try {
      const { partitions } = await this.#client.admin.describeTopic(ref.topic, budget.call());
      if (partitions.length <= ref.partition) throw unknown;
    } catch (error) {
      // Ignore an unknown topic here. The broker's metadata is stale, and `run` retries until it is updated.
      if (error === unknown || !isUnknownTopic(error)) throw error;
    }
  }
}

function isExisting(error: unknown): boolean {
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
