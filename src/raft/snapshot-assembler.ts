/** Reassembles a snapshot from the chunks that a follower receives. */

import { crc32c } from '../base/crc32c.js';
import { invariant } from '../base/invariant.js';
import type { InstallSnapshot } from './messages.js';

export class SnapshotAssembler {
  readonly #identity: Pick<InstallSnapshot, 'snapshotIndex' | 'snapshotTerm' | 'checksum' | 'totalBytes'>;
  readonly #data: Uint8Array;
  #receivedBytes = 0;

  /** @param first Any chunk of the snapshot. */
  constructor(first: InstallSnapshot) {
    this.#identity = first;
    this.#data = new Uint8Array(first.totalBytes);
  }

  /** Number of contiguous bytes received so far. */
  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  /** Returns whether `chunk` belongs to this snapshot, regardless of which leader sent it. */
  matches(chunk: InstallSnapshot): boolean {
    const { snapshotIndex, snapshotTerm, checksum, totalBytes } = this.#identity;
    const sameEntry = chunk.snapshotIndex === snapshotIndex && chunk.snapshotTerm === snapshotTerm;
    return sameEntry && chunk.checksum === checksum && chunk.totalBytes === totalBytes;
  }

  /** Appends a chunk. Ignores duplicate and out-of-order chunks. */
  addChunk({ offset, chunk }: InstallSnapshot): void {
    if (offset !== this.#receivedBytes) return;
    invariant(
      offset + chunk.length <= this.#data.length,
      'a snapshot chunk must not extend past the end of the snapshot',
      { offset },
    );
    this.#data.set(chunk, offset);
    this.#receivedBytes += chunk.length;
  }

  /**
   * The complete snapshot data, 'incomplete' if chunks are missing, or 'damaged' if the checksum does not match.
   */
  get data(): Uint8Array | 'incomplete' | 'damaged' {
    if (this.#receivedBytes < this.#data.length) return 'incomplete';
    return crc32c(this.#data) === this.#identity.checksum ? this.#data : 'damaged';
  }
}
