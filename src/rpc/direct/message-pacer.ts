/**
 * Decodes and delivers the messages of one inter-broker stream in order, and yields to the event loop after every
 * `PART_FIELDS_MAX` fields. Neither a huge message nor a burst of small ones can then delay heartbeats. Ordinary
 * messages are delivered synchronously. The pacer does not use the task scheduler, because replication must not wait
 * behind client requests.
 */

import { PART_FIELDS_MAX } from '../../wire/proto-fields.js';

/** The fixed cost of delivering a message, expressed in fields. */
const MESSAGE_COST_FIELDS = 16;

/** A message, or a part of a message that is valid by itself. */
export interface DecodedPart<Message> {
  readonly message: Message;
  readonly fields: number;
}

export interface PacerOptions<Message> {
  /** Decodes a message lazily, as one or more parts. */
  readonly decode: (bytes: Buffer) => Iterator<DecodedPart<Message>, void>;
  /** Must not throw. */
  readonly deliver: (message: Message) => void;
  /** Called if decoding fails. The pacer is then closed. */
  readonly onMalformed: () => void;
  /** The source is paused while messages are queued, which bounds the queue. */
  readonly source: { pause(): void; resume(): void };
}

export class MessagePacer<Message> {
  readonly #options: PacerOptions<Message>;
  #queue: Buffer[] = [];
  /** Index in `#queue` of the message that `#parts` decodes. */
  #next = 0;
  #parts: Iterator<DecodedPart<Message>, void> | undefined;
  #queuedBytes = 0;
  #fieldsSinceYield = 0;
  #isPaused = false;
  #isYielding = false;
  #isClosed = false;

  constructor(options: PacerOptions<Message>) {
    this.#options = options;
  }

  /** Size of the messages that have not been completely delivered. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  push(bytes: Buffer): void {
    if (this.#isClosed) return;
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    this.#drain();
  }

  pause(): void {
    this.#isPaused = true;
    this.#options.source.pause();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#continue();
  }

  /** Discards the queued messages. */
  close(): void {
    this.#isClosed = true;
    this.#queue = [];
    this.#parts = undefined;
    this.#queuedBytes = 0;
  }

  get #isBlocked(): boolean {
    return this.#isPaused || this.#isYielding || this.#isClosed;
  }

  #continue(): void {
    this.#drain();
    if (!this.#isBlocked) this.#options.source.resume();
  }

  #drain(): void {
    while (!this.#isBlocked) {
      const bytes = this.#queue[this.#next];
      if (bytes === undefined) {
        this.#queue.length = 0;
        this.#next = 0;
        return;
      }
      if (this.#fieldsSinceYield >= PART_FIELDS_MAX) this.#yield();
      else this.#deliverPart(bytes);
    }
  }

  #deliverPart(bytes: Buffer): void {
    let part: IteratorResult<DecodedPart<Message>, void>;
    try {
      this.#parts ??= this.#options.decode(bytes);
      part = this.#parts.next();
    } catch {
      this.close();
      this.#options.onMalformed();
      return;
    }
    if (part.done === true) {
      this.#parts = undefined;
      this.#next += 1;
      this.#queuedBytes -= bytes.length;
      return;
    }
    this.#fieldsSinceYield += MESSAGE_COST_FIELDS + part.value.fields;
    this.#options.deliver(part.value.message);
  }

  #yield(): void {
    this.#isYielding = true;
    this.#options.source.pause();
    setImmediate(() => {
      this.#isYielding = false;
      this.#fieldsSinceYield = 0;
      this.#continue();
    });
  }
}
