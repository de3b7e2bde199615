/** Opens what a broker has on its disk: the data folder, and the journal in it. */

import { randomUUID } from 'node:crypto';
import { KNOWN_FORMS } from '../broker/base/known-forms.js';
import type { BrokerConfig } from './broker-config.js';
import type { BrokerMetrics } from '../metrics/broker-metrics.js';
import type { GroupId } from '../raft/types.js';
import { type DataDirectory, openDataDirectory } from '../storage/data-directory.js';
import { lockDirectory } from '../storage/fs/directory-lock.js';
import type { RecoveredGroup } from '../storage/journal/journal-replay.js';
import { Journal } from '../storage/journal/journal.js';
import { createNodeFileSystem } from '../storage/fs/node-file-system.js';
import type { Closers } from './listeners.js';

/** Bytes kept in a file for when the disk is full; see ballast.ts. */
const BALLAST_BYTES = 33_554_432;

export interface StorageOptions {
  readonly config: Pick<BrokerConfig, 'data' | 'id' | 'cluster' | 'featureLevel'>;
  /**
   * For a fresh data folder: the brokers of a new cluster, this one included, the preferred leader of the
   * metadata first; none to join an existing cluster. A folder that was used knows its own.
   */
  readonly bootstrap: readonly string[];
  /** Step in which journal files are extended; small for short-lived brokers. */
  readonly journalPreallocateBytes?: number;
}

export interface Storage {
  readonly freeBytes: () => Promise<number>;
  readonly data: DataDirectory;
  readonly journal: Journal;
  readonly recovered: ReadonlyMap<GroupId, RecoveredGroup>;
}

/** Locks the data folder, and sees whose it is. @throws As `openDataDirectory`. */
export function openFolder(
  { config, bootstrap }: StorageOptions,
  mayLackJournal = false,
): Promise<DataDirectory> {
  return openDataDirectory({
    fileSystem: createNodeFileSystem(),
    directory: config.data,
    brokerId: config.id,
    clusterName: config.cluster,
    bootstrapVoters: bootstrap,
    newUuid: randomUUID,
    featureLevel: config.featureLevel,
    lock: lockDirectory,
    mayLackJournal,
  });
}

/** Recovers the journal too. @throws As `openFolder`, and STORAGE_CORRUPT, STORAGE_FAILED. */
export async function openStorage(
  options: StorageOptions,
  closers: Closers,
  { journalWrites, journalBytes }: BrokerMetrics,
): Promise<Storage> {
  const { config, journalPreallocateBytes } = options;
  const fileSystem = createNodeFileSystem();
  const data = await openFolder(options);
  closers.push(() => data.release());
  const { journal, groups } = await Journal.open({
    fileSystem,
    directory: data.journalDirectory,
    incarnation: data.incarnation,
    forms: KNOWN_FORMS,
    ballastBytes: BALLAST_BYTES,
    timeWrite: (bytes) => {
      const startMs = performance.now();
      return () => {
        journalBytes.add(bytes);
        journalWrites.observe(performance.now() - startMs);
      };
    },
    ...(journalPreallocateBytes !== undefined && { preallocateBytes: journalPreallocateBytes }),
  });
  closers.push(() => journal.close());
  return { data, journal, recovered: groups, freeBytes: () => fileSystem.freeBytes(config.data) };
}
