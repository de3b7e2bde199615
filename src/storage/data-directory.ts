/**
 * The data folder of a broker: whose it is, and that it is used by one process only.
 *
 * ```
 * broker.json    whose folder this is: broker, cluster and incarnation
 * lock.sock      held while a broker runs
 * journal/       see journal.ts
 * ```
 */
import type { DirectoryLock } from './fs/directory-lock.js';
import type { FileSystem } from './fs/file-system.js';
import { createJournalFile, FILE_HEADER_BYTES, listJournalFiles } from './format/journal-file.js';
import { journalHoldsFrames } from './journal/journal-recovery.js';
import { attempt, endMissing, listNames, ofAnotherRelease, storageCorrupt } from './fs/storage-errors.js';
import { probeWritable, usable } from './fs/usable-directory.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { FEATURE_LEVEL, FEATURE_LEVEL_FIRST } from '../base/feature-level.js';
import type { BrokerId } from '../raft/types.js';

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

export interface DataDirectoryOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly brokerId: BrokerId;
  readonly clusterName: string;
  /** For a fresh folder: the voters that the cluster's metadata begins with; none to join a cluster. */
  readonly bootstrapVoters: readonly BrokerId[];
  /** `crypto.randomUUID`, or a seeded one: called once, for a fresh folder. */
  readonly newUuid: () => string;
  /** Highest feature level that this broker knows; that of this release where it is left out. */
  readonly featureLevel?: number | undefined;
  /** `lockDirectory`, or that of a simulated machine. */
  readonly lock: (directory: string) => Promise<DirectoryLock>;
  /** For `startOver`: the journal may be gone. */
  readonly mayLackJournal?: boolean;
}

export interface DataDirectory {
  /** UUID of this disk's contents: a broker with a new one has forgotten its votes (B12). */
  readonly incarnation: string;
  /**
   * The voters that this broker's group 0 was made with. Those of the first start, whatever a later one says:
   * other voters could elect a second leader beside the first (I12).
   */
  readonly bootstrapVoters: readonly BrokerId[];
  /** For `Journal.open`. */
  readonly journalDirectory: string;
  /**
   * Durably notes that the folder may hold forms of a feature level, so that releases that do not know it refuse the
   * folder by name. Does nothing when that was noted before.
   */
  raiseFormat(level: number): Promise<void>;
  /**
   * Makes it the folder of a disk that has nothing yet, whose broker joins its cluster. All that it holds goes: the
   * cluster must have let go of it. The folder is to be released and opened again afterwards.
   */
  startOver(incarnation: string): Promise<void>;
  /** Gives the folder free for another process. Close the journal first. */
  release(): Promise<void>;
}

/** What broker.json says. */
interface Identity {
  /** Highest feature level of which the folder may hold forms. */
  readonly formatVersion: number;
  readonly brokerId: string;
  readonly clusterName: string;
  /** The bootstrap voters. */
  readonly brokers: readonly string[];
  readonly incarnation: string;
  /** There while what another incarnation has left is being removed. */
  readonly emptying?: true;
}

/**
 * Opens the folder, or makes a fresh one of a missing or empty folder. One that was used is left as it is:
 * `Journal.open` changes it, once it has looked at all that it needs.
 *
 * @throws DATA_DIRECTORY_UNUSABLE, naming path and errno, when it cannot be made or written; and when broker.json is
 * of a version that this release does not know.
 * @throws DATA_DIRECTORY_IN_USE when a running broker holds it.
 * @throws DATA_DIRECTORY_MISMATCH when it is another broker's or another cluster's.
 * @throws STORAGE_CORRUPT when it has been used, but who it belongs to, or its journal, is missing or damaged.
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const { fileSystem, directory } = options;
  const journalDirectory = `${directory}/journal`;
  await usable(directory, () => fileSystem.makeDirectory(directory));
  const lock = await options.lock(directory);
  try {
    const path = `${directory}/broker.json`;
    const bytes = await usable(directory, () => fileSystem.readFile(path));
    let identity =
      bytes === undefined
        ? await begin(options, path, journalDirectory)
        : await resume(options, parseIdentity(path, bytes, options.featureLevel), journalDirectory);
    const { incarnation, brokers: bootstrapVoters } = identity;
    const raiseFormat = async (formatVersion: number): Promise<void> => {
      if (formatVersion <= identity.formatVersion) return;
      const raised = { ...identity, formatVersion };
      await writeIdentity(fileSystem, path, raised);
      identity = raised;
    };
    const startOver = async (next: string): Promise<void> => {
      await emptyFolder(options, path, { ...identity, brokers: [], incarnation: next });
    };
    const release = (): Promise<void> => lock.release();
    return { incarnation, bootstrapVoters, journalDirectory, raiseFormat, startOver, release };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/**
 * Makes a fresh folder: the journal first, broker.json last. So a crash in between leaves a journal
 * without frames, which has nothing to forget; and a folder with broker.json always has a journal.
 */
