/** Reads and writes the numbers, texts and lengths of Kafka's protocol. Big-endian; see schema.ts for what they make. */

/** Bytes that are no message of Kafka's protocol: the connection is closed. */
export class MalformedMessageError extends Error {}

const NO_BYTES = Buffer.alloc(0);

/**
 * Elements of arrays, and tagged fields, in one message. Each becomes an object: the millions that the largest message has
 * room for would hold up the whole broker for seconds.
 */
export const ELEMENTS_MAX = 100_000;

/** Reads a message from its start. Bytes are views, not copies. @throws MalformedMessageError at its end */
export class WireReader {
  readonly #bytes: Buffer;
  /** Shared with the parts of the message. */
  readonly #elements: { left: number };
  #at = 0;

  constructor(bytes: Buffer, elements = { left: ELEMENTS_MAX }) {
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

  /** A safe integer. */
  int64(): number {
    const at = this.#take(8);
    const value = this.#bytes.readInt32BE(at) * 2 ** 32 + this.#bytes.readUInt32BE(at + 4);
    if (!Number.isSafeInteger(value)) throw new MalformedMessageError('a number is beyond 2^53');
    return value;
  }

  uvarint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#take(1)] ?? 0;
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) return value;
    }
    throw new MalformedMessageError('a varint has more than 5 bytes');
  }

  take(size: number): Buffer {
    const at = this.#take(size);
    return this.#bytes.subarray(at, at + size);
  }

  /** A reader of the next bytes alone. */
  part(size: number): WireReader {
    return new WireReader(this.take(size), this.#elements);
  }

  /** Comes before this many elements are read. @throws MalformedMessageError when the message has too many */
  allowElements(count: number): void {
    this.#elements.left -= count;
    if (this.#elements.left < 0) throw new MalformedMessageError('a message has too many elements');
  }

  #take(size: number): number {
    const at = this.#at;
    if (size < 0 || size > this.left) throw new MalformedMessageError('the message ends too early');
    this.#at += size;
    return at;
  }
}

/** Views of at least this size are sent as they are; smaller ones are copied, as each piece costs a system call's share. */
const PIECE_BYTES_MIN = 1024;
const BUFFER_BYTES = 1024;

/** Writes a message in pieces. */
export class WireWriter {
  readonly #pieces: Uint8Array[] = [];
  #buffer: Buffer = NO_BYTES;
  /** Where the piece that grows begins, and ends. */
  #start = 0;
  #end = 0;
  #size = 0;

  /** Bytes so far. */
  get size(): number {
    return this.#size + this.#end - this.#start;
  }

  int8(value: number): void {
    const at = this.#room(1);
    this.#buffer.writeInt8(value, at);
  }

  int16(value: number): void {
    const at = this.#room(2);
    this.#buffer.writeInt16BE(value, at);
  }

  int32(value: number): void {
    const at = this.#room(4);
    this.#buffer.writeInt32BE(value, at);
  }

  /** Leaves room for a number; the returned function fills it in. */
  reserveInt32(): (value: number) => void {
    const at = this.#room(4);
    const buffer = this.#buffer;
    return (value) => buffer.writeInt32BE(value, at);
  }

  int64(value: number): void {
    const at = this.#room(8);
    this.#buffer.writeInt32BE(Math.floor(value / 2 ** 32), at);
    this.#buffer.writeUInt32BE(value - Math.floor(value / 2 ** 32) * 2 ** 32, at + 4);
  }

  uvarint(value: number): void {
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.int8(((rest % 0x80) | 0x80) - 0x100);
    this.int8(rest);
  }

  /** Not copied when it is large: it must not change until it is sent. */
  bytes(bytes: Uint8Array): void {
    if (bytes.length < PIECE_BYTES_MIN) {
      const at = this.#room(bytes.length);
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

  #room(size: number): number {
    if (this.#end + size > this.#buffer.length) {
      this.#seal();
      this.#buffer = Buffer.allocUnsafe(Math.max(BUFFER_BYTES, size));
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
