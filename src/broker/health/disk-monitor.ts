/**
 * Detects a stalled disk. A broker whose disk is much slower than its peers' disks must not appear alive (B27). The
 * broker first declines heartbeats. If the stall continues, the broker resigns as leader of all its Raft groups.
 *
 * While the peers' disks are slow too, the broker keeps its leaderships up to the maximum disk timeout.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerId } from '../../raft/types.js';
import type { BrokerDependencies, BrokerOptions, FailureTimeouts } from '../base/broker-options.js';
import type { Clock } from '../base/clock.js';
import { type DiskSpace, diskSpaceOf } from './disk-space.js';
import type { MemoryBudget } from '../../base/memory-pool.js';

/** Fraction of the disk timeout after which the broker declines heartbeats. */
const SLOW_FRACTION = 0.6;
/**
 * Maximum write backlog, across all partitions, at which client writes are accepted. Above the same backlog, the broker
 * stops reading appends from its peers. A memory pool below the default size lowers the limit.
 */
export const CLIENT_WRITE_BYTES_MAX = 134_217_728;
/** Polling interval while waiting for the write backlog to drain. */
export const WRITE_BACKLOG_POLL_MS = 5;

/** The writes that have been submitted to the journal but are not yet durable. */
export interface PendingWrites {
  /** Returns the submission time of the oldest pending write, or Infinity if no write is pending. */
  readonly oldestMs: () => number;
  /** Returns the total size of the pending writes. Writes stay in memory until they are on disk. */
  readonly bytes: () => number;
  /** Returns the duration of the last completed write. */
  readonly lastLatencyMs: () => number;
}

/** Decides how long a disk write may take. */
export interface DiskPolicy {
  readonly bounds: FailureTimeouts;
  readonly budget: MemoryBudget;
  /** Returns the disk timeout that the current load and round-trip time call for, before the bounds are applied. */
  timeoutMs(): number;
  arePeerDisksFaster(pendingMs: number): boolean;
}

export class DiskMonitor {
  readonly #clock: Clock;
  readonly #pending: PendingWrites;
  readonly space: DiskSpace;
  readonly #onStalled: (pendingMs: number) => void;
  readonly #policy: DiskPolicy;
  readonly #backlogBytesMax: number;
  #oldestMs = Infinity;
  #lastBeatMs = 0;
  /** Age of the oldest pending write, excluding this process's event loop lag. */
  #pendingMs = 0;
  /** The part of `#pendingMs` for which the peers' disks have been much faster. */
  #outlierMs = 0;
  #isSlow = false;
  #stalled = false;

  constructor(
    clock: Clock,
    pending: PendingWrites,
    space: DiskSpace,
    onStalled: (pendingMs: number) => void,
    policy: DiskPolicy,
  ) {
    this.#policy = policy;
    // Writes are accepted until the limit is exceeded, so half of the budget is left for those already in flight.
    this.#backlogBytesMax = Math.min(CLIENT_WRITE_BYTES_MAX, policy.budget.limitBytes / 2);
    policy.budget.measureWith(pending.bytes);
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
    const bytesMax = Math.floor(this.space.backlogMax(this.#backlogBytesMax));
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
    const isCaughtUp = (): boolean => this.#pending.bytes() <= this.space.backlogMax(this.#backlogBytesMax);
    if (isCaughtUp()) return undefined;
    return new Promise((resolve) => {
      const poll = (): void => {
        if (isCaughtUp()) resolve();
        else this.#clock.schedule(WRITE_BACKLOG_POLL_MS, poll);
      };
      this.#clock.schedule(WRITE_BACKLOG_POLL_MS, poll);
    });
  }

  /** Whether the disk is so slow that the broker declines heartbeats. */
  get isSlow(): boolean {
    return this.#isSlow;
  }

  /** Duration of the last write, or the age of the oldest pending write if that is greater. */
  get latencyMs(): number {
    return Math.max(this.#pending.lastLatencyMs(), this.#clock.monotonicMs() - this.#pending.oldestMs());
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
    const isSameWrite = oldestMs === this.#oldestMs;
    const addedMs = Math.max(0, Math.min(nowMs - oldestMs, sinceBeatMs));
    this.#oldestMs = oldestMs;
    this.#lastBeatMs = nowMs;
    const { diskMsMin, diskMsMax } = this.#policy.bounds;
    const timeoutMs = Math.min(diskMsMax, Math.max(diskMsMin, this.#policy.timeoutMs()));
    this.#pendingMs = (isSameWrite ? this.#pendingMs : 0) + addedMs;
    const isOutlier = this.#policy.arePeerDisksFaster(Math.max(this.#pendingMs, SLOW_FRACTION * timeoutMs));
    this.#outlierMs = isOutlier ? (isSameWrite ? this.#outlierMs : 0) + addedMs : 0;
    // Peers stop reporting faster disks if their links go down, so a stall that has been detected lasts until the write ends.
    const exceeds = (fraction: number): boolean =>
      this.#outlierMs > fraction * timeoutMs || this.#pendingMs > diskMsMax - (1 - fraction) * diskMsMin;
    this.#isSlow = exceeds(SLOW_FRACTION) || (this.#isSlow && isSameWrite);
    const stalled = exceeds(1) || (this.#stalled && isSameWrite);
    if (stalled && !this.#stalled) this.#onStalled(this.#pendingMs);
    this.#stalled = stalled;
  }
}

export function createDiskMonitor(
  options: BrokerOptions,
  parts: BrokerDependencies,
  writes: Omit<PendingWrites, 'bytes'>,
  onStalled: (pendingMs: number) => void,
  policy: DiskPolicy,
): DiskMonitor {
  const pending = { ...writes, bytes: () => parts.journal.pendingBytes };
  return new DiskMonitor(parts.clock, pending, diskSpaceOf(options, parts), onStalled, policy);
}
