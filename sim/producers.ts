/**
 * Simulated producers. A non-idempotent producer abandons a batch whose outcome is unknown. An idempotent producer
 * retries the batch, and sometimes also sends a delayed duplicate to a random broker (I22).
 */

import { BellwetherError } from '../src/errors/bellwether-error.js';
import type { Operation, SendOutcome } from '../src/history/types.js';
import type { BrokerId } from '../src/raft/types.js';
import { encodeRecordBatch } from '../src/records/batch-encode.js';
import type { BatchProducer } from '../src/records/batch-header.js';
import type { ClientSafety } from './checkers/client-safety.js';
import { assertInvariant } from './checkers/violation.js';
import type { ClientPort } from './client-port.js';
import { WALL_EPOCH_MS } from './runtime/process.js';
import type { Random } from './runtime/random.js';

export const TOPIC = 'orders';
const PRODUCE_TIMEOUT_MS = 1_000;
/** Maximum number of attempts for a non-idempotent producer, which retries only after a NOT_APPLIED outcome. */
const ATTEMPTS_MAX = 8;
/** Maximum number of attempts for an idempotent producer. */
const IDEMPOTENT_ATTEMPTS_MAX = 40;
const RETRY_PAUSE_MS = 20;
/**
 * Length of the cycle of record timestamps. One record in each cycle has no timestamp, and each of the others is
 * `AGE_STEP_MS` older than the previous one.
 */
const AGES = 8;
const AGE_STEP_MS = 500;
const DUPLICATE_CHANCE = 0.1;
/** Mean delay of a duplicate batch. */
const DUPLICATE_DELAY_MS = 400;

/** State of an idempotent producer, which has at most one batch in flight. */
interface Identity {
  readonly id: number;
  epoch: number;
  /** Next sequence number, by partition. */
  sequences: Map<number, number>;
}

export interface SendOptions {
  readonly timeoutMs: number;
  /** Number of bytes to add to the first record, in addition to the random padding. */
  readonly paddingBytes: number;
}

const SEND_OPTIONS_DEFAULT: SendOptions = { timeoutMs: PRODUCE_TIMEOUT_MS, paddingBytes: 0 };

/** Result of all attempts to send one batch. */
interface SendResult {
  outcome: SendOutcome;
  baseOffset: number | undefined;
  /** Whether any attempt has an unknown outcome, so that the batch may have been or may still be appended. */
  isOutcomeUnknown: boolean;
}

export class Producers {
  readonly #port: ClientPort;
  readonly #random: Random;
  readonly #safety: ClientSafety;
  readonly #history: Operation[];
  readonly #paddingBytesMax: number;
  readonly #onInternalError: (error: unknown) => void;
  /** Idempotent producer state, by client number. */
  readonly #identities = new Map<number, Identity>();
  readonly #ids = new Set<number>();
  #nextValue = 1;
  #stopped = false;

  constructor(
    port: ClientPort,
    random: Random,
    safety: ClientSafety,
    history: Operation[],
    paddingBytesMax: number,
    onInternalError: (error: unknown) => void,
  ) {
    this.#port = port;
    this.#random = random;
    this.#safety = safety;
    this.#history = history;
    this.#paddingBytesMax = paddingBytesMax;
    this.#onInternalError = onInternalError;
  }

  /** Stops the retries of idempotent producers. Non-idempotent producers can still send. */
  stop(): void {
    this.#stopped = true;
  }

