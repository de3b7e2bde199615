/** What a page is told while it is open, as server-sent events (HTML Standard, section 9.2). */

import type { BellwetherClient, LeadershipChange } from '../client/index.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { ClusterMap } from '../service/cluster/cluster-map.js';

/**
 * Pause between two looks at the map. With each something is sent, if only a comment: a page that does not read is found out by
 * what it leaves unread.
 */
const LOOK_MS = 1_000;
/** The same where leadership has just moved: a broker may have died, and the map says so. */
const LOOK_AFTER_CHANGE_MS = 100;
/** How long a browser waits before it connects again. */
const RETRY_MS = 500;

export interface EventSources {
  readonly client: BellwetherClient;
  /** Changes of leadership behind this one; those to come where it is left out. */
  readonly afterSequence: number | undefined;
  readonly map: () => Promise<ClusterMap>;
  readonly signal: AbortSignal;
}

export async function* events(sources: EventSources): AsyncGenerator<string, void, undefined> {
  yield `retry: ${String(RETRY_MS)}\n\n`;
  try {
    yield* told(sources);
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
    const { reason, message } = error;
    yield event('error', { reason, message });
  }
}

async function* told({
  client,
  afterSequence,
  map,
  signal,
}: EventSources): AsyncGenerator<string, void, undefined> {
  const changes = new Awaited(client.watchLeadership({ afterSequence, signal }));
  let known = '';
  let lookAtMs = 0;
  while (!signal.aborted) {
    const nowMs = performance.now();
    if (nowMs >= lookAtMs) {
      // All pages look at the same time, and so at the same map.
      lookAtMs = nowMs - (nowMs % LOOK_MS) + LOOK_MS;
      const now = await map();
      const outline = outlineOf(now);
      yield outline === known ? ':\n\n' : event('map', now);
      known = outline;
    }
    const change = await changes.next(lookAtMs - performance.now());
    if (change === undefined) continue;
    lookAtMs = Math.min(lookAtMs, performance.now() + LOOK_AFTER_CHANGE_MS);
    yield `id: ${String(change.sequence)}\n${event('leadership', change)}`;
  }
}

function event(name: string, data: object): string {
  return `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
}

/** All of a map but what changes of leadership tell: of the leaders only whether there are any. */
function outlineOf({ brokers, alive, controller, topics }: ClusterMap): string {
  const outlines = topics.map(({ name, leaders, preferred }) => [
    name,
    preferred,
    leaders.map((leader) => (leader < 0 ? 0 : 1)),
  ]);
  return JSON.stringify([brokers, alive, controller, outlines]);
}

/** Changes that can be waited for again and again, each time for a while. */
class Awaited {
  readonly #changes: AsyncIterator<LeadershipChange>;
  #arrived: IteratorResult<LeadershipChange> | undefined;
  #failure: Error | undefined;
  #isAsked = false;
  #wake: () => void = () => undefined;

  constructor(changes: AsyncIterable<LeadershipChange>) {
    this.#changes = changes[Symbol.asyncIterator]();
  }

  /** Undefined where none came within `waitMs`. @throws BellwetherError as the watch does, or once the broker stops */
  async next(waitMs: number): Promise<LeadershipChange | undefined> {
    if (!this.#isAsked) this.#ask();
    if (this.#arrived === undefined && this.#failure === undefined) await this.#wait(waitMs);
    if (this.#failure !== undefined) throw this.#failure;
    const arrived = this.#arrived;
    if (arrived === undefined) return undefined;
    if (arrived.done === true) throw new BellwetherError('SHUTTING_DOWN', 'the broker of this console stops');
    this.#arrived = undefined;
    this.#isAsked = false;
    return arrived.value;
  }

  #ask(): void {
    this.#isAsked = true;
    this.#changes.next().then(
      (result) => {
        this.#arrived = result;
        this.#wake();
      },
      (error: unknown) => {
        this.#failure = error instanceof Error ? error : new Error(String(error));
        this.#wake();
      },
    );
  }

  #wait(waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, waitMs);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
