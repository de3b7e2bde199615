/** The partitioners of the topics that one producer sends to, which learn by themselves that partitions were added. */
import { inTurns } from '../../base/in-turns.js';
import { fromServiceError } from '../../wire/status.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import { metadata } from '../calls/partition.js';
import { Partitioner } from './partitioner.js';
import type { Lifetime } from '../base/lifetime.js';
import type { Session } from '../routing/session.js';
import type { CallOptions, PartitionRef } from '../types/types-base.js';

const NO_TOPIC = { topicId: '', partitions: [] } as const;

/** How often it is asked how many partitions a topic has, in milliseconds. */
const LOOK_MS = 10_000;

/** A look takes this long at most, in milliseconds: it is tried again, and must not hold up the end of a process. */
const LOOK_TIMEOUT_MS = 1_000;

/** A topic to which nothing was sent for this many looks is asked for again with its next record only: 5 minutes. */
const IDLE_LOOKS_MAX = 30;

/** Topics that are asked for at the same time. */
const ASKED_AT_ONCE = 8;

interface KnownTopic {
  /** Empty where the brokers are of a release that tells none. */
  readonly topicId: string;
  readonly partitionCount: number;
  readonly partitioner: Partitioner;
  /** Looks since its last record. */
  idleLooks: number;
}

export class TopicPartitioners {
  readonly #session: Session;
  readonly #batchesOf: (ref: PartitionRef) => number;
  readonly #known = new Map<string, KnownTopic>();
  /** Why a topic could not be learnt, while that is told. */
  readonly #failures = new Map<string, BellwetherError>();
  readonly #asking = new Set<string>();
  readonly #onLearnt: () => void;

  /** Asks until `lifetime` ends. */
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

  /** Undefined while the topic is not known: `onLearnt` is called soon. @throws BellwetherError when it cannot be */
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

  /** Empty while it is not known. */
  idOf(topic: string): string {
    return this.#known.get(topic)?.topicId ?? '';
  }

  /** The topic of that identity is gone, or has other partitions: it is asked for again with the next record. */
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
    // Those that waited have been told; whoever comes later has it asked for again.
    this.#failures.delete(topic);
  }

  #learnt(topic: string, topicId: string, partitionCount: number): void {
    const known = this.#known.get(topic);
    // A broker may be behind. That the topic is another one is told where its records are refused.
    const isNews =
      known === undefined || (known.topicId === topicId && known.partitionCount < partitionCount);
    if (!isNews) return;
    const batchesOf = (partition: number): number => this.#batchesOf({ topic, partition });
    const partitioner = new Partitioner(partitionCount, batchesOf);
    this.#known.set(topic, { topicId, partitionCount, partitioner, idleLooks: 0 });
  }
}
