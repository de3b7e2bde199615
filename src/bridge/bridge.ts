/**
 * The bridge's main loop: reads JSON-line requests, queues and serves them, writes replies, and shuts down at the
 * end of input.
 */
import type { Readable, Writable } from 'node:stream';
import { BellwetherError } from '../errors/bellwether-error.js';
import { RequestDeadline } from './request-deadline.js';
import { describeRequest, parseEnvelope, type Request } from './envelope.js';
import { type Frame, LINE_SIZE_MAX_BYTES, readFrames } from './framing.js';
import { HANDLERS } from './handlers.js';
import { HEARTBEAT_TYPE } from './harness-network.js';
import { BridgeError, errorReply, MAELSTROM_CODE, messageOf } from './maelstrom-errors.js';
import { MessageQueue } from './message-queue.js';
import { type Reply, ReplyWriter } from './replies.js';
import { type OpenCluster, Session } from './session.js';

/** Maximum number of requests in flight. The bridge stops reading input at this limit. */
export const IN_FLIGHT_MAX = 64;

/** Maximum time to wait for in-flight requests after the end of input. */
export const DRAIN_MS = 15_000;

/** Maximum time to wait for the cluster to close. */
export const CLOSE_MS = 5000;

/** Error message for a line that exceeds the size limit. */
const TOO_LONG = `line exceeds the maximum size of ${LINE_SIZE_MAX_BYTES} bytes`;

export interface BridgeOptions {
  /** Stream of requests, as UTF-8 JSON lines. */
  readonly input: Readable;
  /** Stream for replies. The bridge writes only JSON lines to it and does not close it. */
  readonly output: Writable;
  /** Receives each log message as one line without a line terminator. */
  readonly log: (line: string) => void;
  readonly openCluster: OpenCluster;
  /** Maximum number of requests in flight. Defaults to `IN_FLIGHT_MAX`. */
  readonly inFlightMax?: number;
  /** Maximum time to wait for in-flight requests after the end of input. Defaults to `DRAIN_MS`. */
  readonly drainMs?: number;
}

/**
 * Serves requests until the input ends, waits for in-flight requests, and closes the cluster. Never rejects:
 * invalid input causes an error reply or a log message.
 *
 * @returns Exit code 1 if the input contained invalid lines and no valid request, otherwise 0.
 */
export async function runBridge(options: BridgeOptions): Promise<0 | 1> {
  return new Bridge(options).run();
}

class Bridge {
  readonly #input: Readable;
  readonly #log: (line: string) => void;
  readonly #drainMs: number;
  readonly #session: Session;
  readonly #queue: MessageQueue;
  readonly #writer: ReplyWriter;
  #hasRequest = false;
  /** Number of invalid lines ignored before the first request. */
  #ignored = 0;

