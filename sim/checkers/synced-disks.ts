/** Synced contents of the disks that brokers have used, including lost disks. */

import type { DurableImage } from '../runtime/durable-image.js';

export interface SyncedDisk {
  readonly broker: string;
  readonly incarnation: string;
  readonly image: DurableImage;
}

/**
 * Returns the disks of `broker` that may count towards a quorum: the disk with the incarnation `registered`, and
 * any later disks. Later disks count because a broker accepts a new incarnation from a peer that has newer metadata
 * (broker/peers/peers.ts). Earlier disks no longer count (B34). If `registered` is empty, returns all of the
 * broker's disks.
 *
 * @param disks Disks of all brokers, in order of first use.
 */
export function disksThatCount(
  disks: readonly SyncedDisk[],
  broker: string,
  registered: string,
): readonly SyncedDisk[] {
  const own = disks.filter((disk) => disk.broker === broker);
  if (registered === '') return own;
  const known = own.findIndex(({ incarnation }) => incarnation === registered);
  return known < 0 ? [] : own.slice(known);
}
