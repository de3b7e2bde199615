/** Checks that a data directory is accessible, and reports failures with the path and errno. */
import type { FileSystem } from './file-system.js';
import { errnoOf } from './storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Runs an operation on the data directory and converts any failure into a DATA_DIRECTORY_UNUSABLE error. */
export async function accessDirectory<T>(directory: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    const errno = errnoOf(error);
    throw new BellwetherError(
      'DATA_DIRECTORY_UNUSABLE',
      `the data directory ${directory} cannot be used: ${errno}`,
      { metadata: { directory, errno }, cause: error },
    );
  }
}

/**
 * Verifies that a directory is writable by creating and deleting a file in it.
 *
 * @throws DATA_DIRECTORY_UNUSABLE if either step fails.
 */
export async function probeWritable(fileSystem: FileSystem, directory: string): Promise<void> {
  const path = `${directory}/probe.tmp`;
  await accessDirectory(directory, async () => {
    const file = await fileSystem.open(path, { create: true });
    await file.close();
    await fileSystem.remove(path);
  });
}
