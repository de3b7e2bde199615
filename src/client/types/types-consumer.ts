/** The SDK's public types of the consumer. */
import type { PartitionRef } from './types-base.js';
import type { ConsumedRecord, ReadableRecord } from './types-records.js';

/**
 * Where to begin to read.
 * - a number: this offset, inclusive;
 * - `earliest`: the log start offset; `latest`: records that come after the beginning only;
 * - `{ timestampMs }`: the first record with at least this timestamp;
 * - `committed`: what the consumer's group has committed, or its `fallback` where that is nothing.
 */
export type StartPosition = number | 'earliest' | 'latest' | 'committed' | { readonly timestampMs: number };

/** A partition to read. */
export interface ConsumedPartition extends PartitionRef {
  /** Default: 'committed' for a consumer with a group, else 'earliest'. */
  readonly from?: StartPosition;
}

/** Options of `client.consumer`. */
export interface ConsumerOptions {
  /** At least one, each once, at most 1000. */
  readonly partitions: readonly ConsumedPartition[];
  /** Whose offsets are committed. Default: none, and `commit` is refused. */
  readonly group?: string;
  /** Where to begin without a committed offset. Default 'earliest'. */
  readonly fallback?: 'earliest' | 'latest';
  /**
   * Which generation of the group this consumer is of: its commits are refused with FENCED_GENERATION once a later one
   * has committed, so that a consumer that was replaced cannot set the offsets back.
   * - a number, from 0 to 2^31 - 1, for consumers whose generations are counted elsewhere;
   * - `claim`: when the first iteration begins, the consumer takes all of its partitions with the next generation,
   *   from whoever reads them, where they are. What that one has handled and not committed is read again.
   *
   * Default: none, and refused once any is stored.
   */
  readonly generation?: number | 'claim';
  /** Commits what has been handled so often, in milliseconds: 10 to an hour. Default: only `commit()` does. */
  readonly autoCommitIntervalMs?: number;
  /**
   * Bytes of batches of all partitions that are fetched ahead, a batch aside: 65536 to 1 GiB. Default 8 MiB.
   * Beside them gRPC holds up to 16 messages of `maxBytes` for each partition.
   */
  readonly prefetchBytes?: number;
  /** Bytes of one message of a broker, one larger batch aside: 1 to 2097152. Default 262144. */
  readonly maxBytes?: number;
  /** Ends the iteration once every partition has been read up to what was committed at its beginning. Default false. */
  readonly untilEnd?: boolean;
  /** Ends the iteration, without an error, when it aborts: no further record is handed out. */
  readonly signal?: AbortSignal;
  /** How long a partition may have no leader until the iteration ends with an error, in milliseconds. Default 60000. */
  readonly timeoutMs?: number;
}

/**
 * Options of `client.consumer` for a member of a group that shares topics out among its members. Partitions go from one to
 * another as members come and go: what was handled is committed before, and read again only where a member died.
 */
export interface GroupConsumerOptions extends Pick<
  ConsumerOptions,
  'fallback' | 'prefetchBytes' | 'maxBytes' | 'signal' | 'timeoutMs'
> {
  /**
   * At least one, at most 1000. A RegExp stands for all topics that it matches, also those that are created later; topics whose
   * names begin with two underscores are left out.
   */
  readonly topics: readonly (string | RegExp)[];
  /** Its name. Kafka's clients cannot be members of the same group. */
  readonly group: string;
  /** Commits what has been handled so often, in milliseconds: 10 to an hour. Default 1000. */
  readonly autoCommitIntervalMs?: number;
  /** Told which partitions this member reads from now on, before their first record. */
  readonly onAssigned?: (partitions: readonly PartitionRef[]) => void;
  /** Told when it reads them no more, once what was handled is committed. */
  readonly onRevoked?: (partitions: readonly PartitionRef[]) => void;
}

/** Records of one partition that came together. */
export interface ConsumedBatch extends PartitionRef {
  /** Offset of the first record. */
  readonly baseOffset: number;
  /** Offset behind the last record: where to read on. */
  readonly nextOffset: number;
  readonly recordCount: number;
  /** First offset not known to be committed when the batch was sent, exclusive. */
  readonly highWatermark: number;
  /** Smallest readable offset, inclusive. */
  readonly logStartOffset: number;
  /**
   * The records, decoded by this call. Keys and values are views of the batch: to keep one of them for long, copy
   * it, or the whole batch stays in memory.
   *
   * @throws BellwetherError CORRUPT_RECORD_BATCH, UNSUPPORTED_RECORD_BATCH for a codec that this Node has not. Metadata has
   * the `topic`, the `partition`, the `offset` of the batch and the `next_offset` behind it: `seek` there to leave it out.
   */
  records(): readonly ReadableRecord[];
}

