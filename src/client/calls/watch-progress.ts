/**
 * Tracks the leader changes that a watch has delivered, so that the watch can resume on another broker without gaps
 * or duplicates.
 */
import type { LeadershipChange as WireChange } from '../../../gen/bellwether/v1/leadership.js';
import type { WatchLeadershipResponse } from '../../../gen/bellwether/v1/partition_service.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/**
 * Maximum number of delivered changes to track for a later `firstWriteMs` update. Updates for older changes are
 * dropped.
 */
const AWAITED_FIRST_WRITES_MAX = 65_536;

/** Position of one leadership watch, preserved across reconnects. */
export class WatchProgress {
  #sequence: number | undefined;
  readonly #firstWritesAwaited = new Set<number>();

  /** @param sequence Last sequence number that the caller has seen, or undefined to start with the next change. */
  constructor(sequence: number | undefined) {
    this.#sequence = sequence;
  }

  /** Highest sequence number that has been delivered or skipped. Undefined until the start position is known. */
  get sequence(): number | undefined {
    return this.#sequence;
  }

  /**
   * Processes the first message of a stream.
   *
   * @throws BellwetherError HISTORY_TRIMMED if the stream starts after the requested sequence number.
   */
  begin({ event }: WatchLeadershipResponse): WireChange | undefined {
    if (event?.$case !== 'position') return this.take({ event });
    if (this.#sequence !== undefined && event.value > this.#sequence) {
      throw trimmed(this.#sequence, event.value);
    }
    this.#sequence ??= event.value;
    return undefined;
  }

  /**
   * Processes a stream message and returns the change to deliver. Returns undefined if the message contains no
   * change or is a duplicate.
   */
  take({ event }: WatchLeadershipResponse): WireChange | undefined {
    if (event?.$case !== 'change') return undefined; // Ignore unknown event types, which newer brokers may send.
    const change = event.value;
    const { sequence } = change;
    const hasFirstWrite = change.timeline?.firstWriteMs !== undefined;
    if (this.#sequence === undefined || sequence > this.#sequence) {
      this.#sequence = sequence;
      if (!hasFirstWrite) this.#awaitFirstWrite(sequence);
      return change;
    }
    const isUpdate = hasFirstWrite && this.#firstWritesAwaited.delete(sequence);
    return isUpdate ? change : undefined;
  }

  #awaitFirstWrite(sequence: number): void {
    this.#firstWritesAwaited.add(sequence);
    if (this.#firstWritesAwaited.size <= AWAITED_FIRST_WRITES_MAX) return;
    const [oldest] = this.#firstWritesAwaited;
    if (oldest !== undefined) this.#firstWritesAwaited.delete(oldest);
  }
}

function trimmed(sequence: number, position: number): BellwetherError {
  const message =
    `leader changes ${sequence + 1} to ${position} are no longer retained in the leadership history: ` +
    `restart with watch --after ${position} (afterSequence ${position})`;
  return new BellwetherError('HISTORY_TRIMMED', message, {
    metadata: { after_sequence: String(sequence), trimmed_sequence: String(position) },
  });
}
