/**
 * Buffer pool for producer batches. Batch buffers are large enough to be allocated outside the V8 heap. Without
 * pooling, a producer would spend half of its time in garbage collection.
 */
import type { BatchAllocator } from '../../records/batch-builder.js';

/**
 * Number of bytes reserved in front of each batch. produce-codec.ts writes the request fields into this space, so
 * the batch is not copied. The space fits the longest topic name and all numeric fields.
 */
export const HEADROOM_BYTES = 384;

/**
 * Maximum total size of the free buffers in the pool, in bytes. Equal to the in-flight limit of one produce stream.
 */
const FREE_BYTES_MAX = 4 * 1024 * 1024;

export class BufferPool implements BatchAllocator {
  readonly #blockBytesMax: number;
  /** Free buffers by length. Batch builders request only a few distinct lengths. */
  readonly #free = new Map<number, Uint8Array[]>();
  #freeBytes = 0;

  /**
   * @param blockBytesMax Size of the largest buffer to pool. Larger buffers hold a single large record and are not
   * reused.
   */
  constructor(blockBytesMax: number) {
    this.#blockBytesMax = blockBytesMax;
  }

  /** Total size of the free buffers in the pool. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  allocate(sizeBytes: number): Uint8Array {
    const block = this.#free.get(sizeBytes)?.pop();
    if (block === undefined)
      return Buffer.allocUnsafeSlow(HEADROOM_BYTES + sizeBytes).subarray(HEADROOM_BYTES);
    this.#freeBytes -= sizeBytes;
    return block;
  }

  free(block: Uint8Array): void {
    const { length } = block;
    if (length > this.#blockBytesMax || this.#freeBytes + length > FREE_BYTES_MAX) return;
    this.#freeBytes += length;
    const blocks = this.#free.get(length);
    if (blocks === undefined) this.#free.set(length, [block]);
    else blocks.push(block);
  }
}
