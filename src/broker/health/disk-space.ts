/**
 * Monitors free disk space and rejects produce requests when free space falls below a reserve. The reserve leaves
 * room to persist votes, leader changes and deletions. A broker with a full disk therefore keeps serving reads and
 * recovers without intervention.
 *
 * RabbitMQ and Redpanda also block producers when free disk space is low.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerId } from '../../raft/types.js';
import type { BrokerOptions, BrokerDependencies } from '../base/broker-options.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';

/**
 * Minimum value of the write backlog limit, regardless of free disk space. The ballast file (preallocated emergency
 * space) is large enough to absorb a backlog of this size.
 */
export const WRITE_BACKLOG_BYTES_MIN = 4_194_304;
/** Interval between free space checks while free space is close to the reserve. */
export const DISK_SPACE_CHECK_INTERVAL_MS = 200;
/** Interval between free space checks while free space is far above the reserve (see `AMPLE_RESERVE_MULTIPLE`). */
export const AMPLE_SPACE_CHECK_INTERVAL_MS = 1_000;
/** Minimum interval between attempts to reclaim the space of deleted data while disk space is low. */
export const RECLAIM_SPACE_INTERVAL_MS = 5_000;

/**
 * Threshold for ample free space, as a multiple of the reserve. Free space must also be at least
 * `AMPLE_FREE_BYTES`.
 */
const AMPLE_RESERVE_MULTIPLE = 4;
const AMPLE_FREE_BYTES = 1_073_741_824;
/** Divisor for the write backlog limit: (free space - `requiredFreeBytes`) / `BACKLOG_DIVISOR`. */
const BACKLOG_DIVISOR = 8;

/** The storage operations that disk space monitoring depends on. */
export interface DiskSpaceSource {
  /** Returns the free space on the data directory's disk. Rejects if the free space cannot be determined. */
  readonly freeBytes: () => Promise<number>;
  /** Returns whether a write has run out of disk space. The flag stays set until `reportFreeSpace` is called. */
  readonly isFull: () => boolean;
  /** Returns the number of bytes that remain to be allocated for the ballast file. */
  readonly ballastMissingBytes: () => number;
  /** Reports the free space to the journal. The argument is undefined if free space is ample. */
  readonly reportFreeSpace: (freeBytes: number | undefined) => void;
  /** Deletes obsolete files as soon as possible. */
  readonly reclaimSpace: () => void;
  /** Allocates the next part of the ballast file. */
  readonly growBallast: () => void;
}

export class DiskSpace {
  readonly #clock: Clock;
  readonly #source: DiskSpaceSource;
  readonly #reserveBytes: number;
  readonly #log: (message: string, fields: Readonly<Record<string, unknown>>) => void;
  #freeBytes = Infinity;
  #firstCheck = Promise.resolve();
  #isLow = false;
  #onLowSpace: (() => void) | undefined;
  #lastReclaimMs = -Infinity;
  #cancel: (() => void) | undefined;

  /**
   * @param reserveBytes Minimum free space for accepting records. After the broker starts rejecting records, it
   * resumes when free space reaches 125% of this value.
   */
  constructor(
    clock: Clock,
    source: DiskSpaceSource,
    reserveBytes: number,
    log: (message: string, fields: Readonly<Record<string, unknown>>) => void,
  ) {
    this.#clock = clock;
    this.#source = source;
    this.#reserveBytes = reserveBytes;
    this.#log = log;
  }

  start(): void {
    this.#cancel = () => undefined;
    this.#firstCheck = this.#poll();
  }

  /** Resolves when the free space has been measured for the first time. */
  get firstCheck(): Promise<void> {
    return this.#firstCheck;
  }

  #scheduleCheck(pauseMs: number): void {
    this.#cancel = this.#clock.schedule(pauseMs, () => void this.#poll());
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  /** Free disk space at the last check, or Infinity if the free space is unknown. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** Whether disk space is so low that records are rejected. */
  get isLow(): boolean {
    return this.#isLow || this.#source.isFull();
  }

