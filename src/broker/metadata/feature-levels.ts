/**
 * Tracks the feature level that each broker supports, and raises the cluster's active level (see
 * src/base/feature-level.ts).
 *
 * Brokers advertise their level at the start of every inter-broker call, so each broker knows the level of all
 * connected peers. When all brokers support a higher level, the controller waits for a configurable delay and then
 * activates the level. Until activation, any broker can be rolled back to the previous release. The check runs on
 * each heartbeat tick instead of on its own timer.
 */

import { endsInZero } from '../../cluster/broker-numbers.js';
import type { ClusterState } from '../../cluster/cluster-state.js';
import type { ClusterCommand } from '../../cluster/commands.js';
import {
  type Feature,
  FEATURE_LEVEL,
  FEATURE_LEVEL_FIRST,
  hasFeature,
  levelOfFeature,
} from '../../base/feature-level.js';
import { GROUPS_TOPIC } from '../../base/internal-topics.js';
import {
  groupsTopicReplicationFactor,
  isGroupsTopicReplicated,
} from '../../cluster/groups-topic-replicas.js';
import type { BrokerId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { PeerIdentity } from '../base/peer-port.js';
import type { BrokerDependencies, FeatureLevelOptions } from '../base/broker-options.js';
import { submitCommand, type Submitter } from './submit.js';

/** Backoff before retrying a failed attempt to record the active feature level in the data directory. */
export const FEATURE_LEVEL_RETRY_MS = 5_000;

/** Interval between log messages about an upgrade that waits for replicas. */
const WAIT_LOG_MS = 60_000;

export interface FeatureLevelsContext {
  readonly self: BrokerId;
  readonly clock: Clock;
  readonly state: () => ClusterState;
  /** Returns the voters and learners of the metadata group, including brokers that have not registered yet. */
  readonly members: () => readonly BrokerId[];
  readonly isAlive: (broker: BrokerId) => boolean;
  /**
   * Returns whether this broker is the active controller: the metadata group's leader, with an entry committed in
   * the current term.
   */
  readonly isController: () => boolean;
  readonly submit: (command: ClusterCommand) => Promise<void>;
  /** Records the active feature level in the data directory. */
  readonly raiseFormat: ((level: number) => Promise<void>) | undefined;
  readonly log: BrokerDependencies['log'];
}

/** The release version and highest supported feature level that a broker advertises. */
export interface Release {
  readonly version: string;
  readonly featureLevel: number;
}

interface AdvertisedRelease extends Release {
  readonly sinceMs: number;
}

export class FeatureLevels {
  readonly #context: FeatureLevelsContext;
  readonly #options: FeatureLevelOptions;
  readonly #advertised = new Map<BrokerId, AdvertisedRelease>();
  /**
   * Whether the cluster is new. True if this process took part in bootstrapping the cluster and no broker has
   * advertised a lower feature level.
   */
  #isNewCluster = false;
  #isRaising = false;
  /** Feature level that is recorded in this broker's data directory. */
  #directoryLevel = 0;
  #isUpdatingDirectory = false;
  #retryMs = -Infinity;
  #waitLoggedMs = -Infinity;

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
    return this.#advertised.get(broker);
  }

  /** Returns whether a broker's release has a feature, whether or not the cluster has activated it. */
  supports(broker: BrokerId, feature: Feature): boolean {
    return hasFeature(this.of(broker) ?? { featureLevel: FEATURE_LEVEL_FIRST }, feature);
  }

  /**
   * @param isNewCluster True if this broker is one of the cluster's initial brokers and has an empty metadata log.
   */
  start(isNewCluster: boolean): void {
    this.#isNewCluster = isNewCluster;
    this.#record(this.#context.self, { version: this.version, featureLevel: this.own });
  }

  /** Records the release and feature level that a peer advertises when it connects. */
  recordPeer({ broker, version, featureLevel }: PeerIdentity): void {
    this.#record(broker, { version, featureLevel });
  }

  #record(broker: BrokerId, { version, featureLevel }: Release): void {
    if (featureLevel < this.own) this.#isNewCluster = false;
    const known = this.#advertised.get(broker);
    if (known?.featureLevel === featureLevel && known.version === version) return;
    const sinceMs = known?.featureLevel === featureLevel ? known.sinceMs : this.#context.clock.monotonicMs();
    this.#advertised.set(broker, { version, featureLevel, sinceMs });
  }

  /**
   * Whether a new cluster has yet to activate this broker's feature level. A new cluster starts at
   * `FEATURE_LEVEL_FIRST`, and upgrades on the first heartbeat tick on which all of its brokers are running.
   */
  get isInitialUpgradePending(): boolean {
    return this.#isNewCluster && this.#context.state().featureLevel < this.own;
  }

  /** Whether the pending upgrade of a new cluster will assign Kafka node ID 0 to one of its initial brokers. */
  get assignsNodeIdZero(): boolean {
    return (
      this.isInitialUpgradePending &&
      this.supports(this.#context.self, 'nodeIdZero') &&
      this.#context.members().some(endsInZero)
    );
  }

  /**
   * Records the active feature level in the data directory. On the controller, also raises the level if an upgrade
   * is due. Called on each heartbeat tick.
   */
  update(): void {
    const activeLevel = this.#context.state().featureLevel;
    if (activeLevel > this.#directoryLevel && !this.#isUpdatingDirectory)
      void this.#updateDirectory(activeLevel);
    if (activeLevel >= this.own || this.#isRaising || !this.#context.isController()) return;
    const next = this.#next(activeLevel);
    if (next !== undefined) void this.#raise(next);
  }

  /** Returns the feature level to activate now, or undefined if no upgrade is due. */
  #next(activeLevel: number): number | undefined {
    const { clock, state, members, isAlive } = this.#context;
    const registered = [...state().brokers.values()].filter(({ status }) => status !== 'JOINING');
    let level = this.own;
    let sinceMs = -Infinity;
    for (const broker of new Set([...registered.map(({ id }) => id), ...members()])) {
      const advertised = this.#advertised.get(broker);
      // A broker that is down might restart with the previous release.
      if (advertised === undefined || !isAlive(broker)) return undefined;
      level = Math.min(level, advertised.featureLevel);
      sinceMs = Math.max(sinceMs, advertised.sinceMs);
    }
    const delayMs = this.#options.featureLevelDelayMs ?? LIMITS.featureLevelDelayMs;
    const isDue = this.#isNewCluster || clock.monotonicMs() >= sinceMs + delayMs;
    if (!isDue) return undefined;
    const coordinatorLevel = levelOfFeature('groupCoordinator');
    const startsMigration =
      activeLevel < coordinatorLevel && level >= coordinatorLevel && !this.#isNewCluster;
    if (startsMigration && this.#waitsForGroupsTopic()) level = coordinatorLevel - 1;
    return level > activeLevel ? level : undefined;
  }

  /** Committed offsets must not move to partitions with fewer replicas than the partitions that store them now. */
  #waitsForGroupsTopic(): boolean {
    const { clock, state, log } = this.#context;
    if (isGroupsTopicReplicated(state())) return false;
    if (clock.monotonicMs() >= this.#waitLoggedMs + WAIT_LOG_MS) {
      this.#waitLoggedMs = clock.monotonicMs();
      const message = `waiting for the replicas of ${GROUPS_TOPIC} to catch up before raising the feature level`;
      log(message, { replication_factor: groupsTopicReplicationFactor(state()) }, 'info');
    }
    return true;
  }

  async #raise(level: number): Promise<void> {
    this.#isRaising = true;
    const options = this.assignsNodeIdZero && { allowsNodeIdZero: true as const };
    // Ignore failures, because the next heartbeat tick checks again.
    await this.#context.submit({ kind: 'raiseFeatureLevel', level, ...options }).catch(() => undefined);
    this.#isRaising = false;
  }

  async #updateDirectory(level: number): Promise<void> {
    const nowMs = this.#context.clock.monotonicMs();
    if (nowMs < this.#retryMs) return;
    this.#isUpdatingDirectory = true;
    try {
      await this.#context.raiseFormat?.(level);
      this.#directoryLevel = level;
    } catch {
      // Retry later, because the usual cause is a full disk. The journal detects disk failures separately.
      this.#retryMs = nowMs + FEATURE_LEVEL_RETRY_MS;
    }
    this.#isUpdatingDirectory = false;
  }
}

export function featureLevelsOf(
  broker: Submitter & {
    readonly options: FeatureLevelOptions;
    readonly log: BrokerDependencies['log'];
    isAlive(id: BrokerId): boolean;
  },
  raiseFormat: FeatureLevelsContext['raiseFormat'],
): FeatureLevels {
  return new FeatureLevels(broker.options, {
    self: broker.id,
    clock: broker.clock,
    state: () => broker.cluster.state,
    members: () => broker.cluster.members ?? [],
    isAlive: (id) => broker.isAlive(id),
    isController: () => broker.cluster.group.raft.leadsWithCommit,
    submit: (command) => submitCommand(broker, command, LIMITS.defaultTimeoutMs),
    raiseFormat,
    log: broker.log,
  });
}
