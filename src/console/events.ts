/**
 * Streams leader changes and cluster map updates to an open page as server-sent events (HTML Standard, section
 * 9.2).
 */

import type { BellwetherClient, LeadershipChange } from '../client/index.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { ClusterMap } from '../service/cluster/cluster-map.js';

/**
 * Interval between checks of the cluster map. Each check sends either the map or a keepalive comment. If a client
 * stops reading, this data accumulates and the server detects the stalled client.
 */
const MAP_CHECK_INTERVAL_MS = 1_000;
/**
 * Maximum delay between a leader change and the next check of the cluster map. A leader change may indicate a
 * broker failure, and only the map shows broker failures.
 */
const MAP_CHECK_AFTER_CHANGE_MS = 100;
/** Time that the browser waits before it reconnects. */
const RETRY_MS = 500;

export interface EventSources {
  readonly client: BellwetherClient;
  /**
   * The stream starts with the first leader change after this sequence number. If undefined, only future changes
   * are streamed.
   */
  readonly afterSequence: number | undefined;
  readonly map: () => Promise<ClusterMap>;
  readonly signal: AbortSignal;
}

export async function* events(sources: EventSources): AsyncGenerator<string, void, undefined> {
  yield `retry: ${String(RETRY_MS)}\n\n`;
  try {
    yield* clusterEvents(sources);
  } catch (error) {
    if (!(error instanceof BellwetherError)) throw error;
    const { reason, message } = error;
    yield event('error', { reason, message });
  }
}

async function* clusterEvents({
  client,
  afterSequence,
  map,
  signal,
}: EventSources): AsyncGenerator<string, void, undefined> {
  const changes = new ChangePoller(client.watchLeadership({ afterSequence, signal }));
  let known = '';
  let checkAtMs = 0;
  while (!signal.aborted) {
    const nowMs = performance.now();
    if (nowMs >= checkAtMs) {
      // Align the checks of all streams to the same instant, so that they can share one cached map.
      checkAtMs = nowMs - (nowMs % MAP_CHECK_INTERVAL_MS) + MAP_CHECK_INTERVAL_MS;
      const now = await map();
      const fingerprint = fingerprintOf(now);
      yield fingerprint === known ? ':\n\n' : event('map', now);
      known = fingerprint;
    }
    const change = await changes.next(checkAtMs - performance.now());
    if (change === undefined) continue;
    checkAtMs = Math.min(checkAtMs, performance.now() + MAP_CHECK_AFTER_CHANGE_MS);
    yield `id: ${String(change.sequence)}\n${event('leadership', change)}`;
  }
}

function event(name: string, data: object): string {
  return `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
}

/**
 * Returns a fingerprint for detecting changes to the cluster map. The fingerprint includes whether each partition
 * has a leader. It excludes the leader's ID, because leader change events already report that ID.
 */
function fingerprintOf({ brokers, alive, controller, topics }: ClusterMap): string {
  const outlines = topics.map(({ name, leaders, preferred }) => [
    name,
    preferred,
    leaders.map((leader) => (leader < 0 ? 0 : 1)),
  ]);
  return JSON.stringify([brokers, alive, controller, outlines]);
}

/** Polls a stream of leader changes with a timeout. A timeout does not cause a change to be lost. */
class ChangePoller {
  readonly #changes: AsyncIterator<LeadershipChange>;
  #arrived: IteratorResult<LeadershipChange> | undefined;
  #failure: Error | undefined;
  #isPending = false;
  #wake: () => void = () => undefined;

  constructor(changes: AsyncIterable<LeadershipChange>) {
    this.#changes = changes[Symbol.asyncIterator]();
  }

  /**
   * Returns the next leader change, or undefined if none arrives within `waitMs`.
   * @throws BellwetherError if the leadership watch fails, or SHUTTING_DOWN if the broker is stopping.
   */
  async next(waitMs: number): Promise<LeadershipChange | undefined> {
    if (!this.#isPending) this.#requestNext();
    if (this.#arrived === undefined && this.#failure === undefined) await this.#wait(waitMs);
    if (this.#failure !== undefined) throw this.#failure;
    const arrived = this.#arrived;
    if (arrived === undefined) return undefined;
    if (arrived.done === true)
      throw new BellwetherError('SHUTTING_DOWN', 'the broker that serves this console is shutting down');
    this.#arrived = undefined;
    this.#isPending = false;
    return arrived.value;
  }

  #requestNext(): void {
    this.#isPending = true;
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
