/**
 * The compacted topic workload. Clients repeatedly write and delete a small set of keys, while each replica
 * compacts its log independently and is subject to the usual faults.
 */

import { UNLIMITED } from '../src/cluster/topic-config.js';
import { BellwetherError } from '../src/errors/bellwether-error.js';
import type { BrokerId } from '../src/raft/types.js';
import { decodeRecordBatch } from '../src/records/batch-decode.js';
import { encodeRecordBatch } from '../src/records/batch-encode.js';
import { endOffsetOf, readBatchHeader } from '../src/records/batch-header.js';
import type { ClientPort, Serve } from './client-port.js';
import type { Random } from './runtime/random.js';

export const COMPACTED_TOPIC = 'keyed';
const KEYS = 40;
const CLIENTS = 6;
const RECORDS_MAX = 4;
const VALUE_BYTES = 900;
const TOMBSTONE_CHANCE = 0.2;
const TIMEOUT_MS = 1_000;
const PAUSE_MS = 25;
const READ_BYTES = 16_384;
const COMPACT = 1;

/** Topic config that makes the log cleaner run early and remove tombstones quickly. */
const CONFIG = {
  cleanup_policy: COMPACT,
  delete_retention_ms: 1_000,
  min_cleanable_dirty_percent: 10,
  retention_ms: UNLIMITED,
};

export class CompactedTopicWorkload {
  readonly #port: ClientPort;
  readonly #random: Random;
  readonly #brokers: readonly BrokerId[];
  readonly #onInternalError: (error: unknown) => void;
  #isStopped = false;

  constructor(
    port: ClientPort,
    random: Random,
    brokers: readonly BrokerId[],
    onInternalError: (error: unknown) => void,
  ) {
    this.#port = port;
    this.#random = random;
    this.#brokers = brokers;
    this.#onInternalError = onInternalError;
  }

  start(): void {
    for (let i = 0; i < CLIENTS; i++) this.#writeLoop().catch(this.#onInternalError);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #writeLoop(): Promise<void> {
    let via = this.#random.pick(this.#brokers);
    while (!this.#isStopped) {
      await this.#port.sleep(this.#random.exponential(PAUSE_MS));
      const batch = encodeRecordBatch(
        Array.from({ length: 1 + this.#random.below(RECORDS_MAX) }, () => this.#record()),
      );
      const request = { topic: COMPACTED_TOPIC, partition: 0, acks: 'all', batch } as const;
      const error = await this.#tryCall(via, (service, caller, options) =>
        service.produce(caller, request, options),
      );
      if (error?.reason === 'UNKNOWN_TOPIC_OR_PARTITION') await this.#createTopic(via);
      else if (error !== undefined) via = error.leaderHint?.leader ?? this.#random.pick(this.#brokers);
    }
  }

  #record() {
    const key = new TextEncoder().encode(`key ${String(this.#random.below(KEYS))}`);
    const isTombstone = this.#random.chance(TOMBSTONE_CHANCE);
    const value = isTombstone ? undefined : new Uint8Array(this.#random.below(VALUE_BYTES));
    return { key, value, headers: [], timestampMs: 1 };
  }

  async #createTopic(via: BrokerId): Promise<void> {
    const request = { topic: COMPACTED_TOPIC, partitions: 1, replicationFactor: undefined, config: CONFIG };
    await this.#tryCall(via, (service, caller, options) => service.createTopic(caller, request, options));
  }

  /** Sends a request. Resolves with the error if it fails, or with undefined if it succeeds. */
  async #tryCall(via: BrokerId, serve: Serve<unknown>): Promise<BellwetherError | undefined> {
    try {
      await this.#port.call(via, TIMEOUT_MS, serve);
      return undefined;
    } catch (error) {
      if (error instanceof BellwetherError) return error;
      throw error;
    }
  }

  /**
   * Reads the whole partition from one replica and returns the record offsets. Rejects with a `BellwetherError`.
   */
  async read(via: BrokerId): Promise<ReadonlySet<number>> {
    const offsets = new Set<number>();
    for (let offset = 0; ;) {
      const request = { topic: COMPACTED_TOPIC, partition: 0, offset, waitMs: 0, allowFollower: true };
      const { batches, highWatermark } = await this.#port.call(via, TIMEOUT_MS, (service, caller, options) =>
        service.fetch(caller, { ...request, bytesMax: READ_BYTES }, options),
      );
      for (const batch of batches) {
        for (const record of decodeRecordBatch(batch)) offsets.add(record.offset);
        offset = endOffsetOf(readBatchHeader(batch));
      }
      if (offset >= highWatermark) return offsets;
      // A fetch can be empty while the log cleaner replaces a segment, so wait and retry.
      if (batches.length === 0) await this.#port.sleep(PAUSE_MS);
    }
  }
}
