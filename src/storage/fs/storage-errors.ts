/** Converts disk errors into `BellwetherError` instances that include the file, the position and the errno. */
import type { FileSystem } from './file-system.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { UnsupportedFormat } from '../../raft/unsupported-format.js';

/** Returns the errno name of an error, such as EIO or ENOSPC, or its message if it has no errno. */
export function errnoOf(error: unknown): string {
  if (error instanceof Error && 'code' in error && typeof error.code === 'string') return error.code;
  return error instanceof Error ? error.message : String(error);
}

/** Returns whether an operation failed because the process (EMFILE) or the system (ENFILE) has too many open files. */
export function isOutOfDescriptors(error: unknown): boolean {
  return ['EMFILE', 'ENFILE'].includes(errnoOf(error));
}

export function storageFailed(operation: string, path: string, cause: unknown): BellwetherError {
  const errno = errnoOf(cause);
  const advice = isOutOfDescriptors(cause) ? '; raise the limit on open files (ulimit -n)' : '';
  return new BellwetherError('STORAGE_FAILED', `${operation} of ${path} failed: ${errno}${advice}`, {
    metadata: { file: path, operation, errno },
    cause,
  });
}

/**
 * Returns whether an error is a retryable out-of-space error, caused by a full disk or an exceeded disk quota.
 *
 * A failed fsync is never retryable, because it is unknown which pages were written (fsyncgate). A failed O_DSYNC
 * write is retryable, because it flushes only its own data and the retry rewrites all of that data.
 */
export function isOutOfSpace({ reason, metadata }: BellwetherError): boolean {
  const { operation, errno } = metadata;
  const isFsync = operation === 'fdatasync' || operation === 'fsync';
  return reason === 'STORAGE_FAILED' && (errno === 'ENOSPC' || errno === 'EDQUOT') && !isFsync;
}

/** Creates a STORAGE_CORRUPT error. `positionBytes` is relative to the start of the file. */
export function storageCorrupt(path: string, positionBytes: number, what: string): BellwetherError {
  return new BellwetherError('STORAGE_CORRUPT', `${path} is corrupt at byte ${positionBytes}: ${what}`, {
    metadata: { file: path, position: String(positionBytes) },
  });
}

/**
 * Creates a STORAGE_CORRUPT error for a journal with a missing tail. In this case, the broker has lost Raft votes
 * or acknowledged entries.
 */
export function journalTailMissing(path: string, positionBytes: number, what: string): BellwetherError {
  const { reason, message, metadata } = storageCorrupt(path, positionBytes, what);
  return new BellwetherError(reason, message, { metadata: { ...metadata, missing: 'end' } });
}

/**
 * Returns whether an error was created by `journalTailMissing`. Such an error must be handled like the loss of the
 * broker's disk.
 */
export function isJournalTailMissing(error: unknown): error is BellwetherError {
  return error instanceof BellwetherError && error.metadata['missing'] === 'end';
}

/**
 * Creates a DATA_DIRECTORY_UNUSABLE error for data in an unsupported format. Another release wrote the data and can
 * still read it, so the data must not be truncated or reported as corrupt.
 */
export function unsupportedFormatError(
  path: string,
  { what, found, known }: UnsupportedFormat,
): BellwetherError {
  return new BellwetherError(
    'DATA_DIRECTORY_UNUSABLE',
    `${path} was written by another release: ${what} has ${found}, but this release supports ${known}; ` +
      'run the release that wrote the file, or a later release',
    { metadata: { file: path, found: `${what}: ${found}`, known } },
  );
}

/** Runs a file system operation and converts any failure into a STORAGE_FAILED error. */
export async function attempt<T>(operation: string, path: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw storageFailed(operation, path, error);
  }
}

/**
 * Returns the entry names of a directory, or an empty list if the directory is missing.
 *
 * @throws STORAGE_FAILED
 */
export async function listNames(fileSystem: FileSystem, directory: string): Promise<string[]> {
  return attempt('list', directory, async () => {
    try {
      return await fileSystem.list(directory);
    } catch (error) {
      if (errnoOf(error) === 'ENOENT') return [];
      throw error;
    }
  });
}