  /** Sets the callback that runs whenever a periodic check detects low disk space. */
  onLowSpace(act: () => void): void {
    this.#onLowSpace = act;
  }

  /**
   * Rejects a write if disk space is low.
   *
   * @throws BellwetherError DISK_FULL
   */
  check(broker: BrokerId): void {
    if (!this.isLow) return;
    const [free, reserve] = [String(this.#freeBytes), String(this.requiredFreeBytes)];
    throw new BellwetherError(
      'DISK_FULL',
      `the disk of broker ${broker} is full: ${free} bytes are free and ${reserve} bytes are reserved`,
      { metadata: { broker, free_bytes: free, reserve_bytes: reserve } },
    );
  }

  /**
   * Returns the current limit on the write backlog, at most `bytesMax`. The limit shrinks as free space approaches
   * the reserve. This leaves room for in-flight writes when the broker starts rejecting records, even if several
   * brokers share the disk.
   */
  backlogMax(bytesMax: number): number {
    const allowedBytes = (this.#freeBytes - this.requiredFreeBytes) / BACKLOG_DIVISOR;
    return Math.min(bytesMax, Math.max(WRITE_BACKLOG_BYTES_MIN, allowedBytes));
  }

  /** Free space required to accept records: the reserve plus the unallocated part of the ballast file. */
  get requiredFreeBytes(): number {
    return this.#reserveBytes + this.#source.ballastMissingBytes();
  }

  async #poll(): Promise<void> {
    // If free space cannot be determined, a full disk is detected when a write fails.
    this.#freeBytes = await this.#source.freeBytes().catch(() => Infinity);
    if (this.#cancel === undefined) return;
    const wantedBytes = this.requiredFreeBytes + (this.#isLow ? this.#reserveBytes / 4 : 0);
    const isLow = this.#source.isFull() || this.#freeBytes < wantedBytes;
    if (isLow !== this.#isLow) {
      const message = isLow
        ? 'the disk is full: rejecting produce requests'
        : 'disk space is available again';
      this.#log(message, { freeBytes: this.#freeBytes, reserveBytes: this.requiredFreeBytes });
    }
    const isAmple =
      !isLow && this.#freeBytes >= Math.max(AMPLE_RESERVE_MULTIPLE * this.#reserveBytes, AMPLE_FREE_BYTES);
    this.#source.reportFreeSpace(isAmple ? undefined : this.#freeBytes);
    this.#isLow = isLow;
    const nowMs = this.#clock.monotonicMs();
    if (isLow && nowMs - this.#lastReclaimMs >= RECLAIM_SPACE_INTERVAL_MS) {
      this.#lastReclaimMs = nowMs;
      this.#source.reclaimSpace();
    }
    if (isLow) this.#onLowSpace?.();
    else this.#source.growBallast();
    this.#scheduleCheck(isAmple ? AMPLE_SPACE_CHECK_INTERVAL_MS : DISK_SPACE_CHECK_INTERVAL_MS);
  }
}

export function diskSpaceOf({ diskReserveBytes }: BrokerOptions, parts: BrokerDependencies): DiskSpace {
  const { clock, journal, log, freeBytes = () => Promise.resolve(Infinity) } = parts;
  const source: DiskSpaceSource = {
    freeBytes,
    isFull: () => journal.isFull,
    ballastMissingBytes: () => journal.ballastMissing,
    reportFreeSpace: (freeBytes: number | undefined) => {
      journal.reportFreeSpace(freeBytes);
    },
    reclaimSpace: () => {
      journal.reclaimSpace();
    },
    growBallast: () => {
      journal.growBallast();
    },
  };
  const reserveBytes = diskReserveBytes ?? LIMITS.diskReserveBytes;
  return new DiskSpace(clock, source, reserveBytes, (message, fields) => {
    log(message, fields, 'warn');
  });
}
