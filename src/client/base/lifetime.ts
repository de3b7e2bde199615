/** The life of one client or of one watch: what is under way registers here, so that close() ends it at once. */
import { BellwetherError } from '../../errors/bellwether-error.js';

/** From connect() to close(), or a part of that. */
export class Lifetime {
  readonly #cancels = new Set<() => void>();
  #closed = false;

  get closed(): boolean {
    return this.#closed;
  }

  /** @throws BellwetherError CLIENT_CLOSED once the client is closed; nothing was sent then. */
  check(): void {
    if (this.#closed) throw closedError();
  }

  /** Runs `cancel` when the client closes. Returns what takes it back. */
  onClose(cancel: () => void): () => void {
    this.#cancels.add(cancel);
    return () => this.#cancels.delete(cancel);
  }

  /** A part of this life, which ends with it, when `signal` aborts, or by its own close(). */
  within(signal: AbortSignal | undefined): Lifetime {
    const part = new Lifetime();
    const end = (): void => part.close();
    if (this.#closed || signal?.aborted === true) {
      end();
      return part;
    }
    const forget = this.onClose(end);
    const forgetSignal = signal === undefined ? undefined : onAbort(signal, end);
    part.onClose(() => {
      forget();
      forgetSignal?.();
    });
    return part;
  }

  /** As `work`, but rejects when this life ends before it. */
  whileOpen<Result>(work: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const forget = this.onClose(() => reject(closedError()));
      void work.finally(forget).then(resolve, reject);
    });
  }

  /** Resolves after `pauseMs`, or at once when the client closes. Leaves no timer behind. */
  sleep(pauseMs: number): Promise<void> {
    if (this.#closed) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        forget();
        resolve();
      };
      const timer = setTimeout(wake, pauseMs);
      const forget = this.onClose(wake);
    });
  }

  /** Calls `work` after `delayMs`, unless this life ends before. Returns what takes it back. */
  after(delayMs: number, work: () => void): () => void {
    const timer = setTimeout(() => {
      forget();
      work();
    }, delayMs);
    const forget = this.onClose(() => clearTimeout(timer));
    return () => {
      clearTimeout(timer);
      forget();
    };
  }

  /** Calls `work` again and again, until this life ends. */
  every(intervalMs: number, work: () => void): void {
    const timer = setInterval(work, intervalMs);
    this.onClose(() => clearInterval(timer));
  }

  /** Ends everything that is registered. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const cancel of [...this.#cancels]) cancel();
    this.#cancels.clear();
  }
}

/** What waits for each signal: with a listener for each part of a client Node would warn of a leak after ten. */
const waitingFor = new WeakMap<AbortSignal, Waiting>();

interface Waiting {
  readonly works: Set<() => void>;
  readonly abort: () => void;
}

function onAbort(signal: AbortSignal, work: () => void): () => void {
  const waiting = waitingFor.get(signal) ?? listened(signal);
  waiting.works.add(work);
  return () => {
    waiting.works.delete(work);
    if (waiting.works.size > 0) return;
    signal.removeEventListener('abort', waiting.abort);
    waitingFor.delete(signal);
  };
}

function listened(signal: AbortSignal): Waiting {
  const works = new Set<() => void>();
  const abort = (): void => {
    for (const work of [...works]) work();
  };
  const waiting = { works, abort };
  waitingFor.set(signal, waiting);
  signal.addEventListener('abort', abort, { once: true });
  return waiting;
}

/** Of what had not been sent when the client, or what `what` names, was closed. */
export function closedError(what = 'client'): BellwetherError {
  return new BellwetherError('CLIENT_CLOSED', `the ${what} is closed`);
}
