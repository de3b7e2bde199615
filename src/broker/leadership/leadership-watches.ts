/**
 * Streams the leadership history to watchers. Each watch stores only its position in the history and has no buffer,
 * so a slow watcher does not block other watchers. A watch fails if the history is trimmed past its position.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { ClusterChange } from '../../cluster/cluster-types.js';
import type { LeadershipChange } from '../../cluster/leadership-change.js';
import type { LeadershipHistoryView } from '../../cluster/leadership-history.js';

/** Maximum number of concurrent leadership watches per broker. */
const LEADERSHIP_WATCHES_MAX = 1_000;

/** The destination of a watch's events. */
export interface WatchSink {
  /** Whether the sink is applying backpressure. Call `Watch.resume` when the sink can accept events again. */
  readonly isFull: boolean;
  changed(change: LeadershipChange): void;
  /** Called when the watch fails. No further events follow. */
  ended(error: BellwetherError): void;
}

export interface WatchRequest {
  /** Topics to watch. An empty list selects all topics. */
  readonly topics: readonly string[];
  /** Exclusive start position, as a sequence number. If undefined, only new leader changes are sent. */
  readonly afterSequence: number | undefined;
}

/** An active leadership watch. */
export interface Watch {
  /** Start position of the watch. Only changes with a higher sequence number are sent. */
  readonly position: number;
  /**
   * Latest sequence number in the history when the watch was created. The value is lower than `position` if the
   * client is ahead of this broker.
   */
  readonly lastSequence: number;
  /** Sends pending changes until the sink is full. The first call starts the watch. */
  resume(): void;
  /** Stops the watch without notifying the sink. */
  stop(): void;
}

interface Watcher {
  readonly topics: ReadonlySet<string>;
  readonly sink: WatchSink;
  readonly position: number;
  /** Sequence number of the last change that was sent or filtered out. */
  sequence: number;
}

export class LeadershipWatches {
  readonly #history: () => LeadershipHistoryView;
  readonly #watchers = new Set<Watcher>();
  #closedBy: BellwetherError | undefined;

  constructor(history: () => LeadershipHistoryView) {
    this.#history = history;
  }

  get count(): number {
    return this.#watchers.size;
  }

  /**
   * Creates a watch that starts after `afterSequence`, or after the latest change by default. `afterSequence` may
   * be beyond the end of the local history, because the client may have read from a broker with newer metadata.
   *
   * @throws BellwetherError HISTORY_TRIMMED, TOO_MANY_WATCHES, or the error that was passed to `end`
   */
  watch({ topics, afterSequence }: WatchRequest, sink: WatchSink): Watch {
    if (this.#closedBy !== undefined) throw this.#closedBy;
    const { trimmedSequence, lastSequence } = this.#history();
    const position = afterSequence ?? lastSequence;
    if (position < trimmedSequence) throw historyTrimmed(position, trimmedSequence);
    if (this.#watchers.size >= LEADERSHIP_WATCHES_MAX) throw tooManyWatches();
    const watcher = { topics: new Set(topics), sink, position, sequence: position };
    this.#watchers.add(watcher);
    return {
      position,
      lastSequence,
      resume: () => {
        this.#send(watcher);
      },
      stop: () => {
        this.#watchers.delete(watcher);
      },
    };
  }

  /** Sends newly applied leader changes to the watchers. */
  changed(changes: readonly ClusterChange[]): void {
    for (const change of changes) {
      if (change.kind !== 'leadershipRecorded') continue;
      for (const watcher of [...this.#watchers]) {
        for (const known of change.leadership) this.#update(watcher, known);
        this.#send(watcher);
      }
    }
  }

  /** Sends pending changes to the watchers after the cluster metadata was restored from a snapshot. */
  restored(): void {
    for (const watcher of [...this.#watchers]) this.#send(watcher);
  }

  /** Fails all current and future watches with `error`. Called when the broker stops. */
  end(error: BellwetherError): void {
    this.#closedBy = error;
    for (const { sink } of this.#watchers) sink.ended(error);
    this.#watchers.clear();
  }

  /**
   * Sends an updated version of a leader change that the watcher has already received. Skips the update if the sink
   * is full.
   */
  #update({ topics, sink, position, sequence }: Watcher, change: LeadershipChange): void {
    if (change.sequence <= position || change.sequence > sequence || sink.isFull) return;
    if (topics.size === 0 || topics.has(change.topic)) sink.changed(change);
  }

  #send(watcher: Watcher): void {
    const { topics, sink } = watcher;
    const history = this.#history();
    while (this.#watchers.has(watcher) && !sink.isFull && watcher.sequence < history.lastSequence) {
      if (watcher.sequence < history.trimmedSequence) {
        this.#watchers.delete(watcher);
        sink.ended(tooSlow(watcher.sequence, history.trimmedSequence));
        return;
      }
      watcher.sequence += 1;
      const change = history.at(watcher.sequence);
      if (change === undefined) continue;
      if (topics.size === 0 || topics.has(change.topic)) sink.changed(change);
    }
  }
}

/** Returns an error message hint that explains how to restart the watch from the oldest available position. */
function restartHint(trimmed: number): string {
  return `restart the watch after sequence number ${String(trimmed)}: watch --after ${String(trimmed)} (after_sequence ${String(trimmed)})`;
}

function historyTrimmed(position: number, trimmed: number): BellwetherError {
  return new BellwetherError(
    'HISTORY_TRIMMED',
    `the leadership history has been trimmed past sequence number ${String(position)}; ${restartHint(trimmed)}`,
    { metadata: { after_sequence: String(position), trimmed_sequence: String(trimmed) } },
  );
}

function tooSlow(sequence: number, trimmed: number): BellwetherError {
  return new BellwetherError(
    'WATCH_TOO_SLOW',
    `the watch fell behind at sequence number ${String(sequence)}, and the next changes have been trimmed from the leadership history; ${restartHint(trimmed)}`,
    { metadata: { sequence: String(sequence), trimmed_sequence: String(trimmed) } },
  );
}

function tooManyWatches(): BellwetherError {
  const max = String(LEADERSHIP_WATCHES_MAX);
  return new BellwetherError(
    'TOO_MANY_WATCHES',
    `this broker has reached its limit of ${max} leadership watches`,
    {
      metadata: { watches_max: max },
    },
  );
}
