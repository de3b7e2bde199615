/** The production implementation of `FileSystem`, based on node:fs. */
import * as fs from 'node:fs';
import { resolve as absolute } from 'node:path';
import { invariant } from '../../base/invariant.js';
import {
  type FileSystem,
  parentDirectory,
  readFully,
  readFullySync,
  replaceFile,
  type StorageFile,
  unwritten,
} from './file-system.js';
import { reserveSpareDescriptor, retryWithoutDescriptor, withSpareDescriptor } from './descriptors.js';
import { OpenFileCache } from './open-file-cache.js';

/** Limits the number of concurrent operations. Additional operations wait in FIFO order. */
class Semaphore {
  readonly #max: number;
  #taken = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(max: number) {
    this.#max = max;
  }

  async run<T>(act: () => Promise<T>): Promise<T> {
    if (this.#taken < this.#max) this.#taken += 1;
    // A completed operation passes its permit directly to the first waiter.
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await act();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#taken -= 1;
      else next();
    }
  }
}

/** Maximum number of buffers in one writev call (IOV_MAX on Linux and macOS). */
const WRITEV_BUFFERS_MAX = 1024;

/**
 * Maximum number of concurrent disk reads in the process. All file operations share the four threads of the libuv
 * thread pool. The limit keeps threads available for journal writes while old records are being read. libuv applies
 * the same limit, half of the pool, to slow I/O.
 */
const CONCURRENT_READS_MAX = 2;
const reads = new Semaphore(CONCURRENT_READS_MAX);

/**
 * Platforms where an O_DSYNC write is durable when it returns. macOS is excluded because the data can remain in the
 * drive's cache. Only F_FULLFSYNC flushes that cache, and libuv uses F_FULLFSYNC for fsync and fdatasync
 * (libuv#1124). Windows has no O_DSYNC.
 */
const DSYNC_PLATFORMS: ReadonlySet<NodeJS.Platform> = new Set(['linux']);

type Callback<T> = (error: NodeJS.ErrnoException | null, value: T) => void;

function promised<T>(start: (callback: Callback<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    start((error, value) => {
      if (error === null) resolve(value);
      else reject(error);
    });
  });
}

/**
 * A `StorageFile` that uses raw file descriptors and callbacks, because the per-call overhead of FileHandle is
 * several times higher.
 */
class NodeStorageFile implements StorageFile {
  readonly #path: string;
  readonly #fd: number;
  readonly #platform: NodeJS.Platform;
  /** Second descriptor for the file, opened with O_DSYNC on first use. */
  #syncedFd: number | undefined;
  #callsInFlight = 0;
  #closed = false;
  #onIdle: (() => void) | undefined;

  constructor(path: string, fd: number, platform: NodeJS.Platform) {
    this.#path = path;
    this.#fd = fd;
    this.#platform = platform;
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.#write(this.#fd, buffers, position);
  }

  async writeSynced(buffers: readonly Uint8Array[], position: number): Promise<void> {
    if (!DSYNC_PLATFORMS.has(this.#platform)) {
      await this.#write(this.#fd, buffers, position);
      return this.sync();
    }
    this.#syncedFd ??= await this.#openSynced();
    await this.#write(this.#syncedFd, buffers, position);
  }

  async #write(fd: number, buffers: readonly Uint8Array[], position: number): Promise<void> {
    let at = position;
    for (let start = 0; start < buffers.length; start += WRITEV_BUFFERS_MAX) {
      let rest = buffers.slice(start, start + WRITEV_BUFFERS_MAX);
      while (rest.length > 0) {
        const chunk = rest;
        const from = at;
        const written = await this.#call<number>((done) => {
          fs.writev(fd, chunk, from, done);
        });
        at += written;
        rest = unwritten(chunk, written);
      }
    }
  }

  sync(): Promise<void> {
    return this.#call((done) => {
      fs.fdatasync(this.#fd, done);
    });
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return reads.run(() => this.readNow(into, position));
  }

  /** Reads without acquiring the read semaphore. The caller must already hold a permit. */
  readNow(into: Uint8Array, position: number): Promise<number> {
    return this.#call((done) => {
      fs.read(this.#fd, into, 0, into.length, position, done);
    });
  }

  readSync(into: Uint8Array, position: number): number {
    invariant(!this.#closed, 'a closed file must not be used');
    return fs.readSync(this.#fd, into, 0, into.length, position);
  }

  async size(): Promise<number> {
    const stats = await this.#call<fs.Stats>((done) => {
      fs.fstat(this.#fd, done);
    });
    return stats.size;
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#call((done) => {
      fs.ftruncate(this.#fd, sizeBytes, done);
    });
  }

  /**
   * Closes the file after all operations in progress complete. Otherwise the descriptor could be reused, and a
   * pending operation could access a different file.
   */
  async close(): Promise<void> {
    invariant(!this.#closed, 'a file must be closed only once');
    this.#closed = true;
    if (this.#callsInFlight > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    for (const fd of [this.#fd, this.#syncedFd]) {
      if (fd === undefined) continue;
      const closing: Promise<void> = promised((done) => {
        fs.close(fd, done);
      });
      await closing;
    }
  }

  #openSynced(): Promise<number> {
    return this.#call((done) => {
      openDescriptor(this.#path, fs.constants.O_RDWR | fs.constants.O_DSYNC).then(
        (fd) => done(null, fd),
        (error: unknown) => done(error as NodeJS.ErrnoException, -1),
      );
    });
  }

  #call<T>(start: (callback: Callback<T>) => void): Promise<T> {
    invariant(!this.#closed, 'a closed file must not be used');
    this.#callsInFlight += 1;
    return promised<T>((settle) => {
      start((error, value) => {
        this.#callsInFlight -= 1;
        if (this.#callsInFlight === 0) this.#onIdle?.();
        settle(error, value);
      });
    });
  }
}

