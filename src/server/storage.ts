/** Opens a broker's on-disk state: the data directory and its journal. */

import { randomUUID } from 'node:crypto';
import type { TaskScheduler } from '../base/task-scheduler.js';
import { systemClock } from '../broker/base/clock.js';
import { FORMAT_CHECKS } from '../broker/base/format-checks.js';
import type { BrokerConfig } from './broker-config.js';
import type { BrokerMetrics } from '../metrics/broker-metrics.js';
import type { RaftGroupId } from '../raft/types.js';
import { type DataDirectory, openDataDirectory } from '../storage/data-directory.js';
import { lockDirectory } from '../storage/fs/directory-lock.js';
import type { RecoveredGroup } from '../storage/journal/journal-replay.js';
import { Journal } from '../storage/journal/journal.js';
import { createNodeFileSystem } from '../storage/fs/node-file-system.js';
import type { Closers } from './listeners.js';

/** Size of the ballast file. The ballast file reserves disk space for use when the disk is full. See ballast.ts. */
const BALLAST_BYTES = 33_554_432;

export interface StorageOptions {
  readonly config: Pick<BrokerConfig, 'data' | 'id' | 'cluster' | 'featureLevel'>;
  /**
   * IDs of the initial brokers of a new cluster, including this broker, with the preferred controller first. An
   * empty list means that the broker joins an existing cluster. An existing data directory uses its stored list
   * instead.
   */
  readonly bootstrap: readonly string[];
  /** Preallocation increment for journal files, in bytes. Short-lived brokers use a small value. */
  readonly journalPreallocateBytes?: number;
}

export interface Storage {
  readonly freeBytes: () => Promise<number>;
  readonly data: DataDirectory;
  readonly journal: Journal;
  readonly recovered: ReadonlyMap<RaftGroupId, RecoveredGroup>;
}

/**
 * Locks the data directory and verifies that it belongs to this broker and cluster.
 *
 * @throws BellwetherError Any error of `openDataDirectory`.
 */
export function lockDataDirectory(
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

/**
 * Opens the data directory and recovers the journal.
 *
 * @throws BellwetherError STORAGE_CORRUPT, STORAGE_FAILED, or any error of `lockDataDirectory`.
 */
export async function openStorage(
  options: StorageOptions,
  closers: Closers,
  { journalWrites, journalBytes }: BrokerMetrics,
  tasks: TaskScheduler,
): Promise<Storage> {
  const { config, journalPreallocateBytes } = options;
  const fileSystem = createNodeFileSystem();
  const data = await lockDataDirectory(options);
  closers.push(() => data.release());
  const { journal, groups } = await Journal.open({
    fileSystem,
    directory: data.journalDirectory,
    incarnation: data.incarnation,
    formatValidator: FORMAT_CHECKS,
    ballastBytes: BALLAST_BYTES,
    scheduling: { tasks, clock: systemClock },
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
