/**
 * The file system abstraction. All disk access goes through a `FileSystem` implementation, so the simulator can
 * intercept every write and discard unsynced data in a simulated crash.
 */

/**
 * An open file. Errors carry the errno name in `code`, such as ENOSPC or EIO.
 *
 * A read sees all earlier writes, whether or not they have been fsynced. No method may be called after `close`.
 */
export interface StorageFile {
  /**
   * Writes `buffers` consecutively at `position`, and extends the file if necessary. The buffers must not be
   * modified until the promise resolves. The data is not durable until `sync` completes.
   */
  write(buffers: readonly Uint8Array[], position: number): Promise<void>;
  /** Makes all completed writes durable with fdatasync, which flushes the data and the file size. */
  sync(): Promise<void>;
  /**
   * Writes `buffers` at `position` with O_DSYNC semantics. When the promise resolves, the data and the metadata
   * needed to read it are durable. Other writes are not necessarily flushed. For small writes, this method is
   * faster than `write` followed by `sync`.
   */
  writeSynced(buffers: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Reads up to `into.length` bytes at `position`. Returns the number of bytes read, which is 0 at the end of the
   * file.
   */
  read(into: Uint8Array, position: number): Promise<number>;
  /** Synchronous version of `read`. */
  readSync(into: Uint8Array, position: number): number;
  /** Returns the file size in bytes. */
  size(): Promise<number>;
  /** Truncates or zero-extends the file to `sizeBytes`. The change is durable after `sync`. */
  truncate(sizeBytes: number): Promise<void>;
  /** Waits for reads in progress, then closes the file. Does not fsync. */
  close(): Promise<void>;
}

/** Operations on directories and whole files. Paths are strings with '/' as the separator. */
export interface FileSystem {
  /** Opens a file for reading and writing. Rejects with ENOENT if the file is missing and `create` is false. */
  open(path: string, options: { readonly create: boolean }): Promise<StorageFile>;
  /**
   * Returns the entry names of a directory in no particular order, excluding '.' and '..'. Rejects with ENOENT if
   * the directory is missing.
   */
  list(directory: string): Promise<string[]>;
  /** Durably creates a directory and any missing parents. Does nothing if the directory exists. */
  makeDirectory(directory: string): Promise<void>;
  /** Renames a file and atomically replaces `to`. The change is durable after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  /**
   * Creates a hard link `name` to the file at `path`. The link is durable after `syncDirectory` on the link's
   * directory. Rejects with EEXIST if `name` exists. Also rejects if the file system does not support hard links.
   */
  link(path: string, name: string): Promise<void>;
  /** Deletes a file. The change is durable after `syncDirectory`. Rejects with ENOENT if the file is missing. */
  remove(path: string): Promise<void>;
  /** Deletes an empty directory. Rejects with ENOENT if the directory is missing. */
  removeDirectory(directory: string): Promise<void>;
  /** Fsyncs a directory. This makes earlier file creations, renames and deletions in the directory durable. */
  syncDirectory(directory: string): Promise<void>;
  /**
   * Reads from `position` until `into` is full or the file ends. The caller needs no open file handle, which suits
   * large sets of files such as segments. Rejects with ENOENT if the file is missing.
   *
   * @returns The number of bytes read.
   */
  readAt(path: string, into: Uint8Array, position: number): Promise<number>;
  /** Synchronous version of `readAt`. */
  readAtSync(path: string, into: Uint8Array, position: number): number;
  /** Reads a small file completely. Returns undefined if the file is missing. */
  readFile(path: string): Promise<Uint8Array | undefined>;
  /** Returns the available space in bytes on the file system that contains `directory`. */
  freeBytes(directory: string): Promise<number>;
  /** Replaces a file atomically and durably. After a crash, the file has either the old or the new contents. */
  writeFileDurably(path: string, bytes: Uint8Array): Promise<void>;
}

/** Returns the directory that contains `path`. */
export function parentDirectory(path: string): string {
  const slash = path.lastIndexOf('/');
  if (slash < 0) return '.';
  return slash === 0 ? '/' : path.slice(0, slash);
}

/**
 * Implements `writeFileDurably`. Writes and fsyncs a temporary file in the same directory, renames the file, and
 * fsyncs the directory.
 */
export async function replaceFile(
  fileSystem: Pick<FileSystem, 'open' | 'rename' | 'syncDirectory'>,
  path: string,
  bytes: Uint8Array,
): Promise<void> {
  const temporary = `${path}.tmp`;
  const file = await fileSystem.open(temporary, { create: true });
  try {
    await file.truncate(0);
    await file.write([bytes], 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await fileSystem.rename(temporary, path);
  await fileSystem.syncDirectory(parentDirectory(path));
}

/** Reads from `position` until `into` is full or the file ends. Returns the number of bytes read. */
export async function readFully(
  file: Pick<StorageFile, 'read'>,
  into: Uint8Array,
  position: number,
): Promise<number> {
  let done = 0;
  while (done < into.length) {
    const count = await file.read(into.subarray(done), position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}

/** Synchronous version of `readFully`. */
export function readFullySync(
  file: Pick<StorageFile, 'readSync'>,
  into: Uint8Array,
  position: number,
): number {
  let done = 0;
  while (done < into.length) {
    const count = file.readSync(into.subarray(done), position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}

/** Returns the part of `buffers` that remains to be written after a short write of `written` bytes. */
export function unwritten(buffers: readonly Uint8Array[], written: number): Uint8Array[] {
  let skip = written;
  for (let i = 0; i < buffers.length; i++) {
    const buffer = buffers[i];
    if (buffer === undefined) break;
    if (skip < buffer.length) return [buffer.subarray(skip), ...buffers.slice(i + 1)];
    skip -= buffer.length;
  }
  return [];
}

/** Truncates a file to zero bytes. This frees disk space without deleting the file. */
export async function emptyFile(fileSystem: Pick<FileSystem, 'open'>, path: string): Promise<void> {
  const file = await fileSystem.open(path, { create: false });
  try {
    await file.truncate(0);
  } finally {
    await file.close();
  }
}
