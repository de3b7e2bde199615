/**
 * The main client workload. Concurrent clients produce unique values, consume, commit offsets and request
 * failovers.
 */

import type { FetchRequest } from '../src/service/records/records.js';
import { LIMITS } from '../src/broker/base/limits.js';
import { BellwetherError } from '../src/errors/bellwether-error.js';
import type { BrokerId } from '../src/raft/types.js';
import { decodeRecordBatch } from '../src/records/batch-decode.js';
import type { ClientSafety } from './checkers/client-safety.js';
import { CONSUMER_GROUP, valueOf } from './checkers/log-matching.js';
import type { ClientPort, Serve } from './client-port.js';
import type { Operation, ReadRecord } from '../src/history/types.js';
import { Producers, type SendOptions, TOPIC } from './producers.js';
import type { Random } from './runtime/random.js';
import { Reader } from './reader.js';
import { TopicChurn } from './topic-churn.js';

const COMMIT_TIMEOUT_MS = 1_000;
const FETCH_WAIT_MS = 200;
/** Number of clients that poll partition end offsets, and the mean interval between their requests. */
const READERS = 3;
const READ_PAUSE_MS = 30;
/** One in this many producers is non-idempotent. */
const NON_IDEMPOTENT_ONE_IN = 3;
const POLL_BYTES = 16_384;
const READ_BYTES = 1_000_000;

export interface ClientOptions {
  readonly producers: number;
  readonly consumers: number;
  readonly partitions: number;
  /** Mean interval between the operations of one client. */
  readonly pauseMs: number;
  /** Mean interval between PartitionFailover requests. Infinity disables them. */
  readonly failoverPauseMs: number;
  /**
   * Mean interval between requests that create, delete or produce to short-lived topics. Infinity disables them.
   */
  readonly topicPauseMs: number;
  /** Maximum number of padding bytes in a record value. */
  readonly paddingBytesMax: number;
}

export class Clients {
  readonly history: Operation[] = [];
  /** Number of PartitionFailover requests that changed the leader. */
  moves = 0;
  readonly #options: ClientOptions;
  readonly #port: ClientPort;
  readonly #random: Random;
  readonly #brokers: readonly BrokerId[];
  readonly #safety: ClientSafety;
  readonly #reader: Reader;
  readonly #producers: Producers;
  readonly #churn: TopicChurn;
  readonly #onInternalError: (error: unknown) => void;
  #stopped = false;

