/**
 * Opens a broker's data directory, verifies its identity, and locks it so that only one process uses it.
 *
 * ```
 * broker.json    identity of the directory: broker ID, cluster name and incarnation
 * lock.sock      lock held while a broker is running
 * journal/       see journal.ts
 * ```
 */
import type { DirectoryLock } from './fs/directory-lock.js';
import type { FileSystem } from './fs/file-system.js';
import { createJournalFile, FILE_HEADER_BYTES, listJournalFiles } from './format/journal-file.js';
import { journalHoldsFrames } from './journal/journal-recovery.js';
import {
  attempt,
  journalTailMissing,
  listNames,
  unsupportedFormatError,
  storageCorrupt,
} from './fs/storage-errors.js';
import { probeWritable, accessDirectory } from './fs/usable-directory.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { FEATURE_LEVEL, FEATURE_LEVEL_FIRST } from '../base/feature-level.js';
import type { BrokerId } from '../raft/types.js';

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

export interface DataDirectoryOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly brokerId: BrokerId;
  readonly clusterName: string;
  /**
   * Initial voters of the metadata group. Used only when a new data directory is initialized. Empty if the broker
   * joins an existing cluster.
   */
  readonly bootstrapVoters: readonly BrokerId[];
  /**
   * UUID generator, such as `crypto.randomUUID` or a seeded generator. Called once when a new data directory is
   * initialized.
   */
  readonly newUuid: () => string;
  /** Highest feature level that this broker supports. Defaults to the feature level of this release. */
  readonly featureLevel?: number | undefined;
  /** Acquires the directory lock. This is `lockDirectory`, or the simulator's equivalent. */
  readonly lock: (directory: string) => Promise<DirectoryLock>;
  /**
   * Whether the directory can be opened even if its journal is missing. Set this option before calling
   * `reinitialize`.
   */
  readonly mayLackJournal?: boolean;
}

export interface DataDirectory {
  /**
   * UUID assigned when the data directory is initialized. A new incarnation means that the broker has lost its
   * persisted Raft votes (B12).
   */
  readonly incarnation: string;
  /**
   * Initial voters of the metadata group (Raft group 0). The list is persisted at the first startup, and later
   * configuration changes are ignored. A different voter set could elect a second leader (I12).
   */
  readonly bootstrapVoters: readonly BrokerId[];
  /** Directory to pass to `Journal.open`. */
  readonly journalDirectory: string;
  /**
   * Persists that the data directory may contain formats from feature level `level`. Older releases then refuse to
   * open the directory and report a clear error. Does nothing if the level is already persisted.
   */
  raiseFormat(level: number): Promise<void>;
  /**
   * Deletes all data and assigns a new incarnation, so that the broker can rejoin its cluster. The cluster must
   * already have removed this broker's old replicas. Release and reopen the directory afterwards.
   */
  reinitialize(incarnation: string): Promise<void>;
  /** Releases the directory lock. Close the journal first. */
  release(): Promise<void>;
}

/** The contents of broker.json. */
interface Identity {
  /** Format version of the data directory. The directory may contain formats up to this feature level. */
  readonly formatVersion: number;
  readonly brokerId: string;
  readonly clusterName: string;
  /** Initial voters of the metadata group. */
  readonly brokers: readonly string[];
  readonly incarnation: string;
  /** Present while the data of a previous incarnation is being deleted. */
  readonly emptying?: true;
}

/**
 * Opens the data directory, and initializes it if it is missing or empty. This function does not modify an existing
 * directory. `Journal.open` validates the contents before making any changes.
 *
 * @throws DATA_DIRECTORY_UNUSABLE, with the path and errno, if the directory cannot be created or written. Also
 * thrown if broker.json has an unsupported version.
 * @throws DATA_DIRECTORY_IN_USE if a running broker holds the lock.
 * @throws DATA_DIRECTORY_MISMATCH if the directory belongs to another broker or cluster.
 * @throws STORAGE_CORRUPT if a previously used directory has a missing or corrupt broker.json or journal.
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const { fileSystem, directory } = options;
  const journalDirectory = `${directory}/journal`;
  await accessDirectory(directory, () => fileSystem.makeDirectory(directory));
  const lock = await options.lock(directory);
  try {
    const path = `${directory}/broker.json`;
    const bytes = await accessDirectory(directory, () => fileSystem.readFile(path));
    let identity =
      bytes === undefined
        ? await initialize(options, path, journalDirectory)
        : await resume(options, parseIdentity(path, bytes, options.featureLevel), journalDirectory);
    const { incarnation, brokers: bootstrapVoters } = identity;
    const raiseFormat = async (formatVersion: number): Promise<void> => {
      if (formatVersion <= identity.formatVersion) return;
      const raised = { ...identity, formatVersion };
      await writeIdentity(fileSystem, path, raised);
      identity = raised;
    };
    const reinitialize = async (next: string): Promise<void> => {
      await wipeDirectory(options, path, { ...identity, brokers: [], incarnation: next });
    };
    const release = (): Promise<void> => lock.release();
    return { incarnation, bootstrapVoters, journalDirectory, raiseFormat, reinitialize, release };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/**
 * Initializes a new data directory. The journal is created before broker.json, so a directory with broker.json
 * always has a journal. A crash between the two steps leaves an empty journal, which is safe to overwrite.
 */
