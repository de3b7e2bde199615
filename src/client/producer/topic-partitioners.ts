/**
 * Holds a producer's partitioner for each topic, and refreshes topic metadata periodically to detect added
 * partitions.
 */
import { inTurns } from '../../base/in-turns.js';
import { fromServiceError } from '../../wire/status.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import { metadata } from '../calls/partition.js';
import { Partitioner } from './partitioner.js';
import type { Lifetime } from '../base/lifetime.js';
import type { Session } from '../routing/session.js';
import type { CallOptions, PartitionRef } from '../types/types-base.js';

const NO_TOPIC = { topicId: '', partitions: [] } as const;

/** Interval between metadata refreshes, in milliseconds. */
const LOOK_MS = 10_000;

/** Timeout for a background refresh in milliseconds. It is short so that a refresh does not delay process exit. */
const LOOK_TIMEOUT_MS = 1_000;

/**
 * Number of refresh intervals without a record (5 minutes) after which a topic is no longer refreshed until its
 * next record.
 */
const IDLE_LOOKS_MAX = 30;

/** Maximum number of topics to refresh concurrently. */
const ASKED_AT_ONCE = 8;

interface KnownTopic {
  /** Topic ID. Empty if the brokers run a release without topic IDs. */
  readonly topicId: string;
  readonly partitionCount: number;
  readonly partitioner: Partitioner;
  /** Number of refresh intervals since the last record was sent to the topic. */
  idleLooks: number;
}

export class TopicPartitioners {
  readonly #session: Session;
  readonly #batchesOf: (ref: PartitionRef) => number;
  readonly #known = new Map<string, KnownTopic>();
  /** Metadata lookup errors by topic. An entry exists only while the waiting sends are being notified. */
  readonly #failures = new Map<string, BellwetherError>();
  readonly #asking = new Set<string>();
  readonly #onLearnt: () => void;

  /** Starts the periodic metadata refresh, which runs until `lifetime` closes. */
  constructor(
    session: Session,
    lifetime: Lifetime,
    batchesOf: (ref: PartitionRef) => number,
    onLearnt: () => void,
  ) {
    this.#session = session;
    this.#batchesOf = batchesOf;
    this.#onLearnt = onLearnt;
    const timer = setInterval(() => void this.#look(), LOOK_MS).unref();
    lifetime.onClose(() => clearInterval(timer));
  }

  /**
   * Returns the partition for a record. If the topic's metadata is not loaded, starts a lookup and returns
   * undefined. `onMetadata` is called when the lookup completes.
   *
   * @throws BellwetherError if the metadata lookup failed.
   */
  partitionOf(topic: string, key: Uint8Array | undefined): number | undefined {
    const known = this.#known.get(topic);
    if (known !== undefined) {
      if (known.idleLooks >= IDLE_LOOKS_MAX) void this.#learn(topic);
      known.idleLooks = 0;
      return known.partitioner.partitionOf(key);
    }
    const failure = this.#failures.get(topic);
    if (failure !== undefined) throw failure;
    void this.#learn(topic);
    return undefined;
  }

  sealed({ topic, partition }: PartitionRef): void {
    this.#known.get(topic)?.partitioner.sealed(partition);
  }

  /** Returns the topic ID, or an empty string if it is not known. */
  idOf(topic: string): string {
    return this.#known.get(topic)?.topicId ?? '';
  }

  /** Discards the cached metadata for this topic ID, so that the next record triggers a new lookup. */
  forget(topic: string, topicId: string): void {
    if (topicId === '' || this.idOf(topic) === topicId) this.#known.delete(topic);
  }

  async #look(): Promise<void> {
    for (const known of this.#known.values()) known.idleLooks += 1;
    const used = [...this.#known].filter(([, { idleLooks }]) => idleLooks < IDLE_LOOKS_MAX);
    await inTurns(used, ASKED_AT_ONCE, ([topic]) => this.#learn(topic, { timeoutMs: LOOK_TIMEOUT_MS }));
  }

  async #learn(topic: string, options?: CallOptions): Promise<void> {
    if (this.#asking.has(topic)) return;
    this.#asking.add(topic);
    try {
      const { topics } = await metadata(this.#session, [topic], options);
      const { topicId, partitions } = topics.find((each) => each.topic === topic) ?? NO_TOPIC;
      this.#learnt(topic, topicId, partitions.length);
    } catch (error) {
      this.#failures.set(topic, fromServiceError(error));
    }
    this.#asking.delete(topic);
    this.#onLearnt();
    // The waiting sends have received any error. Clear it so that later sends retry the lookup.
    this.#failures.delete(topic);
  }

  #learnt(topic: string, topicId: string, partitionCount: number): void {
    const known = this.#known.get(topic);
    // A lagging broker can return stale metadata, so accept only a higher partition count for the same topic ID. A
    // recreated topic is detected when the broker rejects a batch.
    const isNews =
      known === undefined || (known.topicId === topicId && known.partitionCount < partitionCount);
    if (!isNews) return;
    const batchesOf = (partition: number): number => this.#batchesOf({ topic, partition });
    const partitioner = new Partitioner(partitionCount, batchesOf);
    this.#known.set(topic, { topicId, partitionCount, partitioner, idleLooks: 0 });
  }
}