  constructor(options: BridgeOptions) {
    this.#input = options.input;
    this.#log = (line) => {
      options.log(oneLine(line));
    };
    this.#drainMs = options.drainMs ?? DRAIN_MS;
    this.#session = new Session(options.openCluster, (from, to) => {
      void this.#writer.send(from, to, HEARTBEAT_TYPE);
    });
    this.#queue = new MessageQueue(options.inFlightMax ?? IN_FLIGHT_MAX);
    this.#writer = new ReplyWriter(options.output, (cause) => {
      this.#log(`stopping because replies cannot be written: ${cause}`);
      this.#input.destroy();
    });
  }

  async run(): Promise<0 | 1> {
    try {
      for await (const frame of readFrames(this.#input)) await this.#handleFrame(frame);
    } catch (error) {
      this.#log(`cannot read input: ${messageOf(error)}`);
    }
    await this.#drain();
    await this.#close();
    return !this.#hasRequest && this.#ignored > 0 ? 1 : 0;
  }

  /**
   * Logs why a line is ignored. Until a valid request arrives, only the first invalid line is logged. Invalid lines
   * at the start of the input usually share one cause, such as a wrong encoding.
   */
  #ignore(reason: string): void {
    if (!this.#hasRequest) this.#ignored += 1;
    if (this.#ignored <= 1 || this.#hasRequest) this.#log(reason);
  }

  /** Handles one input line. Resolves when the next line may be read. */
  async #handleFrame(frame: Frame): Promise<void> {
    if (frame.kind === 'blank') {
      this.#log('ignored an empty line');
      return;
    }
    if (frame.kind === 'unusable') {
      this.#ignore(frame.reason);
      return;
    }
    const isTooLong = frame.kind === 'too_long';
    const envelope = parseEnvelope(isTooLong ? frame.envelope : frame.text);
    if (envelope.kind === 'unanswerable') {
      const hint =
        this.#hasRequest || isTooLong ? '' : ' (write one JSON message per line, for example with jq -c)';
      this.#ignore(
        `ignored an invalid input line and sent no reply: ${isTooLong ? TOO_LONG : envelope.reason}${hint}`,
      );
      return;
    }
    this.#hasRequest = true;
    const { request } = envelope;
    if (request.type === HEARTBEAT_TYPE) {
      this.#session.heartbeatReceived(request.src);
      return;
    }
    if (request.isReply && !isServed(request.type)) {
      this.#log(`ignored an unexpected reply: ${describeRequest(request)}`);
      return;
    }
    await this.#queue.waitForCapacity();
    const serve = () => this.#serve(request, isTooLong);
    const label = describeRequest(request);
    if (request.type === 'init' && !isTooLong) void this.#queue.addBarrier(request.src, label, serve);
    else void this.#queue.add(request.src, label, serve);
  }

  /** Serves one request and writes its reply. Never rejects. */
  async #serve(request: Request, isTooLong: boolean): Promise<void> {
    const result = isTooLong ? Promise.reject(malformed(TOO_LONG)) : this.#dispatch(request);
    const reply = await result.catch((error: unknown) => {
      if (!isExpected(error)) this.#log(`${describeRequest(request)} failed: ${messageOf(error)}`);
      return errorReply(error);
    });
    const src = this.#session.nodeId ?? request.dest ?? '';
    await this.#writer.write({ src, dest: request.src, inReplyTo: request.msgId }, reply);
  }

  async #dispatch(request: Request): Promise<Reply> {
    if (request.dest === undefined) throw malformed('dest: must be a string');
    if (request.type === undefined) throw malformed('body.type: must be a string');
    if (request.type === 'init') return this.#session.init(request);
    const serve = HANDLERS.get(request.type);
    if (serve === undefined) {
      const text = `body.type: unsupported message type ${JSON.stringify(request.type.slice(0, 64))}`;
      throw new BridgeError(MAELSTROM_CODE.NOT_SUPPORTED, text);
    }
    return serve(request, { ...this.#session.dependencies(), deadline: new RequestDeadline() });
  }

  async #drain(): Promise<void> {
    const isDone = this.#queue.waitUntilIdle().then(() => this.#writer.flush());
    if (!(await settlesWithin(isDone, this.#drainMs))) {
      for (const label of this.#queue.labels) {
        this.#log(`${label} did not complete within ${this.#drainMs} ms after the end of input`);
      }
    }
    this.#writer.close();
  }

  async #close(): Promise<void> {
    const isDone = this.#session.close().catch((error: unknown) => {
      this.#log(`failed to shut down the cluster: ${messageOf(error)}`);
    });
    if (!(await settlesWithin(isDone, CLOSE_MS))) {
      this.#log(`timed out after ${CLOSE_MS} ms waiting for the cluster to shut down`);
    }
  }
}

function isServed(type: string | undefined): boolean {
  return type !== undefined && (type === 'init' || HANDLERS.has(type));
}

function isExpected(error: unknown): boolean {
  return error instanceof BridgeError || error instanceof BellwetherError;
}

function malformed(text: string): BridgeError {
  return new BridgeError(MAELSTROM_CODE.MALFORMED_REQUEST, text);
}

/** Returns whether `promise` resolves within `timeoutMs`. The promise must not reject. */
export async function settlesWithin(promise: Promise<unknown>, timeoutMs: number): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined;
  const isLate = new Promise<boolean>((resolve) => {
    timer = setTimeout(resolve, timeoutMs, false);
  });
  try {
    return await Promise.race([promise.then(() => true), isLate]);
  } finally {
    clearTimeout(timer);
  }
}

/** Maximum length of a log line, in characters. */
const LOG_LINE_LENGTH_MAX = 500;

const CONTROL_CHARACTERS = /[\u0000-\u001f\u007f-\u009f\u2028\u2029]/g;

/** Truncates `text` to the maximum log line length and escapes control characters. */
export function oneLine(text: string): string {
  const cut = text.length <= LOG_LINE_LENGTH_MAX ? text : `${text.slice(0, LOG_LINE_LENGTH_MAX - 3)}...`;
  return cut.replace(CONTROL_CHARACTERS, escaped);
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