async function begin(
  options: DataDirectoryOptions,
  path: string,
  journalDirectory: string,
): Promise<Identity> {
  const { fileSystem, directory, brokerId, clusterName, bootstrapVoters } = options;
  if (await journalHoldsFrames(fileSystem, journalDirectory)) {
    throw storageCorrupt(path, 0, 'it is missing, but there is a journal: this folder is not fresh');
  }
  await probeWritable(fileSystem, directory);
  await usable(directory, () => fileSystem.makeDirectory(journalDirectory));
  const incarnation = options.newUuid();
  await beginJournal(fileSystem, journalDirectory, incarnation);
  const identity = {
    formatVersion: FEATURE_LEVEL_FIRST,
    brokerId,
    clusterName,
    brokers: bootstrapVoters,
    incarnation,
  };
  await usable(directory, () => writeIdentity(fileSystem, path, identity));
  return identity;
}

async function beginJournal(fileSystem: FileSystem, directory: string, incarnation: string): Promise<void> {
  const header = { sequence: 1, firstBatch: 1, previousEnd: 0, incarnation };
  const file = await createJournalFile(fileSystem, directory, header, FILE_HEADER_BYTES);
  await attempt('close', file.path, () => file.storage.close());
}

/** Whenever it is cut short, the next start goes on with it. */
async function emptyFolder(
  { fileSystem, directory }: DataDirectoryOptions,
  path: string,
  identity: Identity,
): Promise<void> {
  await usable(directory, () => writeIdentity(fileSystem, path, { ...identity, emptying: true }));
  const [journal, segments] = [`${directory}/journal`, `${directory}/segments`];
  await removeFiles(fileSystem, journal);
  for (const group of await listNames(fileSystem, segments)) {
    await removeFiles(fileSystem, `${segments}/${group}`);
    await attempt('rmdir', segments, () => fileSystem.removeDirectory(`${segments}/${group}`));
  }
  // That makes the removals in the folder durable too.
  await beginJournal(fileSystem, journal, identity.incarnation);
  await usable(directory, () => writeIdentity(fileSystem, path, identity));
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
      `the data folder ${directory} belongs to broker ${found.brokerId} of cluster ${found.clusterName}, ` +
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
    await emptyFolder(options, `${directory}/broker.json`, identity);
    return identity;
  }
  const isJournalGone = (await listJournalFiles(fileSystem, journalDirectory)).length === 0;
  if (isJournalGone && options.mayLackJournal !== true) {
    throw endMissing(journalDirectory, 0, 'the journal of this broker is gone');
  }
  return found;
}

function parseIdentity(path: string, bytes: Uint8Array, featureLevel = FEATURE_LEVEL): Identity {
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    throw storageCorrupt(path, 0, 'it is not JSON');
  }
  const fields = typeof value === 'object' && value !== null ? value : {};
  const { formatVersion, brokerId, clusterName, brokers, incarnation, emptying } = fields as Record<
    string,
    unknown
  >;
  if (typeof formatVersion !== 'number') throw storageCorrupt(path, 0, 'it has no format version');
  if (formatVersion > featureLevel) {
    throw ofAnotherRelease(path, {
      what: 'a data folder',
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
    throw storageCorrupt(path, 0, 'a field is missing or not of its form');
  }
  const identity = { formatVersion, brokerId, clusterName, brokers, incarnation };
  return emptying === true ? { ...identity, emptying } : identity;
}

function isStrings(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((element) => typeof element === 'string');
}
