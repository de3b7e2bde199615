/** With what the checksums of frames begin: so one that was written for another place never passes. */
import { crc32 } from './crc32.js';
import type { GroupId } from '../../raft/types.js';

/**
 * Seed of a file's frames: different for each sequence number of one incarnation, and not to be guessed
 * by a client, which does not know the incarnation.
 */
export function frameSeed(sequence: number, incarnation: string): number {
  return (crc32(incarnation) ^ sequence) >>> 0;
}

/** Seed of the frames and samples of a group: those of another folder or another group never pass. */
export function segmentSeed(group: GroupId, incarnation: string): number {
  return crc32(`${incarnation}/${String(group)}`);
}
