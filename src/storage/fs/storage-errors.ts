/** How trouble with the disk becomes a `BellwetherError` that names the file, the place and the errno. */
import type { FileSystem } from './file-system.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { UnknownForm } from '../../raft/unknown-form.js';

/** Name of the errno (EIO, ENOSPC, ...), or the text of an error that has none. */
export function errnoOf(error: unknown): string {
  if (error instanceof Error && 'code' in error && typeof error.code === 'string') return error.code;
  return error instanceof Error ? error.message : String(error);
}

export function storageFailed(operation: string, path: string, cause: unknown): BellwetherError {
  const errno = errnoOf(cause);
  return new BellwetherError('STORAGE_FAILED', `${operation} of ${path} failed: ${errno}`, {
    metadata: { file: path, operation, errno },
    cause,
  });
}

/**
 * True when there was no room on the disk, or none left of what the user may have. Not when a sync said so: of
 * what that covered nobody knows what was written (fsyncgate). A write that syncs covers what it writes and no more,
 * and when it is made again that is all written again.
 */
export function isNoRoom({ reason, metadata }: BellwetherError): boolean {
  const { operation, errno } = metadata;
  const isLate = operation === 'fdatasync' || operation === 'fsync';
  return reason === 'STORAGE_FAILED' && (errno === 'ENOSPC' || errno === 'EDQUOT') && !isLate;
}

/** `positionBytes` counts from the start of the file. */
export function storageCorrupt(path: string, positionBytes: number, what: string): BellwetherError {
  return new BellwetherError('STORAGE_CORRUPT', `${path} is damaged at byte ${positionBytes}: ${what}`, {
    metadata: { file: path, position: String(positionBytes) },
  });
}

/** As `storageCorrupt`, when the newest of the journal is not there: what the broker promised last is forgotten. */
export function endMissing(path: string, positionBytes: number, what: string): BellwetherError {
  const { reason, message, metadata } = storageCorrupt(path, positionBytes, what);
  return new BellwetherError(reason, message, { metadata: { ...metadata, missing: 'end' } });
}

/** True for an error of `endMissing`: the broker is as one that lost its disk. */
export function hasForgotten(error: unknown): error is BellwetherError {
  return error instanceof BellwetherError && error.metadata['missing'] === 'end';
}

/** What another release wrote is whole, and of use to that release: it is neither damage nor cut. */
export function ofAnotherRelease(path: string, { what, found, known }: UnknownForm): BellwetherError {
  return new BellwetherError(
    'DATA_DIRECTORY_UNUSABLE',
    `${path} was written by another release: ${what} has ${found}, and this release knows ${known}; ` +
      'start the release that wrote it, or a later one',
    { metadata: { file: path, found: `${what}: ${found}`, known } },
  );
}

/** Runs one call of the file-system port; its rejection becomes STORAGE_FAILED. */
export async function attempt<T>(operation: string, path: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw storageFailed(operation, path, error);
  }
}

/** Names in a folder; none when it is missing. @throws STORAGE_FAILED */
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
