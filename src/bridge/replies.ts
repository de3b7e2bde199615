/** Writes one reply per line to the output stream. Assigns sequential message IDs and applies backpressure. */
import type { Writable } from 'node:stream';
import { writeJson, type JsonObject } from './json-writer.js';

/** A handler's result: the reply type and its type-specific fields, in output order. */
export interface Reply {
  readonly type: string;
  readonly fields: JsonObject;
}

/** Envelope fields of a reply. */
export interface Address {
  readonly src: string;
  readonly dest: string;
  /** The `msg_id` of the request. */
  readonly inReplyTo: number;
}

/** Writes replies until the writer is closed or the output stream fails. */
export class ReplyWriter {
  readonly #output: Writable;
  #nextMsgId = 0;
  #isClosed = false;
  #drained: Promise<void> | undefined;

  /** @param onBroken - Called at most once, when the output stream fails or closes. */
  constructor(output: Writable, onBroken: (cause: string) => void) {
    this.#output = output;
    const broken = (cause: string) => {
      if (this.#isClosed) return;
      this.#isClosed = true;
      onBroken(cause);
    };
    // Never remove this listener. An unhandled EPIPE would crash the process while the cluster is closing.
    output.on('error', (error) => {
      broken(error.message);
    });
    output.once('close', () => {
      broken('the output stream was closed');
    });
  }

  /** Writes one reply and resolves when the output can accept more data. Has no effect after `close`. */
  async write({ src, dest, inReplyTo }: Address, reply: Reply): Promise<void> {
    await this.#write(src, dest, { type: reply.type, in_reply_to: inReplyTo, ...reply.fields });
  }

  /** Writes a message that is not a reply, such as a heartbeat. */
  async send(src: string, dest: string, type: string): Promise<void> {
    await this.#write(src, dest, { type });
  }

  async #write(src: string, dest: string, fields: JsonObject): Promise<void> {
    if (this.#isClosed) return;
    const body = { ...fields, msg_id: this.#nextMsgId };
    const line = writeJson({ src, dest, body });
    this.#nextMsgId++;
    if (!this.#output.write(`${line}\n`)) await this.#untilDrained();
  }

  /** Resolves when all buffered output has been written or the stream has closed. */
  async flush(): Promise<void> {
    if (this.#output.writableLength === 0 || this.#output.destroyed) return;
    await new Promise<void>((resolve) => {
      this.#output.once('close', resolve);
      this.#output.write('', () => {
        this.#output.off('close', resolve);
        resolve();
      });
    });
  }

  /** Discards all later writes. */
  close(): void {
    this.#isClosed = true;
  }

  /**
   * Waits for the output to drain. All callers share one promise, so the number of event listeners stays constant.
   */
  #untilDrained(): Promise<void> {
    this.#drained ??= new Promise<void>((resolve) => {
      const output = this.#output;
      const done = () => {
        for (const event of ['drain', 'error', 'close']) output.off(event, done);
        this.#drained = undefined;
        resolve();
      };
      for (const event of ['drain', 'error', 'close']) output.on(event, done);
    });
    return this.#drained;
  }
}
