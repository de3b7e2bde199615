/**
 * Detects a stalled disk. A broker with a stalled disk must not appear alive to its peers (B27). The broker first
 * stops acknowledging heartbeats. If the stall continues, the broker resigns as leader of all its Raft groups. It
 * announces the resignations so that followers do not wait for the heartbeat timeout.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerId } from '../../raft/types.js';
import type { BrokerOptions, BrokerDependencies } from '../base/broker-options.js';
import type { Clock } from '../base/clock.js';
import { type DiskSpace, diskSpaceOf } from './disk-space.js';
import { LIMITS } from '../base/limits.js';

/**
 * Latency threshold for a stalled disk. If a write is pending for longer, the broker resigns as leader of all its
 * Raft groups.
 */
export const DISK_STALL_MS = 500;
/**
 * Maximum bytes waiting to be written to disk, across all partitions. Above this limit, client writes are rejected.
 */
export const CLIENT_WRITE_BYTES_MAX = 134_217_728;
/**
 * Maximum write backlog for replication. Above this limit, the broker applies backpressure and stops reading
 * replicated entries from the network. The sum of this limit and `CLIENT_WRITE_BYTES_MAX` must stay below the
 * journal's limit on pending bytes.
 */
export const REPLICA_WRITE_BYTES_MAX = 134_217_728;
/** Polling interval while waiting for the write backlog to drain. */
export const WRITE_BACKLOG_POLL_MS = 5;

/** The writes that have been submitted to the journal but are not yet durable. */
export interface PendingWrites {
  /** Returns the submission time of the oldest pending write, or Infinity if no write is pending. */
  readonly oldestMs: () => number;
  /** Returns the total size of the pending writes. Writes stay in memory until they are on disk. */
  readonly bytes: () => number;
}

export class DiskMonitor {
  readonly #clock: Clock;
  readonly #pending: PendingWrites;
  readonly space: DiskSpace;
  readonly #onStalled: (pendingMs: number) => void;
  #oldestMs = Infinity;
  #lastBeatMs = 0;
  /** Age of the oldest pending write, excluding this process's event loop lag. */
  #pendingMs = 0;
  #stalled = false;

  constructor(
    clock: Clock,
    pending: PendingWrites,
    space: DiskSpace,
    onStalled: (pendingMs: number) => void,
  ) {
    this.#clock = clock;
    this.#pending = pending;
    this.space = space;
    this.#onStalled = onStalled;
  }

  /**
   * Rejects a client write if disk space is low or the broker's write backlog exceeds its memory limit.
   *
   * @throws BellwetherError DISK_FULL, BROKER_WRITE_BUFFER_FULL
   */
  checkWriteCapacity(broker: BrokerId): void {
    this.space.check(broker);
    const bytes = this.#pending.bytes();
    const bytesMax = Math.floor(this.space.backlogMax(CLIENT_WRITE_BYTES_MAX));
    if (bytes <= bytesMax) return;
    throw new BellwetherError(
      'BROKER_WRITE_BUFFER_FULL',
      `the write buffer of broker ${broker} is full: ${String(bytes)} bytes are waiting to be written to disk, and the limit is ${String(bytesMax)}`,
      { metadata: { broker, pending_bytes: String(bytes), pending_bytes_max: String(bytesMax) } },
    );
  }

  /**
   * Applies backpressure to replication. Returns undefined if the broker can accept more entries from leaders.
   * Otherwise returns a promise that resolves when the write backlog has drained below its limit.
   */
  caughtUp(): Promise<void> | undefined {
    const isCaughtUp = (): boolean => this.#pending.bytes() <= this.space.backlogMax(REPLICA_WRITE_BYTES_MAX);
    if (isCaughtUp()) return undefined;
    return new Promise((resolve) => {
      const poll = (): void => {
        if (isCaughtUp()) resolve();
        else this.#clock.schedule(WRITE_BACKLOG_POLL_MS, poll);
      };
      this.#clock.schedule(WRITE_BACKLOG_POLL_MS, poll);
    });
  }

  /** Whether a write has been pending for longer than `LIMITS.diskSlowMs`. */
  get isSlow(): boolean {
    return this.#pendingMs > LIMITS.diskSlowMs;
  }

  /**
   * Updates the stall detection. Called on each heartbeat tick.
   *
   * @param lagMs Event loop lag that delayed the tick.
   */
  beat(lagMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const oldestMs = this.#pending.oldestMs();
    const sinceBeatMs = nowMs - this.#lastBeatMs - Math.max(0, lagMs);
    if (oldestMs === Infinity) this.#pendingMs = 0;
    else if (oldestMs === this.#oldestMs) this.#pendingMs += Math.max(0, sinceBeatMs);
    else this.#pendingMs = Math.max(0, Math.min(nowMs - oldestMs, sinceBeatMs));
    this.#oldestMs = oldestMs;
    this.#lastBeatMs = nowMs;
    const stalled = this.#pendingMs > DISK_STALL_MS;
    if (stalled && !this.#stalled) this.#onStalled(this.#pendingMs);
    this.#stalled = stalled;
  }
}

export function createDiskMonitor(
  options: BrokerOptions,
  parts: BrokerDependencies,
  oldestMs: () => number,
  onStalled: (pendingMs: number) => void,
): DiskMonitor {
  const pending = { oldestMs, bytes: () => parts.journal.pendingBytes };
  return new DiskMonitor(parts.clock, pending, diskSpaceOf(options, parts), onStalled);
}
