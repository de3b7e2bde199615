/**
 * Counts the fields of an encoded protobuf message and splits the message into parts, without decoding it. The time
 * to decode a message depends on its number of fields, and an empty field takes only two bytes.
 */

/** The field numbers that contain nested messages or packed varints. Their contents count as fields too. */
export interface NestedFields {
  readonly [field: number]: NestedFields | 'packed';
}

/** Number of fields to decode and process without yielding to the event loop. They take a few milliseconds. */
export const PART_FIELDS_MAX = 8_192;
/** Maximum number of fields in a top-level field, such as one record. A top-level field is decoded in one step. */
export const ELEMENT_FIELDS_MAX = 65_536;

const WIRE = { VARINT: 0, FIXED64: 1, BYTES: 2, FIXED32: 5 } as const;
const VARINT_BYTES_MAX = 10;

/**
 * Iterates over the fields of one message. The cursor is stricter than the generated decoders, which skip groups and
 * continue after some malformed fields. Fields behind such bytes would otherwise be decoded without being counted.
 */
export class FieldCursor {
  readonly #bytes: Uint8Array;
  readonly #limit: number;
  number = 0;
  isLengthDelimited = false;
  /** Positions of the current field's tag, of its value, and of the first byte after it. */
  start = 0;
  valueStart = 0;
  end: number;

  constructor(bytes: Uint8Array, start = 0, limit = bytes.length) {
    this.#bytes = bytes;
    this.#limit = limit;
    this.end = start;
  }

  /**
   * Advances to the next field. Returns false at the end of the message.
   *
   * @throws RangeError if the field is malformed
   */
  next(): boolean {
    if (this.end === this.#limit) return false;
    this.start = this.end;
    const tag = this.#varint();
    const type = tag & 7;
    this.number = tag >>> 3;
    this.isLengthDelimited = type === WIRE.BYTES;
    const sizeBytes = this.isLengthDelimited ? this.#varint() : 0;
    this.valueStart = this.end;
    if (type === WIRE.BYTES) this.end += sizeBytes;
    else if (type === WIRE.VARINT) this.#varint();
    else if (type === WIRE.FIXED64) this.end += 8;
    else if (type === WIRE.FIXED32) this.end += 4;
    else throw malformed();
    if (this.number === 0 || this.end > this.#limit) throw malformed();
    return true;
  }

  /** Counts the current field and the fields in it. Stops when the count exceeds `max`. */
  count(nested: NestedFields, max: number): number {
    const inner = this.isLengthDelimited ? nested[this.number] : undefined;
    let count = 1;
    if (inner === 'packed') {
      for (let at = this.valueStart; at < this.end && count <= max; at++) {
        if ((this.#bytes[at] ?? 0) < 0x80) count += 1;
      }
    } else if (inner !== undefined) {
      const fields = new FieldCursor(this.#bytes, this.valueStart, this.end);
      while (count <= max && fields.next()) count += fields.count(inner, max - count);
    }
    return count;
  }

  /** Reads a varint and returns its low 32 bits. */
  #varint(): number {
    let value = 0;
    for (let i = 0; i < VARINT_BYTES_MAX && this.end < this.#limit; i++) {
      const byte = this.#bytes[this.end++] ?? 0;
      if (i < 5) value |= (byte & 0x7f) << (7 * i);
      if (byte < 0x80) return value >>> 0;
    }
    throw malformed();
  }
}

export interface MessagePart {
  /** Consecutive top-level fields, which form a valid message of the same type. */
  readonly bytes: Buffer;
  /** Number of fields, including nested fields. Counting stops above `ELEMENT_FIELDS_MAX`. */
  readonly fields: number;
}

/**
 * Lazily splits a message into at least one part. A part has at most `PART_FIELDS_MAX` fields, unless it consists of a
 * single top-level field.
 *
 * @throws RangeError if the message is malformed
 */
export function* splitMessage(bytes: Buffer, nested: NestedFields): Generator<MessagePart, void> {
  const cursor = new FieldCursor(bytes);
  let start = 0;
  let fields = 0;
  while (cursor.next()) {
    const count = cursor.count(nested, ELEMENT_FIELDS_MAX);
    if (fields > 0 && fields + count > PART_FIELDS_MAX) {
      yield { bytes: bytes.subarray(start, cursor.start), fields };
      start = cursor.start;
      fields = 0;
    }
    fields += count;
  }
  yield { bytes: start === 0 ? bytes : bytes.subarray(start), fields };
}

function malformed(): RangeError {
  return new RangeError('malformed protobuf message');
}
