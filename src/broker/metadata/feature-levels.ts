/**
 * Tracks the feature level that each broker supports, and raises the cluster's active level (see
 * src/base/feature-level.ts).
 *
 * Brokers advertise their level at the start of every inter-broker call, so each broker knows the level of all
 * connected peers. The controller activates a higher level only after all brokers have supported it for a
 * configurable delay. Until then, any broker can be rolled back to the previous release. The check runs on each
 * heartbeat tick, so it needs no timer.
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import type { ClusterCommand } from '../../cluster/commands.js';
import { FEATURE_LEVEL, FEATURE_LEVEL_FIRST } from '../../base/feature-level.js';
import type { BrokerId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { PeerIdentity } from '../base/peer-port.js';
import type { FeatureLevelOptions } from '../base/broker-options.js';

/**
 * Maximum time that a broker in a new cluster waits for the initial feature level upgrade before it reports that it
 * is serving.
 */
const FIRST_LEVEL_MS_MAX = 1_000;
/** Interval between checks for the initial feature level upgrade of a new cluster. */
const FIRST_LEVEL_LOOK_MS = 5;
/** Backoff before retrying a failed attempt to record the active feature level in the data directory. */
export const FEATURE_LEVEL_RETRY_MS = 5_000;

export interface FeatureLevelsContext {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly state: () => ClusterState;
  /** Returns the voters and learners of the metadata group, including brokers that have not registered yet. */
  readonly members: () => readonly BrokerId[];
  readonly isAlive: (broker: BrokerId) => boolean;
  /** Returns whether this broker leads the metadata group and has committed an entry in its term. */
  readonly isController: () => boolean;
  readonly submit: (command: ClusterCommand) => Promise<void>;
  /** Records the active feature level in the data directory. */
  readonly raiseFormat: ((level: number) => Promise<void>) | undefined;
}

/** The release version and highest supported feature level that a broker advertises. */
export interface Release {
  readonly version: string;
  readonly featureLevel: number;
}

interface Shown extends Release {
  readonly sinceMs: number;
}

export class FeatureLevels {
  readonly #context: FeatureLevelsContext;
  readonly #options: FeatureLevelOptions;
  readonly #shown = new Map<BrokerId, Shown>();
  /**
   * Whether the cluster was bootstrapped while this process was running and no broker has advertised a lower
   * feature level.
   */
  #isNewCluster = false;
  #isRaising = false;
  /** Feature level that is recorded in this broker's data directory. */
  #folderLevel = 0;
  #marksFolder = false;
  #retryMs = -Infinity;

  constructor(options: FeatureLevelOptions, context: FeatureLevelsContext) {
    this.#context = context;
    this.#options = options;
  }

  /** Highest feature level that this broker supports. */
  get own(): number {
    return this.#options.featureLevel ?? FEATURE_LEVEL;
  }

  get version(): string {
    return this.#options.version;
  }

  /** Returns the release that a broker advertised, or undefined if the broker has not connected yet. */
  of(broker: BrokerId): Release | undefined {
    if (broker === this.#context.self) return { version: this.version, featureLevel: this.own };
    return this.#shown.get(broker);
  }

  /**
   * Returns whether a broker supports a feature level above the first. The first release lacks some inter-broker
   * RPCs.
   */
  knowsMoreThanFirst(broker: BrokerId): boolean {
    return (this.of(broker)?.featureLevel ?? FEATURE_LEVEL_FIRST) > FEATURE_LEVEL_FIRST;
  }

  /**
   * @param isNewCluster Whether this broker is one of the cluster's initial brokers and its metadata log is empty.
   */
  start(isNewCluster: boolean): void {
    this.#isNewCluster = isNewCluster;
    this.#note(this.#context.self, { version: this.version, featureLevel: this.own });
  }

  /** Records the release and feature level that a peer advertises when it connects. */
  heard({ broker, version, featureLevel }: PeerIdentity): void {
    this.#note(broker, { version, featureLevel });
  }

  #note(broker: BrokerId, { version, featureLevel }: Release): void {
    if (featureLevel < this.own) this.#isNewCluster = false;
    const known = this.#shown.get(broker);
    if (known?.featureLevel === featureLevel && known.version === version) return;
    const sinceMs = known?.featureLevel === featureLevel ? known.sinceMs : this.#context.clock.monotonicMs();
    this.#shown.set(broker, { version, featureLevel, sinceMs });
  }

  /**
   * Waits until a new cluster has activated this broker's feature level, so that the first client requests do not
   * fail with FEATURE_LEVEL_TOO_LOW. A new cluster starts at the first level and raises it on a heartbeat tick. The
   * wait ends after `INITIAL_LEVEL_TIMEOUT_MS`, because a broker may be missing.
   */
  async settled(): Promise<void> {
    const { clock, state } = this.#context;
    const deadlineMs = clock.monotonicMs() + FIRST_LEVEL_MS_MAX;
    while (this.#isNewCluster && state().featureLevel < this.own && clock.monotonicMs() < deadlineMs) {
      await new Promise<void>((resolve) => clock.schedule(FIRST_LEVEL_LOOK_MS, resolve));
    }
  }

  /**
   * Records the active level in the data directory and, on the controller, raises the level if an upgrade is due.
   * Called on each heartbeat tick.
   */
  look(): void {
    const inForce = this.#context.state().featureLevel;
    if (inForce > this.#folderLevel && !this.#marksFolder) void this.#markFolder(inForce);
    if (inForce >= this.own || this.#isRaising || !this.#context.isController()) return;
    const next = this.#next(inForce);
    if (next !== undefined) void this.#raise(next);
  }

  /** Returns the feature level to activate now, or undefined if no upgrade is due. */
  #next(inForce: number): number | undefined {
    const { clock, state, members, isAlive } = this.#context;
    const registered = [...state().brokers.values()].filter(({ status }) => status !== 'JOINING');
    let level = this.own;
    let sinceMs = -Infinity;
    for (const broker of new Set([...registered.map(({ id }) => id), ...members()])) {
      const shown = this.#shown.get(broker);
      // A broker that is down might restart with the previous release.
      if (shown === undefined || !isAlive(broker)) return undefined;
      level = Math.min(level, shown.featureLevel);
      sinceMs = Math.max(sinceMs, shown.sinceMs);
    }
    const delayMs = this.#options.featureLevelDelayMs ?? LIMITS.featureLevelDelayMs;
    const isDue = this.#isNewCluster || clock.monotonicMs() >= sinceMs + delayMs;
    return level > inForce && isDue ? level : undefined;
  }

  async #raise(level: number): Promise<void> {
    this.#isRaising = true;
    // Ignore failures, because the next heartbeat tick checks again.
    await this.#context.submit({ kind: 'raiseFeatureLevel', level }).catch(() => undefined);
    this.#isRaising = false;
  }

  async #markFolder(level: number): Promise<void> {
    const nowMs = this.#context.clock.monotonicMs();
    if (nowMs < this.#retryMs) return;
    this.#marksFolder = true;
    try {
      await this.#context.raiseFormat?.(level);
      this.#folderLevel = level;
    } catch {
      // The usual cause is a full disk. A failed disk is detected by the journal.
      this.#retryMs = nowMs + FEATURE_LEVEL_RETRY_MS;
    }
    this.#marksFolder = false;
  }
}
