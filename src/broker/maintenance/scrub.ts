/**
 * Reads all segments of this broker now and then, slowly, so that damage is found and mended while other replicas still
 * have what stood there, and not by a reader.
 */

import type { Segment } from '../../storage/format/segment.js';
import type { Clock } from '../base/clock.js';
import type { Repairs, Replica } from './repairs.js';
import { DamagedSegmentError } from '../../storage/format/damaged-segment-error.js';

/** Pace at which the scrub reads segments. */
const SCRUB_BYTES_PER_SECOND = 4_194_304;
/** From the start of a broker to its first scrub, and from the beginning of one to that of the next at least. */
export const SCRUB_FIRST_MS = 60_000;
/** From the start of a broker to its first scrub, and from the beginning of one to that of the next at least. */
const SCRUB_PAUSE_MS = 86_400_000;

/** What of a broker is needed here. */
export interface ScrubContext {
  readonly clock: Clock;
  readonly repairs: Repairs;
  /** All that this broker has. */
  replicas(): Iterable<Replica>;
  log(message: string, facts: Readonly<Record<string, unknown>>, level: 'warn'): void;
  failed(error: unknown): void;
}

export class Scrub {
  readonly #context: ScrubContext;
  readonly #pauseMs: number;
  #cancel: (() => void) | undefined;
  #isStopped = false;

  /** @param pauseMs From the beginning of one pass to that of the next, at least; a day where it is left out. */
  constructor(context: ScrubContext, pauseMs: number = SCRUB_PAUSE_MS) {
    this.#context = context;
    this.#pauseMs = pauseMs;
  }

  start(): void {
    this.#run().catch((error: unknown) => {
      this.#context.failed(error);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  async #run(): Promise<void> {
    const { clock } = this.#context;
    await this.#wait(Math.min(SCRUB_FIRST_MS, this.#pauseMs));
    for (;;) {
      const nextMs = clock.monotonicMs() + this.#pauseMs;
      for (const replica of [...this.#context.replicas()]) {
        for (const segment of [...(replica.log.stored?.segments ?? [])]) await this.#check(replica, segment);
      }
      await this.#wait(Math.max(0, nextMs - clock.monotonicMs()));
    }
  }

  async #check(replica: Replica, segment: Segment): Promise<void> {
    try {
      // What was deleted before the log begins is nowhere else either.
      let place = await replica.log.repair?.samples(segment, replica.log.firstIndex);
      while (place !== undefined && !segment.isRemoved) {
        const next = await this.#context.repairs.entries(replica, segment, place);
        const bytes = (next?.position ?? segment.bytes) - place.position;
        await this.#wait((bytes / SCRUB_BYTES_PER_SECOND) * 1_000);
        place = next;
      }
    } catch (error) {
      if (segment.isRemoved) return;
      if (!(error instanceof DamagedSegmentError)) throw error;
      const { message } = error;
      this.#context.log(
        'a segment is damaged, and no other replica has what stood there',
        { message },
        'warn',
      );
    }
  }

  /** Never resolves once the scrub was stopped. */
  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (!this.#isStopped) this.#cancel = this.#context.clock.schedule(ms, resolve);
    });
  }
}