/** A record and the partition that it came from. */
export interface PartitionRecord extends ConsumedRecord, PartitionRef {}

/** Is given one record after the other. One that returns a promise is done when that is. */
export type MessageHandler = (record: PartitionRecord & ReadableRecord) => unknown;

/** Is given one batch after the other. */
export type BatchHandler = (batch: ConsumedBatch) => unknown;

/** Options of `eachMessage` and `eachBatch`. */
export interface HandlerOptions {
  /** Partitions that are handled at the same time, 1 to 1000; each of them in order. Default 1. */
  readonly partitionsConsumedConcurrently?: number;
}

/**
 * Reads partitions. A failover is not seen: reading goes on at the next offset, no record comes twice and none is
 * left out. One iteration at a time; a new one goes on where the last one ended, in every partition.
 *
 * `commit()` stores all that was handed out, the record or batch at hand with it: call it when that is done. Automatic
 * commits store what was handled, that is, when the next was asked for: a consumer that dies reads again what it was at.
 *
 * @throws BellwetherError in the iteration: OFFSET_OUT_OF_RANGE when the records to come were deleted (metadata has
 * `log_start_offset`: `seek` there and iterate again), UNKNOWN_TOPIC_OR_PARTITION when the topic was, NO_LEADER,
 * CONNECTION_FAILED, ... when nobody led a partition for `timeoutMs`; FENCED_GENERATION at an automatic commit when
 * another consumer has taken the group over: stop, it reads on.
 */
export interface Consumer {
  /** Batch by batch: the fast way. Breaking out of the loop cancels the calls. */
  batches(): AsyncIterableIterator<ConsumedBatch, void, undefined>;
  /** Record by record. */
  records(): AsyncIterableIterator<PartitionRecord & ReadableRecord, void, undefined>;
  /** As `records()`. */
  [Symbol.asyncIterator](): AsyncIterator<PartitionRecord & ReadableRecord, void, undefined>;
  /**
   * Has `handler` handle every record, several partitions at the same time if `options` say so. Resolves once the consumer is
   * closed, or aborted, or at its end, and the handlers under way are done.
   *
   * What a handler throws ends it: nothing new is begun, the other handlers end, what was handled is committed, and this
   * rejects with the same. The record is read again by whoever reads on. Until a handler is done, its record does not count as
   * handed out: `commit()` leaves it out.
   */
  eachMessage(handler: MessageHandler, options?: HandlerOptions): Promise<void>;
  /** As `eachMessage`, batch by batch. A batch counts as a whole. */
  eachBatch(handler: BatchHandler, options?: HandlerOptions): Promise<void>;
  /**
   * Ends what runs, for good: the record at hand is done first, and committed where that is automatic; a member leaves its group
   * then. Resolves after that, so neither a handler nor the body of the loop can wait for it.
   */
  close(): Promise<void>;
  /** Holds partitions up: from the next record on nothing of them is handed out until `resume`. */
  pause(partitions: readonly PartitionRef[]): void;
  resume(partitions: readonly PartitionRef[]): void;
  /** Goes on at another offset, with what the iteration hands out next. */
  seek(partition: PartitionRef, offset: number): void;
  /** Offset of the next record that is handed out; undefined until that is known. */
  position(partition: PartitionRef): number | undefined;
  /** Records that are committed and not handed out yet, as of the last message; undefined until that is known. */
  lag(partition: PartitionRef): number | undefined;
  /** Of this consumer in its group; undefined without one, and until `claim` has been done. */
  readonly generation: number | undefined;
  /**
   * Stores for the group what was handed out, or `offsets`: the next to read of each.
   *
   * @throws BellwetherError INVALID_REQUEST without a group, and before the group that it claims is claimed.
   * @throws BellwetherError FENCED_GENERATION when another consumer has taken the group over: stop, it reads on.
   */
  commit(offsets?: readonly (PartitionRef & { readonly offset: number })[]): Promise<void>;
}
