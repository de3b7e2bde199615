/**
 * Sends records to one topic through the SDK producer, and limits the number of in-flight sends. Counts the outcome
 * of every record, so that `produce` reports exact totals even after a failure.
 */
import type {
  BellwetherClient,
  BellwetherError,
  OutgoingRecord,
  ProducerOptions,
} from '../../client/index.js';
import type { SettledRange } from '../../client/index.js';

/**
 * Maximum number of in-flight `send` calls. Each call carries at most 256 KiB, or a single line of up to 1 MiB (see
 * `lineBatches`). All in-flight calls therefore fit in the producer's buffer. This preserves record order, because
 * no call blocks on buffer space.
 */
const IN_FLIGHT_SENDS_MAX = 16;

/** Summary of the records appended to one partition. */
export interface Tally {
  readonly recordCount: number;
  /** Offset of the first appended record, or -1 with `--acks 0`. */
  readonly firstOffset: number;
  /** Offset of the last appended record, or -1 with `--acks 0`. */
  readonly lastOffset: number;
  readonly term: number;
}

export class RecordSender {
  /** Summaries of the appended records, by partition number. */
  readonly tallies = new Map<number, Tally>();
  /** Record counts by outcome. `appendedBytes` is the total size of the appended keys and values. */
  readonly counts = { appended: 0, appendedBytes: 0, unknown: 0, notApplied: 0 };
  /** Resolves when the first record fails. */
  readonly failed: Promise<void>;
  /** The error of the first record that failed. */
  failure: BellwetherError | undefined;
  readonly #topic: string;
  readonly #producer: ReturnType<BellwetherClient['producer']>;
  readonly #inFlight = new Set<Promise<void>>();
  #fail: () => void = () => undefined;

  constructor(client: BellwetherClient, topic: string, options: ProducerOptions) {
    this.#topic = topic;
    this.#producer = client.producer(options);
    this.failed = new Promise((resolve) => (this.#fail = resolve));
  }

  /**
   * Sends records to one partition, preserving the order of calls. Applies backpressure: resolves when fewer than
   * `IN_FLIGHT_SENDS_MAX` calls are in flight. After a failure, new records are not sent and are counted as not
   * appended.
   */
  async send(partition: number, records: readonly OutgoingRecord[]): Promise<void> {
    if (this.failure !== undefined) {
      this.counts.notApplied += records.length;
      return;
    }
    const addressed = records.map((record) => ({ ...record, partition }));
    const sent = this.#producer.sendAllSettled(this.#topic, addressed).then((ranges) => {
      this.#count(records, ranges);
      this.#inFlight.delete(sent);
    });
    this.#inFlight.add(sent);
    sent.catch(() => undefined); // A rejected send is handled below or in `end`.
    while (this.#inFlight.size >= IN_FLIGHT_SENDS_MAX) await Promise.race(this.#inFlight);
  }

  /** Waits for the outcome of every record and closes the producer. */
  async end(): Promise<void> {
    await Promise.all(this.#inFlight);
    await this.#producer.close();
  }

  #count(records: readonly OutgoingRecord[], ranges: readonly SettledRange[]): void {
    let at = 0;
    for (const range of ranges) {
      const { partition, recordCount, error } = range;
      const some = records.slice(at, at + recordCount);
      at += recordCount;
      if (error !== undefined) {
        if (error.outcome === 'NOT_APPLIED') this.counts.notApplied += recordCount;
        else this.counts.unknown += recordCount;
        this.failure ??= error;
        this.#fail();
      } else if (partition !== undefined) {
        this.tallies.set(partition, addToTally(this.tallies.get(partition), range));
        this.counts.appended += recordCount;
        this.counts.appendedBytes += some.reduce((sum, record) => sum + bytesOf(record), 0);
      }
    }
  }
}

function bytesOf({ key, value }: OutgoingRecord): number {
  return (key?.length ?? 0) + (value?.length ?? 0);
}

/** Adds an acknowledged range to a partition's summary. Ranges may be acknowledged out of order. */
function addToTally(tally: Tally | undefined, { baseOffset, recordCount, term }: SettledRange): Tally {
  const lastOffset = baseOffset === -1 ? -1 : baseOffset + recordCount - 1;
  if (tally === undefined) return { recordCount, firstOffset: baseOffset, lastOffset, term };
  return {
    recordCount: tally.recordCount + recordCount,
    firstOffset: Math.min(tally.firstOffset, baseOffset),
    lastOffset: Math.max(tally.lastOffset, lastOffset),
    term: Math.max(tally.term, term),
  };
}
