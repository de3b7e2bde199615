/**
 * Models the contents of one file: the synced bytes, the visible bytes, and the unsynced changes that survive a
 * crash.
 */

import type { Random } from './random.js';

export interface Change {
  readonly position: number;
  /** Bytes to write. Undefined means that the file is resized to `position`. */
  readonly bytes: Uint8Array | undefined;
}

/** A growable byte buffer. */
class Content {
  #buffer = new Uint8Array(0);
  size = 0;

  view(): Uint8Array {
    return this.#buffer.subarray(0, this.size);
  }

  resize(size: number): void {
    if (size > this.#buffer.length) {
      const grown = new Uint8Array(Math.max(size, 2 * this.#buffer.length));
      grown.set(this.view());
      this.#buffer = grown;
    }
    if (size < this.size) this.#buffer.fill(0, size, this.size);
    this.size = size;
  }

  apply({ position, bytes }: Change): void {
    if (bytes === undefined) {
      this.resize(position);
      return;
    }
    if (position + bytes.length > this.size) this.resize(position + bytes.length);
    this.#buffer.set(bytes, position);
  }

  replaceBy(other: Content): void {
    this.resize(0);
    this.apply({ position: 0, bytes: other.view().slice() });
  }
}

export class Inode {
  readonly durable = new Content();
  readonly visible = new Content();
  unsynced: Change[] = [];
  /** Changes reported as synced that are not yet durable. Only an injected disk bug uses them. */
  falselySynced: readonly Change[] = [];
}

/**
 * Randomly selects the parts of an unsynced change that survive a crash: all, none, a prefix or scattered pieces.
 */
export function surviving(change: Change, random: Random): Change[] {
  const { position, bytes } = change;
  const fate = random.below(4);
  if (fate === 0) return [];
  if (fate === 1 || bytes === undefined) return [change];
  if (fate === 2) return [{ position, bytes: bytes.subarray(0, random.below(bytes.length + 1)) }];
  const pieces: Change[] = [];
  const pieceBytes = random.pick([1, 7, 64, 512]);
  // Use at most 256 pieces, because finer fragmentation adds no test coverage.
  const step = Math.max(pieceBytes, Math.ceil(bytes.length / 256));
  for (let at = 0; at < bytes.length; at += step) {
    if (random.chance(0.5)) pieces.push({ position: position + at, bytes: bytes.subarray(at, at + step) });
  }
  return pieces;
}