function isMissing(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT';
}

function openDescriptor(path: string, flags: number): Promise<number> {
  return retryWithoutDescriptor(() =>
    promised<number>((done) => {
      fs.open(path, flags, 0o644, done);
    }),
  );
}

async function openFile(
  path: string,
  flags: number,
  platform: NodeJS.Platform = process.platform,
): Promise<NodeStorageFile> {
  return new NodeStorageFile(path, await openDescriptor(path, flags), platform);
}

class NodeFileSystem implements FileSystem {
  readonly #platform: NodeJS.Platform;
  readonly #openFiles = new OpenFileCache((path) => openFile(path, fs.constants.O_RDONLY));

  constructor(platform: NodeJS.Platform) {
    this.#platform = platform;
  }

  open(path: string, { create }: { readonly create: boolean }): Promise<StorageFile> {
    return openFile(path, fs.constants.O_RDWR | (create ? fs.constants.O_CREAT : 0), this.#platform);
  }

  async freeBytes(directory: string): Promise<number> {
    const { bavail, bsize } = await promised<fs.StatsFs>((done) => {
      fs.statfs(directory, done);
    });
    return bavail * bsize;
  }

  list(directory: string): Promise<string[]> {
    return retryWithoutDescriptor(() => fs.promises.readdir(directory));
  }

  async makeDirectory(directory: string): Promise<void> {
    const path = absolute(directory);
    const first = await fs.promises.mkdir(path, { recursive: true });
    if (first === undefined) return;
    // Fsync the parent of each new directory to make its directory entry durable.
    for (let made = path; made.length >= first.length; made = parentDirectory(made)) {
      await this.syncDirectory(parentDirectory(made));
    }
  }

  rename(from: string, to: string): Promise<void> {
    for (const path of [from, to]) this.#openFiles.evict(path);
    return fs.promises.rename(from, to);
  }

  link(path: string, name: string): Promise<void> {
    return fs.promises.link(path, name);
  }

  remove(path: string): Promise<void> {
    this.#openFiles.evict(path);
    return fs.promises.unlink(path);
  }

  removeDirectory(directory: string): Promise<void> {
    return fs.promises.rmdir(directory);
  }

  readAt(path: string, into: Uint8Array, position: number): Promise<number> {
    return reads.run(() =>
      this.#openFiles.read(path, (file) =>
        readFully({ read: (rest, at) => file.readNow(rest, at) }, into, position),
      ),
    );
  }

  readAtSync(path: string, into: Uint8Array, position: number): number {
    return withSpareDescriptor(() => {
      const fd = fs.openSync(path, 'r');
      try {
        return readFullySync(
          { readSync: (rest, at) => fs.readSync(fd, rest, 0, rest.length, at) },
          into,
          position,
        );
      } finally {
        fs.closeSync(fd);
      }
    });
  }

  async syncDirectory(directory: string): Promise<void> {
    const handle = await retryWithoutDescriptor(() => fs.promises.open(directory, 'r'));
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  }

  async readFile(path: string): Promise<Uint8Array | undefined> {
    try {
      return await retryWithoutDescriptor(() => fs.promises.readFile(path));
    } catch (error) {
      if (isMissing(error)) return undefined;
      throw error;
    }
  }

  writeFileDurably(path: string, bytes: Uint8Array): Promise<void> {
    return replaceFile(this, path, bytes);
  }
}

/**
 * Creates a `FileSystem` for the local disk.
 *
 * @param platform The platform whose durability rules apply to writes.
 */
export function createNodeFileSystem(platform: NodeJS.Platform = process.platform): FileSystem {
  reserveSpareDescriptor();
  return new NodeFileSystem(platform);
}
