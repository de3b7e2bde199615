/** Caches open file handles for repeated reads. Opening and closing a file takes longer than reading one chunk. */

/** Maximum number of open files in the cache. The least recently used file is closed first. */
const FILES_MAX = 64;
/**
 * Idle timeout of a cached file handle. Handles are closed promptly because a deleted file occupies disk space
 * while it is open.
 */
const IDLE_MS = 1_000;

interface ReadFile {
  close(): Promise<void>;
}

interface Opened<F> {
  readonly file: Promise<F>;
  readers: number;
  readonly idle: NodeJS.Timeout;
}

export class OpenFileCache<F extends ReadFile> {
  readonly #open: (path: string) => Promise<F>;
  /** Open files by path, least recently used first. */
  readonly #opened = new Map<string, Opened<F>>();

  constructor(open: (path: string) => Promise<F>) {
    this.#open = open;
  }

  async read<T>(path: string, act: (file: F) => Promise<T>): Promise<T> {
    const opened = this.#take(path);
    opened.readers += 1;
    try {
      return await act(await opened.file);
    } catch (error) {
      this.evict(path);
      throw error;
    } finally {
      opened.readers -= 1;
      if (this.#opened.get(path) === opened) opened.idle.refresh();
      else this.#closeIfUnused(opened);
    }
  }

  /** Evicts `path` from the cache. Call this when the file is deleted, renamed or replaced. */
  evict(path: string): void {
    const opened = this.#opened.get(path);
    if (opened === undefined) return;
    this.#opened.delete(path);
    this.#closeIfUnused(opened);
  }

  #take(path: string): Opened<F> {
    const opened = this.#opened.get(path) ?? {
      file: this.#open(path),
      readers: 0,
      idle: setTimeout(() => this.evict(path), IDLE_MS).unref(),
    };
    this.#opened.delete(path);
    this.#opened.set(path, opened);
    const [oldest] = this.#opened.keys();
    if (this.#opened.size > FILES_MAX && oldest !== undefined) this.evict(oldest);
    return opened;
  }

  /**
   * Closes an evicted file if it has no reads in progress. Otherwise the file is closed when the last read
   * completes.
   */
  #closeIfUnused({ file, readers, idle }: Opened<F>): void {
    clearTimeout(idle);
    if (readers > 0) return;
    file.then((each) => each.close()).catch(() => undefined);
  }
}
