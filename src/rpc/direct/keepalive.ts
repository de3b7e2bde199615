/**
 * Detects an inter-broker connection that silently drops all packets, so that it can be replaced.
 *
 * Closing a connection can cause an election, and that decision belongs to the failure detector
 * (broker/peers/liveness.ts). The owner of the connection therefore decides which silent intervals count. Silence is
 * measured in timer intervals instead of elapsed time, so that a pause of this process counts as one interval at most.
 */

export const KEEPALIVE_INTERVAL_MS = 1_000;
/** The connection is closed when more than this many intervals have counted since data last arrived. */
export const SILENT_INTERVALS_MAX = 3;

export interface KeepaliveEvents {
  /** Called once per interval. Returns whether silence in that interval indicates a broken connection. */
  countsSilence(): boolean;
  /** Called once per interval, unless the keepalive expires. */
  ping?(): void;
  expired(): void;
}

export class Keepalive {
  readonly #events: KeepaliveEvents;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #silentIntervals = 0;

  constructor(events: KeepaliveEvents) {
    this.#events = events;
  }

  /** Records that data arrived. The first call starts the timer. Until then, the connect timeout applies. */
  received(): void {
    this.#silentIntervals = 0;
    if (!this.#isStopped) this.#timer ??= setInterval(() => this.#check(), KEEPALIVE_INTERVAL_MS).unref();
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
  }

  #check(): void {
    if (this.#events.countsSilence()) this.#silentIntervals += 1;
    if (this.#silentIntervals > SILENT_INTERVALS_MAX) this.#events.expired();
    else this.#events.ping?.();
  }
}