async function initialize(
  options: DataDirectoryOptions,
  path: string,
  journalDirectory: string,
): Promise<Identity> {
  const { fileSystem, directory, brokerId, clusterName, bootstrapVoters } = options;
  if (await journalHoldsFrames(fileSystem, journalDirectory)) {
    throw storageCorrupt(path, 0, 'the file is missing, but the data directory contains a journal');
  }
  await probeWritable(fileSystem, directory);
  await accessDirectory(directory, () => fileSystem.makeDirectory(journalDirectory));
  const incarnation = options.newUuid();
  await createJournal(fileSystem, journalDirectory, incarnation);
  const identity = {
    formatVersion: FEATURE_LEVEL_FIRST,
    brokerId,
    clusterName,
    brokers: bootstrapVoters,
    incarnation,
  };
  await accessDirectory(directory, () => writeIdentity(fileSystem, path, identity));
  return identity;
}

async function createJournal(fileSystem: FileSystem, directory: string, incarnation: string): Promise<void> {
  const header = { sequence: 1, firstBatch: 1, previousEnd: 0, incarnation };
  const file = await createJournalFile(fileSystem, directory, header, FILE_HEADER_BYTES);
  await attempt('close', file.path, () => file.storage.close());
}

/**
 * Deletes the journal and all segments, and creates an empty journal. An interrupted wipe resumes at the next
 * startup.
 */
async function wipeDirectory(
  { fileSystem, directory }: DataDirectoryOptions,
  path: string,
  identity: Identity,
): Promise<void> {
  await accessDirectory(directory, () => writeIdentity(fileSystem, path, { ...identity, emptying: true }));
  const [journal, segments] = [`${directory}/journal`, `${directory}/segments`];
  await removeFiles(fileSystem, journal);
  for (const group of await listNames(fileSystem, segments)) {
    await removeFiles(fileSystem, `${segments}/${group}`);
    await attempt('rmdir', segments, () => fileSystem.removeDirectory(`${segments}/${group}`));
  }
  // Creating the journal file fsyncs the journal directory. That fsync also makes the file deletions durable.
  await createJournal(fileSystem, journal, identity.incarnation);
  await accessDirectory(directory, () => writeIdentity(fileSystem, path, identity));
}

async function removeFiles(fileSystem: FileSystem, directory: string): Promise<void> {
  for (const name of await listNames(fileSystem, directory)) {
    const path = `${directory}/${name}`;
    await attempt('unlink', path, () => fileSystem.remove(path));
  }
}

async function writeIdentity(fileSystem: FileSystem, path: string, identity: Identity): Promise<void> {
  const text = `${JSON.stringify(identity, undefined, 2)}\n`;
  await fileSystem.writeFileDurably(path, new TextEncoder().encode(text));
}

async function resume(
  options: DataDirectoryOptions,
  found: Identity,
  journalDirectory: string,
): Promise<Identity> {
  const { fileSystem, directory, brokerId, clusterName } = options;
  if (found.brokerId !== brokerId || found.clusterName !== clusterName) {
    throw new BellwetherError(
      'DATA_DIRECTORY_MISMATCH',
      `the data directory ${directory} belongs to broker ${found.brokerId} of cluster ${found.clusterName}, ` +
        `not to broker ${brokerId} of cluster ${clusterName}`,
      {
        metadata: {
          directory,
          foundBroker: found.brokerId,
          foundCluster: found.clusterName,
          broker: brokerId,
          cluster: clusterName,
        },
      },
    );
  }
  if (found.emptying === true) {
    const { emptying: _, ...identity } = found;
    await wipeDirectory(options, `${directory}/broker.json`, identity);
    return identity;
  }
  const isJournalGone = (await listJournalFiles(fileSystem, journalDirectory)).length === 0;
  if (isJournalGone && options.mayLackJournal !== true) {
    throw journalTailMissing(journalDirectory, 0, 'all journal files are missing');
  }
  return found;
}

function parseIdentity(path: string, bytes: Uint8Array, featureLevel = FEATURE_LEVEL): Identity {
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    throw storageCorrupt(path, 0, 'the file is not valid JSON');
  }
  const fields = typeof value === 'object' && value !== null ? value : {};
  const { formatVersion, brokerId, clusterName, brokers, incarnation, emptying } = fields as Record<
    string,
    unknown
  >;
  if (typeof formatVersion !== 'number')
    throw storageCorrupt(path, 0, 'the formatVersion field is missing or invalid');
  if (formatVersion > featureLevel) {
    throw unsupportedFormatError(path, {
      what: 'a data directory',
      found: `version ${String(formatVersion)}`,
      known: `version ${String(featureLevel)}`,
    });
  }
  if (
    !Number.isInteger(formatVersion) ||
    formatVersion < FEATURE_LEVEL_FIRST ||
    typeof brokerId !== 'string' ||
    typeof clusterName !== 'string' ||
    !isStrings(brokers) ||
    typeof incarnation !== 'string' ||
    !UUID.test(incarnation)
  ) {
    throw storageCorrupt(path, 0, 'a required field is missing or invalid');
  }
  const identity = { formatVersion, brokerId, clusterName, brokers, incarnation };
  return emptying === true ? { ...identity, emptying } : identity;
}

function isStrings(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((element) => typeof element === 'string');
}
