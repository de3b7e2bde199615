/** Adapters that give the verify workload a reader and writer interface to the SDK. */
import type { BellwetherClient, PartitionRef } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';

export interface ReadOptions {
  /** Timeout of the fetch call. */
  readonly timeoutMs: number;
  /** Maximum time to wait if no records are available. */
  readonly maxWaitMs: number;
  readonly maxRecords: number;
  /** Whether a follower may serve the fetch. */
  readonly allowFollower: boolean;
}

/** Result of one fetch. */
export interface ReadResult {
  readonly records: readonly { readonly offset: number; readonly value: Uint8Array | undefined }[];
  /** Offset to read next. */
  readonly next: number;
}

/** A client that fetches records. All methods reject with `BellwetherError`. */
export interface Reader {
  read(ref: PartitionRef, from: number, options: ReadOptions): Promise<ReadResult>;
  /**
   * Returns the high watermark. The read is linearizable, so it covers every record acknowledged before the call.
   */
  end(ref: PartitionRef, timeoutMs: number): Promise<number>;
}

/** Outcome of `Writer.append` for a range of consecutive values. */
export interface AppendResult {
  readonly count: number;
  /** Offset of the first value in the range. Undefined if the values were not acknowledged. */
  readonly baseOffset: number | undefined;
  /** Error that prevented the acknowledgement. Undefined on success. */
  readonly error: BellwetherError | undefined;
}

/** A client that produces records. */
export interface Writer {
  /**
   * Appends values in order, each at most once. Resolves with the outcomes of all values, in the same order.
   * Rejects only on an internal client error.
   */
  append(ref: PartitionRef, values: readonly Uint8Array[]): Promise<readonly AppendResult[]>;
  /**
   * Maximum number of concurrent `append` calls per workload process. If the limit is above 1, the writer must
   * append the values in call order.
   */
  readonly inFlightMax: number;
}

/**
 * Maximum number of concurrent `append` calls for the idempotent producer. The value is high enough to keep several
 * batches in flight during a failover.
 */
const PRODUCER_IN_FLIGHT_MAX = 4;

/** Creates a reader that uses unary SDK calls. The caller remains responsible for closing the client. */
export function reader(client: BellwetherClient): Reader {
  return {
    async read(ref, from, options) {
      const { records, nextOffset } = await client.fetch(ref, from, options);
      return { records, next: nextOffset };
    },
    async end(ref, timeoutMs) {
      return (await client.listOffsets(ref, 'latest', { timeoutMs })).offset;
    },
  };
}

/**
 * Creates a writer that uses unary Produce calls. Each call is atomic and is not retried after an unknown outcome.
 */
export function unaryWriter(client: BellwetherClient, timeoutMs: number): Writer {
  return {
    inFlightMax: 1,
    async append(ref, values) {
      const records = values.map((value) => ({ value }));
      try {
        const { baseOffset } = await client.produce(ref, records, { timeoutMs });
        return [{ count: values.length, baseOffset, error: undefined }];
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        return [{ count: values.length, baseOffset: undefined, error }];
      }
    },
  };
}

/**
 * Creates a writer that uses the SDK's idempotent producer, which pipelines batches and retries across failovers
 * without creating duplicates.
 */
export function producerWriter(client: BellwetherClient, timeoutMs: number): Writer {
  const producer = client.producer({ deliveryTimeoutMs: timeoutMs });
  return {
    inFlightMax: PRODUCER_IN_FLIGHT_MAX,
    async append({ topic, partition }, values) {
      const ranges = await producer.sendAllSettled(
        topic,
        values.map((value) => ({ partition, value })),
      );
      return ranges.map(({ recordCount, baseOffset, error }) => {
        return { count: recordCount, baseOffset: error === undefined ? baseOffset : undefined, error };
      });
    },
  };
}
