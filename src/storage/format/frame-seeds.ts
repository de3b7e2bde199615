/** CRC seeds for frames. A frame from a different file, Raft group or data directory fails validation. */
import { crc32 } from './crc32.js';
import type { RaftGroupId } from '../../raft/types.js';

/**
 * Returns the CRC seed for the frames of a journal file. The seed differs for each file of an incarnation. Clients
 * cannot guess it, because they do not know the incarnation.
 */
export function frameSeed(sequence: number, incarnation: string): number {
  return (crc32(incarnation) ^ sequence) >>> 0;
}

/**
 * Returns the CRC seed for the segment frames and index entries of a Raft group. Data from another group or data
 * directory fails validation.
 */
export function segmentSeed(group: RaftGroupId, incarnation: string): number {
  return crc32(`${incarnation}/${String(group)}`);
}