  /** Obtains a producer ID for a client, which makes it idempotent. Resolves with false if the request fails. */
  async initProducer(process: number, brokers: readonly BrokerId[]): Promise<boolean> {
    if (this.#identities.has(process)) return true;
    try {
      const { producerId: id } = await this.#port.call(
        this.#random.pick(brokers),
        PRODUCE_TIMEOUT_MS,
        (service, caller, options) => service.initProducer(caller, {}, options),
      );
      assertInvariant(!this.#ids.has(id), 'I22', 'a producer ID must be allocated only once', { id });
      this.#ids.add(id);
      this.#identities.set(process, { id, epoch: 0, sequences: new Map() });
      return true;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      return false;
    }
  }

  /**
   * Produces one to three new values in one batch. Resolves with true if the batch was acknowledged.
   * @param brokers Brokers to try while the leader is unknown.
   */
  async send(
    process: number,
    partition: number,
    brokers: readonly BrokerId[],
    { timeoutMs, paddingBytes } = SEND_OPTIONS_DEFAULT,
  ): Promise<boolean> {
    const values = Array.from({ length: 1 + this.#random.below(3) }, () => this.#nextValue++);
    const invokedAtMs = this.#port.nowMs;
    const identity = this.#identities.get(process);
    const batch = this.#batch(values, identity && producerOf(identity, partition), paddingBytes);
    const result = await this.#attempts(partition, values, batch, identity !== undefined, brokers, timeoutMs);
    if (identity !== undefined) updateProducerState(identity, partition, values.length, result);
    const completedAtMs = this.#port.nowMs;
    const { outcome, baseOffset } = result;
    const common = {
      kind: 'send',
      process,
      key: String(partition),
      invokedAtMs,
      completedAtMs,
      outcome,
    } as const;
    values.forEach((value, i) => {
      this.#history.push({ ...common, value, ...(baseOffset !== undefined && { offset: baseOffset + i }) });
    });
    return outcome === 'ok';
  }

  async #attempts(
    partition: number,
    values: readonly number[],
    batch: Uint8Array,
    isIdempotent: boolean,
    brokers: readonly BrokerId[],
    timeoutMs: number,
  ): Promise<SendResult> {
    const result: SendResult = { outcome: 'failed', baseOffset: undefined, isOutcomeUnknown: false };
    let broker = this.#random.pick(brokers);
    const attemptsMax = isIdempotent ? IDEMPOTENT_ATTEMPTS_MAX : ATTEMPTS_MAX;
    for (let attempt = 0; attempt < attemptsMax && !(isIdempotent && this.#stopped); attempt++) {
      if (isIdempotent && this.#random.chance(DUPLICATE_CHANCE)) {
        result.isOutcomeUnknown = true;
        this.#sendDuplicate(partition, values, batch.slice(), this.#random.pick(brokers)).catch(
          this.#onInternalError,
        );
      }
      try {
        const { baseOffset, term } = await this.#produce(broker, partition, batch.slice(), timeoutMs);
        values.forEach((value, i) => this.#safety.acknowledged(partition, baseOffset + i, value, term));
        return { outcome: 'ok', baseOffset, isOutcomeUnknown: false };
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        const { reason, outcome, leaderHint } = error;
        const isRejected = reason === 'OUT_OF_ORDER_SEQUENCE' || reason === 'FENCED_PRODUCER';
        const facts = { partition, values, message: error.message };
        assertInvariant(
          !isRejected,
          'I22',
          "a producer's only in-flight batch must not be rejected as out of order or fenced",
          facts,
        );
        if (outcome !== 'NOT_APPLIED') result.isOutcomeUnknown = true;
        if (result.isOutcomeUnknown) result.outcome = 'unknown';
        if (outcome !== 'NOT_APPLIED' && !isIdempotent) return result;
        broker = leaderHint?.leader ?? this.#random.pick(brokers);
        if (leaderHint === undefined) await this.#port.sleep(this.#random.exponential(RETRY_PAUSE_MS));
      }
    }
    return result;
  }

  /**
   * Sends a delayed duplicate of a batch. The broker may append, deduplicate or reject it, but must not store it
   * twice.
   */
  async #sendDuplicate(
    partition: number,
    values: readonly number[],
    batch: Uint8Array,
    to: BrokerId,
  ): Promise<void> {
    await this.#port.sleep(this.#random.exponential(DUPLICATE_DELAY_MS));
    if (this.#stopped) return;
    try {
      const { baseOffset, term } = await this.#produce(to, partition, batch);
      values.forEach((value, i) => this.#safety.checkAcknowledgement(partition, baseOffset + i, value, term));
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
    }
  }

  async #produce(
    to: BrokerId,
    partition: number,
    batch: Uint8Array,
    timeoutMs = PRODUCE_TIMEOUT_MS,
  ): Promise<{ readonly baseOffset: number; readonly term: number }> {
    const request = { topic: TOPIC, partition, acks: 'all', batch } as const;
    const { baseOffset, term } = await this.#port.call(to, timeoutMs, (service, caller, options) =>
      service.produce(caller, request, options),
    );
    return { baseOffset: Number(baseOffset), term };
  }

  #batch(values: readonly number[], producer: BatchProducer | undefined, paddingBytes: number): Uint8Array {
    const nowMs = WALL_EPOCH_MS + Math.floor(this.#port.nowMs);
    const records = values.map((value, i) => {
      const bytes = new Uint8Array(
        8 + (i === 0 ? paddingBytes : 0) + this.#random.below(this.#paddingBytesMax + 1),
      );
      new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
      return { key: undefined, value: bytes, headers: [], timestampMs: timeOf(value, nowMs) };
    });
    return encodeRecordBatch(records, producer);
  }
}

/**
 * Returns a record timestamp, which may be out of order or absent (-1). It is derived from the value so that it
 * consumes no random numbers.
 */
function timeOf(value: number, nowMs: number): number {
  const nth = value % AGES;
  return nth === 0 ? -1 : nowMs - nth * AGE_STEP_MS;
}

function producerOf({ id, epoch, sequences }: Identity, partition: number): BatchProducer {
  return { id, epoch, baseSequence: sequences.get(partition) ?? 0 };
}

/**
 * Updates the producer state after a send. Success advances the sequence number, and an unknown outcome bumps the
 * producer epoch. After a definite failure, the next batch reuses the sequence number.
 */
function updateProducerState(
  identity: Identity,
  partition: number,
  count: number,
  { outcome, isOutcomeUnknown }: SendResult,
): void {
  if (outcome === 'ok') {
    identity.sequences.set(partition, (identity.sequences.get(partition) ?? 0) + count);
  } else if (isOutcomeUnknown) {
    identity.epoch += 1;
    identity.sequences = new Map();
  }
}
