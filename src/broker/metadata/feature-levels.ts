/**
 * Which feature level each broker knows, and when the cluster's rises (src/base/feature-level.ts).
 *
 * Brokers tell their level at the start of every exchange, so each broker knows it of all that it hears. The
 * controller raises the cluster's once every broker has known the next one for a while: until then any of them may
 * go back to the release before. Compares with every heartbeat, so it has no timer.
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import type { ClusterCommand } from '../../cluster/commands.js';
import { FEATURE_LEVEL, FEATURE_LEVEL_FIRST } from '../../base/feature-level.js';
import type { BrokerId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { PeerIdentity } from '../base/peer-port.js';
import type { FeatureLevelOptions } from '../base/broker-options.js';

/** How long a broker of a new cluster waits for that level before it says that it serves, and the pause between two looks. */
const FIRST_LEVEL_MS_MAX = 1_000;
/** How long a broker of a new cluster waits for that level before it says that it serves, and the pause between two looks. */
const FIRST_LEVEL_LOOK_MS = 5;
/** Pause before a data folder that could not be marked with the level in force is marked again. */
export const FEATURE_LEVEL_RETRY_MS = 5_000;

export interface FeatureLevelsContext {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly state: () => ClusterState;
  /** Voters and learners of group 0: brokers that may not have registered yet are among them. */
  readonly members: () => readonly BrokerId[];
  readonly isAlive: (broker: BrokerId) => boolean;
  /** True while this broker leads group 0 and has committed there. */
  readonly isController: () => boolean;
  readonly submit: (command: ClusterCommand) => Promise<void>;
  /** As in BrokerParts. */
  readonly raiseFormat: ((level: number) => Promise<void>) | undefined;
}

/** What a broker said of itself. */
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
  /** The cluster began in the life of this process, and no broker of it has run an older release. */
  #isNewCluster = false;
  #isRaising = false;
  /** Level that this broker's data folder has. */
  #folderLevel = 0;
  #marksFolder = false;
  #retryMs = -Infinity;

  constructor(options: FeatureLevelOptions, context: FeatureLevelsContext) {
    this.#context = context;
    this.#options = options;
  }

  /** Highest level that this broker knows. */
  get own(): number {
    return this.#options.featureLevel ?? FEATURE_LEVEL;
  }

  get version(): string {
    return this.#options.version;
  }

  /** What is known of a broker; undefined for one that was not heard yet. */
  of(broker: BrokerId): Release | undefined {
    if (broker === this.#context.self) return { version: this.version, featureLevel: this.own };
    return this.#shown.get(broker);
  }

  /** True for a broker of a later release than the first, which has fewer calls between brokers. */
  knowsMoreThanFirst(broker: BrokerId): boolean {
    return (this.of(broker)?.featureLevel ?? FEATURE_LEVEL_FIRST) > FEATURE_LEVEL_FIRST;
  }

  /** @param isNewCluster This broker is one that the cluster begins with, and its disk holds nothing of it. */
  start(isNewCluster: boolean): void {
    this.#isNewCluster = isNewCluster;
    this.#note(this.#context.self, { version: this.version, featureLevel: this.own });
  }

  /** Takes in what a peer says at the start of an exchange. */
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
   * A new cluster begins at the first level, and raises it with a heartbeat. Resolves once it has, so that its first client
   * is not told to upgrade; after `firstLevelMsMax` at the latest, as a broker may be missing.
   */
  async settled(): Promise<void> {
    const { clock, state } = this.#context;
    const deadlineMs = clock.monotonicMs() + FIRST_LEVEL_MS_MAX;
    while (this.#isNewCluster && state().featureLevel < this.own && clock.monotonicMs() < deadlineMs) {
      await new Promise<void>((resolve) => clock.schedule(FIRST_LEVEL_LOOK_MS, resolve));
    }
  }

  /** Called with each heartbeat. */
  look(): void {
    const inForce = this.#context.state().featureLevel;
    if (inForce > this.#folderLevel && !this.#marksFolder) void this.#markFolder(inForce);
    if (inForce >= this.own || this.#isRaising || !this.#context.isController()) return;
    const next = this.#next(inForce);
    if (next !== undefined) void this.#raise(next);
  }

  /** The level that is due to be put in force; undefined for none. */
  #next(inForce: number): number | undefined {
    const { clock, state, members, isAlive } = this.#context;
    const registered = [...state().brokers.values()].filter(({ status }) => status !== 'JOINING');
    let level = this.own;
    let sinceMs = -Infinity;
    for (const broker of new Set([...registered.map(({ id }) => id), ...members()])) {
      const shown = this.#shown.get(broker);
      // One that is down may come back with the release before.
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
    // Whatever became of it, the next heartbeat compares again.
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
      // A disk without room, as a rule; one that is broken shows at the journal.
      this.#retryMs = nowMs + FEATURE_LEVEL_RETRY_MS;
    }
    this.#marksFolder = false;
  }
}
