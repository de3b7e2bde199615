/** An append-only list of numbers that uses 8 bytes per element and grows without copying. */
import { invariant } from '../base/invariant.js';

/** Number of elements per block. */
const BLOCK_LENGTH = 4_096;

export class Column {
  readonly #blocks: Float64Array[] = [];
  #length = 0;

  get length(): number {
    return this.#length;
  }

  push(value: number): void {
    const at = this.#length % BLOCK_LENGTH;
    if (at === 0) this.#blocks.push(new Float64Array(BLOCK_LENGTH));
    const block = this.#blocks[this.#blocks.length - 1];
    invariant(block !== undefined, 'a column block must be allocated before a value is written to it');
    block[at] = value;
    this.#length += 1;
  }

  at(index: number): number {
    invariant(index >= 0 && index < this.#length, 'column index out of range', {
      index,
      length: this.#length,
    });
    return this.#blocks[Math.floor(index / BLOCK_LENGTH)]?.[index % BLOCK_LENGTH] ?? Number.NaN;
  }

  /** Overwrites the last element. */
  setLast(value: number): void {
    const index = this.#length - 1;
    const block = this.#blocks[Math.floor(index / BLOCK_LENGTH)];
    invariant(block !== undefined, 'the column must not be empty');
    block[index % BLOCK_LENGTH] = value;
  }
}
