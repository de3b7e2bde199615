/**
 * Computes the CRC seeds for frames. Seeding makes a frame fail its CRC check if it comes from a different file,
 * Raft group or data directory.
 */
import { crc32 } from './crc32.js';
import type { RaftGroupId } from '../../raft/types.js';

/**
 * Returns the CRC seed for the frames of a journal file. Each file in a data directory has a different seed.
 * Clients cannot guess the seed, because it is derived from the data directory's incarnation UUID.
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
