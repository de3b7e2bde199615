/** Whether a data folder can be used at all, told with its path and the errno. */
import type { FileSystem } from './file-system.js';
import { errnoOf } from './storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Runs a call about the folder; its rejection becomes DATA_DIRECTORY_UNUSABLE. */
export async function usable<T>(directory: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    const errno = errnoOf(error);
    throw new BellwetherError(
      'DATA_DIRECTORY_UNUSABLE',
      `the data folder ${directory} cannot be used: ${errno}`,
      { metadata: { directory, errno }, cause: error },
    );
  }
}

/** @throws DATA_DIRECTORY_UNUSABLE when no file can be made in the folder, or removed. */
export async function probeWritable(fileSystem: FileSystem, directory: string): Promise<void> {
  const path = `${directory}/probe.tmp`;
  await usable(directory, async () => {
    const file = await fileSystem.open(path, { create: true });
    await file.close();
    await fileSystem.remove(path);
  });
}
