/** A bounds-checked reader for untrusted bytes. */

/** Thrown when input bytes do not match the expected format. */
export class MalformedBytesError extends Error {
  /** Byte position of the error in the input. */
  readonly position: number;

  constructor(problem: string, position: number) {
    super(`${problem} at byte ${position}`);
    this.name = 'MalformedBytesError';
    this.position = position;
  }
}

/** Reads `bytes` sequentially from `position`. A read past the end throws `MalformedBytesError`. */
export class ByteCursor {
  readonly bytes: Uint8Array;
  /** Position of the next byte to read. */
  position: number;

  constructor(bytes: Uint8Array, position = 0) {
    this.bytes = bytes;
    this.position = position;
  }

  get remainingBytes(): number {
    return this.bytes.length - this.position;
  }

  readByte(): number {
    const byte = this.bytes[this.position];
    if (byte === undefined) throw new MalformedBytesError('unexpected end of input', this.position);
    this.position++;
    return byte;
  }

  /** Skips `sizeBytes` bytes. The size must not be negative. */
  skip(sizeBytes: number): void {
    if (sizeBytes < 0) throw new MalformedBytesError(`negative size ${sizeBytes}`, this.position);
    if (sizeBytes > this.remainingBytes) {
      throw new MalformedBytesError(
        `size ${sizeBytes} exceeds the ${this.remainingBytes} remaining bytes`,
        this.position,
      );
    }
    this.position += sizeBytes;
  }

  /** Reads the next `sizeBytes` bytes as a view, without copying. */
  take(sizeBytes: number): Uint8Array {
    const start = this.position;
    this.skip(sizeBytes);
    return this.bytes.subarray(start, this.position);
  }
}
