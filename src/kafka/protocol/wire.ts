/**
 * Reads and writes the primitive types of the Kafka protocol in big-endian byte order. schema.ts builds messages
 * from them.
 */

/** Thrown when received bytes are not a valid Kafka protocol message. The broker then closes the connection. */
export class MalformedMessageError extends Error {}

const NO_BYTES = Buffer.alloc(0);

/**
 * Maximum total number of array elements and tagged fields in one message. Without this limit, a large message
 * could contain millions of elements, which would take gigabytes of memory when decoded.
 */
export const ELEMENTS_MAX = 100_000;

/** Number of array elements that are decoded or encoded in one step. */
const STEP_ELEMENTS = 512;

/** A computation that yields between steps, so that the caller can let other work run. */
export type Steps<T> = Generator<void, T, void>;

/** Runs all steps without pausing. */
export function runSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Counts the array elements of a message to divide its decoding or encoding into steps. */
class StepCounter {
  #elements = 0;

  /** Counts one element, and returns whether it is the last of a step. */
  endsStep(): boolean {
    this.#elements += 1;
    return this.#elements % STEP_ELEMENTS === 0;
  }
}

/**
 * Reads a message sequentially. Returned buffers are views of the message, not copies.
 *
 * @throws MalformedMessageError on a read past the end of the message
 */
export class WireReader extends StepCounter {
  readonly #bytes: Buffer;
  /**
   * Number of elements that the message may still contain (see `ELEMENTS_MAX`). Shared with the readers that
   * `slice` creates.
   */
  readonly #elements: { left: number };
  #at = 0;

  constructor(bytes: Buffer, elements = { left: ELEMENTS_MAX }) {
    super();
    this.#bytes = bytes;
    this.#elements = elements;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  int8(): number {
    return this.#bytes.readInt8(this.#take(1));
  }

  int16(): number {
    return this.#bytes.readInt16BE(this.#take(2));
  }

  int32(): number {
    return this.#bytes.readInt32BE(this.#take(4));
  }

  /** Reads an int64. A value outside the safe integer range is rounded, and stays outside that range. */
  int64(): number {
    const at = this.#take(8);
    return this.#bytes.readInt32BE(at) * 2 ** 32 + this.#bytes.readUInt32BE(at + 4);
  }

  uvarint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#take(1)] ?? 0;
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) return value;
    }
    throw new MalformedMessageError('varint is longer than 5 bytes');
  }

  take(size: number): Buffer {
    const at = this.#take(size);
    return this.#bytes.subarray(at, at + size);
  }

  skip(size: number): void {
    this.#take(size);
  }

  /** Lowers the number of elements that the rest of the message may contain. */
  limitElements(count: number): void {
    this.#elements.left = Math.min(this.#elements.left, count);
  }

  /** Consumes the next `size` bytes and returns a new reader for only those bytes. */
  slice(size: number): WireReader {
    return new WireReader(this.take(size), this.#elements);
  }

  /**
   * Counts `count` elements against the per-message element limit. Call this method before reading the elements.
   *
   * @throws MalformedMessageError if the message has too many elements
   */
  reserveElements(count: number): void {
    this.#elements.left -= count;
    if (this.#elements.left < 0) throw new MalformedMessageError('message has too many elements');
  }

  #take(size: number): number {
    const at = this.#at;
    if (size < 0 || size > this.left) throw new MalformedMessageError('unexpected end of message');
    this.#at += size;
    return at;
  }
}

/**
 * Minimum size of a buffer that is sent without copying. Smaller buffers are copied, because each separate buffer
 * adds overhead to the write system call.
 */
const ZERO_COPY_BYTES_MIN = 1024;
/** Size range of the writer's buffers. They grow with the message, so that a large message has few pieces. */
const BUFFER_BYTES_MIN = 1024;
const BUFFER_BYTES_MAX = 65_536;

/** Writes a message as a list of buffers, without copying large payloads. */
export class WireWriter extends StepCounter {
  readonly #pieces: Uint8Array[] = [];
  #buffer: Buffer = NO_BYTES;
  /** Start and end positions of the chunk currently being written in `#buffer`. */
  #start = 0;
  #end = 0;
  #size = 0;

  /** Number of bytes written so far. */
  get size(): number {
    return this.#size + this.#end - this.#start;
  }

  int8(value: number): void {
    const at = this.#reserve(1);
    this.#buffer.writeInt8(value, at);
  }

  int16(value: number): void {
    const at = this.#reserve(2);
    this.#buffer.writeInt16BE(value, at);
  }

  int32(value: number): void {
    const at = this.#reserve(4);
    this.#buffer.writeInt32BE(value, at);
  }

  /** Reserves space for an int32. Returns a function that writes a value into the reserved space. */
  reserveInt32(): (value: number) => void {
    const at = this.#reserve(4);
    const buffer = this.#buffer;
    return (value) => buffer.writeInt32BE(value, at);
  }

  int64(value: number): void {
    const at = this.#reserve(8);
    this.#buffer.writeInt32BE(Math.floor(value / 2 ** 32), at);
    this.#buffer.writeUInt32BE(value - Math.floor(value / 2 ** 32) * 2 ** 32, at + 4);
  }

  uvarint(value: number): void {
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.int8(((rest % 0x80) | 0x80) - 0x100);
    this.int8(rest);
  }

  /** Writes raw bytes. A large buffer is not copied, so it must not be modified until it has been sent. */
  bytes(bytes: Uint8Array): void {
    if (bytes.length < ZERO_COPY_BYTES_MIN) {
      const at = this.#reserve(bytes.length);
      this.#buffer.set(bytes, at);
      return;
    }
    this.#seal();
    this.#pieces.push(bytes);
    this.#size += bytes.length;
  }

  finish(): readonly Uint8Array[] {
    this.#seal();
    return this.#pieces;
  }

  #reserve(size: number): number {
    if (this.#end + size > this.#buffer.length) {
      this.#seal();
      this.#buffer = Buffer.allocUnsafe(
        Math.max(BUFFER_BYTES_MIN, size, Math.min(2 * this.#buffer.length, BUFFER_BYTES_MAX)),
      );
      this.#start = 0;
      this.#end = 0;
    }
    const at = this.#end;
    this.#end += size;
    return at;
  }

  #seal(): void {
    if (this.#end === this.#start) return;
    this.#pieces.push(this.#buffer.subarray(this.#start, this.#end));
    this.#size += this.#end - this.#start;
    this.#start = this.#end;
  }
}
