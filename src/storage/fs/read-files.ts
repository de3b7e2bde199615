/** Keeps files open that are being read piece by piece: to open and close one takes longer than to read a piece of it. */

/** Files kept open; the one that was used least lately is closed first. */
const FILES_MAX = 64;
/** How long a file stays open that nobody reads. A removed one takes room on the disk until then. */
const IDLE_MS = 1_000;

interface ReadFile {
  close(): Promise<void>;
}

interface Opened<F> {
  readonly file: Promise<F>;
  readers: number;
  readonly idle: NodeJS.Timeout;
}

export class ReadFiles<F extends ReadFile> {
  readonly #open: (path: string) => Promise<F>;
  /** Least lately used first. */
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
      this.forget(path);
      throw error;
    } finally {
      opened.readers -= 1;
      if (this.#opened.get(path) === opened) opened.idle.refresh();
      else this.#closeUnread(opened);
    }
  }

  /** Another file may have this name from now on, or none. */
  forget(path: string): void {
    const opened = this.#opened.get(path);
    if (opened === undefined) return;
    this.#opened.delete(path);
    this.#closeUnread(opened);
  }

  #take(path: string): Opened<F> {
    const opened = this.#opened.get(path) ?? {
      file: this.#open(path),
      readers: 0,
      idle: setTimeout(() => this.forget(path), IDLE_MS).unref(),
    };
    this.#opened.delete(path);
    this.#opened.set(path, opened);
    const [oldest] = this.#opened.keys();
    if (this.#opened.size > FILES_MAX && oldest !== undefined) this.forget(oldest);
    return opened;
  }

  /** Whoever reads it still closes it in the end. */
  #closeUnread({ file, readers, idle }: Opened<F>): void {
    clearTimeout(idle);
    if (readers > 0) return;
    file.then((each) => each.close()).catch(() => undefined);
  }
}
