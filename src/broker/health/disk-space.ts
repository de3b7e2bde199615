/**
 * Monitors free disk space and rejects produce requests when it falls below a reserve. The reserve lets a broker
 * with a full disk still vote, lead and persist deletions, so it keeps serving reads and recovers without
 * intervention.
 *
 * RabbitMQ and Redpanda also block producers when free disk space is low.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerId } from '../../raft/types.js';
import type { BrokerOptions, BrokerParts } from '../base/broker-options.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';

/**
 * Lower bound of the write backlog limit, regardless of free disk space. The ballast file is large enough to absorb
 * this backlog.
 */
export const SHORT_DISK_BACKLOG_BYTES = 4_194_304;
/** Interval between free space checks while free space is close to the reserve. */
export const DISK_SPACE_LOOK_MS = 200;
/** Interval between free space checks while free space is ample (see `AMPLE_RESERVE_MULTIPLE`). */
export const DISK_SPACE_RARE_LOOK_MS = 1_000;
/** Minimum interval between attempts to reclaim the space of deleted data while disk space is low. */
export const MAKE_ROOM_MS = 5_000;

/** Free space is ample if it is at least this multiple of the reserve and at least `AMPLE_FREE_BYTES`. */
const PLENTY_RESERVES = 4;
const PLENTY_BYTES = 1_073_741_824;
/** A broker's write backlog is limited to the free space above the reserve, divided by this number. */
const BACKLOG_SHARE = 8;

/** The storage operations that disk space monitoring depends on. */
export interface DiskRoom {
  /** Returns the free space on the data directory's disk. Rejects if it cannot be determined. */
  readonly freeBytes: () => Promise<number>;
  /**
   * Returns whether a write has run out of disk space. It remains true after that write until `reportFreeSpace` is
   * called.
   */
  readonly isFull: () => boolean;
  /** Returns the number of bytes of the ballast file that are not allocated yet. */
  readonly missingBytes: () => number;
  /** Reports the free space to the journal. The argument is undefined if free space is ample. */
  readonly tight: (freeBytes: number | undefined) => void;
  /** Deletes obsolete files as soon as possible. */
  readonly makeRoom: () => void;
  /** Allocates the next part of the ballast file. */
  readonly stockUp: () => void;
}

export class DiskSpace {
  readonly #clock: Clock;
  readonly #room: DiskRoom;
  readonly #reserveBytes: number;
  readonly #log: (message: string, facts: Readonly<Record<string, unknown>>) => void;
  #freeBytes = Infinity;
  #firstCheck = Promise.resolve();
  #isShort = false;
  #whileShort: (() => void) | undefined;
  #roomMadeMs = -Infinity;
  #cancel: (() => void) | undefined;

  /**
   * @param reserveBytes Free space below which records are rejected. They are accepted again at 125% of this value.
   */
  constructor(
    clock: Clock,
    room: DiskRoom,
    reserveBytes: number,
    log: (message: string, facts: Readonly<Record<string, unknown>>) => void,
  ) {
    this.#clock = clock;
    this.#room = room;
    this.#reserveBytes = reserveBytes;
    this.#log = log;
  }

  start(): void {
    this.#cancel = () => undefined;
    this.#firstCheck = this.#look();
  }

  /** Resolves when the free space has been measured for the first time. */
  get firstCheck(): Promise<void> {
    return this.#firstCheck;
  }

  #lookIn(pauseMs: number): void {
    this.#cancel = this.#clock.schedule(pauseMs, () => void this.#look());
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  /** Free space at the last check, or Infinity if it cannot be determined. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** Whether disk space is so low that records are rejected. */
  get isShort(): boolean {
    return this.#isShort || this.#room.isFull();
  }

  /** Sets the callback that runs after each check that finds disk space low. */
  whileShort(act: () => void): void {
    this.#whileShort = act;
  }

  /**
   * Rejects a write if disk space is low.
   *
   * @throws BellwetherError DISK_FULL
   */
  check(broker: BrokerId): void {
    if (!this.isShort) return;
    const [free, reserve] = [String(this.#freeBytes), String(this.keptBytes)];
    throw new BellwetherError(
      'DISK_FULL',
      `the disk of broker ${broker} is full: ${free} bytes are free and ${reserve} bytes are reserved`,
      { metadata: { broker, free_bytes: free, reserve_bytes: reserve } },
    );
  }

  /**
   * Returns the current limit on bytes waiting to be written to disk, at most `bytesMax`. The limit shrinks as free
   * space approaches the reserve, so that in-flight writes still fit when the broker starts rejecting records, even
   * if several brokers share the disk.
   */
  backlogMax(bytesMax: number): number {
    const share = (this.#freeBytes - this.keptBytes) / BACKLOG_SHARE;
    return Math.min(bytesMax, Math.max(SHORT_DISK_BACKLOG_BYTES, share));
  }

  /** Free space required to accept records: the reserve plus the unallocated part of the ballast file. */
  get keptBytes(): number {
    return this.#reserveBytes + this.#room.missingBytes();
  }

  async #look(): Promise<void> {
    // If free space cannot be determined, a full disk is detected when a write fails.
    this.#freeBytes = await this.#room.freeBytes().catch(() => Infinity);
    if (this.#cancel === undefined) return;
    const wantedBytes = this.keptBytes + (this.#isShort ? this.#reserveBytes / 4 : 0);
    const isShort = this.#room.isFull() || this.#freeBytes < wantedBytes;
    if (isShort !== this.#isShort) {
      const message = isShort
        ? 'the disk is full: rejecting produce requests'
        : 'disk space is available again';
      this.#log(message, { freeBytes: this.#freeBytes, reserveBytes: this.keptBytes });
    }
    const isPlenty =
      !isShort && this.#freeBytes >= Math.max(PLENTY_RESERVES * this.#reserveBytes, PLENTY_BYTES);
    this.#room.tight(isPlenty ? undefined : this.#freeBytes);
    this.#isShort = isShort;
    const nowMs = this.#clock.monotonicMs();
    if (isShort && nowMs - this.#roomMadeMs >= MAKE_ROOM_MS) {
      this.#roomMadeMs = nowMs;
      this.#room.makeRoom();
    }
    if (isShort) this.#whileShort?.();
    else this.#room.stockUp();
    this.#lookIn(isPlenty ? DISK_SPACE_RARE_LOOK_MS : DISK_SPACE_LOOK_MS);
  }
}

export function diskSpaceOf({ diskReserveBytes }: BrokerOptions, parts: BrokerParts): DiskSpace {
  const { clock, journal, log, freeBytes = () => Promise.resolve(Infinity) } = parts;
  const room: DiskRoom = {
    freeBytes,
    isFull: () => journal.isFull,
    missingBytes: () => journal.ballastMissing,
    tight: (freeBytes: number | undefined) => {
      journal.tight(freeBytes);
    },
    makeRoom: () => {
      journal.makeRoom();
    },
    stockUp: () => {
      journal.stockUp();
    },
  };
  const reserveBytes = diskReserveBytes ?? LIMITS.diskReserveBytes;
  return new DiskSpace(clock, room, reserveBytes, (message, facts) => {
    log(message, facts, 'warn');
  });
}