  constructor(
    options: ClientOptions,
    port: ClientPort,
    random: Random,
    brokers: readonly BrokerId[],
    safety: ClientSafety,
    onInternalError: (error: unknown) => void,
  ) {
    this.#options = options;
    this.#port = port;
    this.#random = random;
    this.#brokers = brokers;
    this.#safety = safety;
    this.#reader = new Reader(port, safety, TOPIC);
    this.#churn = new TopicChurn(port, random.fork(), brokers);
    this.#producers = new Producers(
      port,
      random,
      safety,
      this.history,
      options.paddingBytesMax,
      onInternalError,
    );
    this.#onInternalError = onInternalError;
  }

  start(): void {
    const { producers, consumers } = this.#options;
    for (let i = 0; i < producers; i++) this.#spawn(this.#produceLoop(i));
    for (let i = 0; i < consumers; i++) this.#spawn(this.#consumeLoop(producers + i));
    for (let i = 0; i < READERS; i++) this.#spawn(this.#readLoop());
    if (this.#options.topicPauseMs < Infinity) this.#spawn(this.#churn.loop(this.#options.topicPauseMs));
    if (this.#options.failoverPauseMs < Infinity) this.#spawn(this.#failoverLoop());
  }

  stop(): void {
    this.#stopped = true;
    this.#producers.stop();
    this.#churn.stop();
  }

  #spawn(loop: Promise<void>): void {
    loop.catch(this.#onInternalError);
  }

  async #pause(meanMs: number): Promise<void> {
    await this.#port.sleep(this.#random.exponential(meanMs));
  }

  /** Repeatedly requests the end offset of a random partition from a random broker, which may be a stale leader. */
  async #readLoop(): Promise<void> {
    while (!this.#stopped) {
      await this.#pause(READ_PAUSE_MS);
      const partition = this.#random.below(this.#options.partitions);
      await this.#reader.latest(this.#random.pick(this.#brokers), partition);
    }
  }

  async #produceLoop(process: number): Promise<void> {
    const isIdempotent = process % NON_IDEMPOTENT_ONE_IN !== 0;
    while (!this.#stopped) {
      await this.#pause(this.#options.pauseMs);
      if (isIdempotent && !(await this.#producers.initProducer(process, this.#brokers))) continue;
      await this.send(process, this.#random.below(this.#options.partitions));
    }
  }

  /** Produces one batch. See `Producers.send`. */
  send(process: number, partition: number, brokers = this.#brokers, options?: SendOptions): Promise<boolean> {
    return this.#producers.send(process, partition, brokers, options);
  }

  async #consumeLoop(process: number): Promise<void> {
    const partition = process % this.#options.partitions;
    let from = 0;
    while (!this.#stopped) {
      await this.#pause(this.#options.pauseMs);
      const next = await this.poll(process, partition, from);
      if (next > from && this.#random.chance(0.3)) await this.#commit(partition, next);
      from = next;
      if (this.#random.chance(0.1)) await this.#reader.committed(this.#random.pick(this.#brokers), partition);
    }
  }

  /** Fetches a partition's committed offset through a broker. Resolves with undefined if the request fails. */
  committedOffset(via: BrokerId, partition: number): Promise<{ offset: number | undefined } | undefined> {
    return this.#reader.committed(via, partition);
  }

  /** Fetches records starting at `from`, and resolves with the next offset to fetch. */
  async poll(process: number, partition: number, from: number): Promise<number> {
    const allowFollower = this.#random.chance(0.3);
    const waitMs = FETCH_WAIT_MS;
    const request = { topic: TOPIC, partition, offset: from, waitMs, allowFollower, bytesMax: POLL_BYTES };
    try {
      return from + (await this.#fetch(process, this.#random.pick(this.#brokers), request)).length;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      const start = this.logStartOffsetOf(partition, error);
      if (start === undefined || start <= from) return from;
      this.assign(process, partition);
      return start;
    }
  }

  /** Records an assignment in the history, which allows the client's next poll to start at any offset. */
  assign(process: number, partition: number): void {
    const atMs = this.#port.nowMs;
    const key = String(partition);
    this.history.push({ kind: 'assign', process, key, invokedAtMs: atMs, completedAtMs: atMs });
  }

  /** Returns the log start offset from an OFFSET_OUT_OF_RANGE error, or undefined for other errors. */
  logStartOffsetOf(partition: number, error: BellwetherError): number | undefined {
    if (error.reason !== 'OFFSET_OUT_OF_RANGE') return undefined;
    const start = Number(error.metadata['log_start_offset']);
    this.#safety.checkLogStartOffset(partition, start);
    return start;
  }

  /**
   * The client history, excluding acknowledged records that may have been deleted before any consumer read them.
   */
  get retainedHistory(): Operation[] {
    const read = new Set<number>();
    for (const operation of this.history) {
      if (operation.kind === 'poll') for (const [, value] of operation.records) read.add(value);
    }
    return this.history.filter((operation) => {
      if (operation.kind !== 'send' || operation.offset === undefined) return true;
      return (
        operation.offset >= this.#safety.logStartOffsetMax(Number(operation.key)) || read.has(operation.value)
      );
    });
  }

  /** Fetches records from one replica, starting at `from`. Rejects with a `BellwetherError`. */
  fetchFromReplica(process: number, partition: number, via: BrokerId, from: number): Promise<ReadRecord[]> {
    const request = { topic: TOPIC, partition, offset: from, waitMs: 0, allowFollower: true };
    return this.#fetch(process, via, { ...request, bytesMax: READ_BYTES });
  }

  async #fetch(process: number, via: BrokerId, request: FetchRequest): Promise<ReadRecord[]> {
    const { partition, offset: from, waitMs } = request;
    const invokedAtMs = this.#port.nowMs;
    const fetched = await this.#withHint(via, waitMs, (service, caller, options) =>
      service.fetch(caller, request, options),
    );
    const records = fetched.batches
      .flatMap((batch) => decodeRecordBatch(batch))
      .filter(({ offset }) => offset >= from)
      .map(({ offset, value }) => [offset, valueOf(value)] as const);
    this.#safety.fetched(partition, from, records, fetched.highWatermark);
    const completedAtMs = this.#port.nowMs;
    const key = String(partition);
    this.history.push({
      kind: 'poll',
      process,
      key,
      invokedAtMs,
      completedAtMs,
      outcome: 'ok',
      from,
      records,
    });
    return records;
  }

  /** Sends a request. If it fails with a leader hint, retries it once on that leader. */
  async #withHint<T>(to: BrokerId, timeoutMs: number, serve: Serve<T>): Promise<T> {
    try {
      return await this.#port.call(to, timeoutMs, serve);
    } catch (error) {
      const hint = error instanceof BellwetherError ? error.leaderHint : undefined;
      if (hint === undefined) throw error;
      return this.#port.call(hint.leader, timeoutMs, serve);
    }
  }

  async #commit(partition: number, offset: number): Promise<void> {
    const offsets = [{ topic: TOPIC, partition, offset }];
    this.#safety.offsetTried(partition, offset);
    try {
      await this.#port.call(this.#random.pick(this.#brokers), COMMIT_TIMEOUT_MS, (service, caller, options) =>
        service.commitOffsets(caller, { group: CONSUMER_GROUP, offsets }, options),
      );
      this.#safety.offsetAcknowledged(partition, offset);
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      if (error.outcome !== 'NOT_APPLIED') this.#safety.offsetOutcomeUnknown(partition);
    }
  }

  async #failoverLoop(): Promise<void> {
    while (!this.#stopped) {
      await this.#pause(this.#options.failoverPauseMs);
      const partition = this.#random.below(this.#options.partitions);
      const via = this.#random.pick(this.#brokers);
      const failedLeader = this.#random.pick(this.#brokers);
      const request = {
        topic: TOPIC,
        partition,
        failedLeader,
        target: this.#random.chance(0.3) ? this.#random.pick(this.#brokers) : undefined,
        maxBlockMs: LIMITS.maxBlockMsDefault,
        dryRun: false,
      };
      try {
        const { outcome } = await this.#port.call(via, 2_000, (service, caller, options) =>
          service.partitionFailover(caller, request, options),
        );
        if (outcome === 'MOVED') this.moves += 1;
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
      }
    }
  }
}
