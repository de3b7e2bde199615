/**
 * Determines the broker's readiness: whether the broker can take part in committing writes. Health checks report
 * the reasons why a broker is not ready.
 *
 * Readiness must not flap. An election or a planned controller change takes only milliseconds, so the broker
 * becomes unready only if the controller or quorum stays unavailable. A stalled disk, a fatal error or a shutdown
 * makes the broker unready immediately, because the broker cannot acknowledge writes.
 *
 * Each reason is debounced in one direction only. A missing controller or quorum is reported after a delay and
 * clears immediately. A slow disk is reported immediately and clears after a delay. As a result, no reason toggles
 * more than once per second, and a recovered broker is not kept out of service.
 *
 * Related problems in other systems: nats-server#8519 (a stream reports healthy but cannot be written) and
 * redpanda#5253 (health flaps on every planned leadership transfer).
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import { quorumSize } from '../../raft/quorum.js';
import type { BrokerId } from '../../raft/types.js';
import type { BrokerOptions } from '../base/broker-options.js';
import type { Clock } from '../base/clock.js';
import { CLUSTER_GROUP } from '../metadata/cluster-host.js';
import type { LeaderTable } from '../base/leader-table.js';

/** Delay before the broker reports not ready after it loses the quorum or the controller. */
export const UNREADY_AFTER_MS = 1_000;
/** Delay before the broker reports ready again after a slow disk recovers. */
export const DISK_READY_AFTER_MS = 1_000;

export const UNREADY_REASONS = [
  'NOT_REGISTERED',
  'NO_CONTROLLER',
  'NO_QUORUM',
  'DISK_SLOW',
  'DRAINING',
  'FAILED',
  'OLD_RELEASE',
  'DISK_FULL',
  'DIVERGED',
] as const;
export type UnreadyReason = (typeof UNREADY_REASONS)[number];

/** Reason why a broker takes a single replica offline. The broker's other replicas keep running. */
export type OfflineReason = Extract<UnreadyReason, 'OLD_RELEASE' | 'DIVERGED'>;

export interface UnreadyCause {
  readonly reason: UnreadyReason;
  readonly message: string;
}

/** The subset of `Broker` that readiness checks depend on. */
export interface ReadinessBroker {
  readonly id: BrokerId;
  readonly options: Pick<BrokerOptions, 'incarnation'>;
  readonly clock: Clock;
  readonly table: LeaderTable;
  readonly disk: {
    readonly isSlow: boolean;
    readonly space: { readonly isLow: boolean };
    beat(lagMs: number): void;
  };
  readonly cluster: {
    readonly state: ClusterState;
    /** Voters of the metadata group. Undefined before the broker has started. */
    readonly voters: readonly BrokerId[] | undefined;
  };
  readonly metadataBarrier: { readonly isCaughtUp: boolean };
  isAlive(broker: BrokerId): boolean;
}

export class Readiness {
  readonly #broker: ReadinessBroker;
  readonly #onChange: (serving: boolean) => void;
  #serving = false;
  #draining = false;
  #failure: BellwetherError | undefined;
  /** Error messages by offline reason. Only the first message for each reason is retained. */
  readonly #offlineReplicas = new Map<OfflineReason, string>();
  /**
   * Time when the controller became unknown, or undefined if the controller is known. The initial value of
   * -Infinity skips the debounce delay, so the broker starts as not ready.
   */
  #noControllerSinceMs: number | undefined = -Infinity;
  #noQuorumSinceMs: number | undefined = -Infinity;
  #diskSlowAtMs = -Infinity;

  /** @param onChange Called whenever readiness changes. The initial state is not ready. */
  constructor(broker: ReadinessBroker, onChange: ((serving: boolean) => void) | undefined) {
    this.#broker = broker;
    this.#onChange = onChange ?? (() => undefined);
  }

  /** The reasons why the broker is not ready. Empty if the broker is ready. */
  get causes(): readonly UnreadyCause[] {
    this.update();
    return this.#causes();
  }

  /** Marks the broker as draining or stopped. This cannot be undone. */
  draining(): void {
    this.#draining = true;
    this.update();
  }

  failed(error: BellwetherError): void {
    this.#failure = error;
    this.update();
  }

  /** Records that one of the broker's replicas was taken offline. */
  replicaWentOffline(reason: OfflineReason, text: string): void {
    if (!this.#offlineReplicas.has(reason)) this.#offlineReplicas.set(reason, text);
    this.update();
  }

  /**
   * Updates disk stall detection and readiness. Called on each heartbeat tick.
   *
   * @param lagMs Event loop lag that delayed the tick.
   */
  beat(lagMs: number): void {
    this.#broker.disk.beat(lagMs);
    this.update();
  }

  /** Re-evaluates readiness and calls `onChange` if readiness has changed. */
  update(): void {
    const { table, disk, clock } = this.#broker;
    const nowMs = clock.monotonicMs();
    const hasController = table.leaderOf(CLUSTER_GROUP) !== undefined;
    this.#noControllerSinceMs = hasController ? undefined : (this.#noControllerSinceMs ?? nowMs);
    this.#noQuorumSinceMs = this.#canReachQuorum() ? undefined : (this.#noQuorumSinceMs ?? nowMs);
    if (disk.isSlow) this.#diskSlowAtMs = nowMs;
    const serving = this.#causes().length === 0;
    if (serving === this.#serving) return;
    this.#serving = serving;
    this.#onChange(serving);
  }

  get #reachableVoters(): readonly BrokerId[] {
    return (this.#broker.cluster.voters ?? []).filter((id) => this.#broker.isAlive(id));
  }

  #canReachQuorum(): boolean {
    const { voters = [] } = this.#broker.cluster;
    return voters.length > 0 && this.#reachableVoters.length >= quorumSize(voters.length);
  }

  #causes(): readonly UnreadyCause[] {
    const causes: UnreadyCause[] = [];
    const nowMs = this.#broker.clock.monotonicMs();
    const lasts = (sinceMs: number | undefined): boolean =>
      sinceMs !== undefined && nowMs - sinceMs >= UNREADY_AFTER_MS;
    const add = (reason: UnreadyReason, message: string): void => {
      causes.push({ reason, message });
    };
    if (this.#failure !== undefined) add('FAILED', `the broker has failed: ${this.#failure.message}`);
    for (const [reason, text] of this.#offlineReplicas) add(reason, text);
    if (this.#draining) add('DRAINING', 'the broker is shutting down');
    const registrationProblem = this.#unregistered(lasts(this.#noControllerSinceMs));
    if (registrationProblem !== undefined) add('NOT_REGISTERED', registrationProblem);
    if (lasts(this.#noControllerSinceMs)) add('NO_CONTROLLER', 'the cluster has no active controller');
    if (lasts(this.#noQuorumSinceMs)) {
      const { voters = [] } = this.#broker.cluster;
      const reachable = `${String(this.#reachableVoters.length)} of ${String(voters.length)}`;
      add('NO_QUORUM', `the broker can reach only ${reachable} brokers, including itself`);
    }
    if (this.#broker.disk.space.isLow) {
      add('DISK_FULL', 'free disk space is below the reserve, so the broker rejects writes');
    }
    if (nowMs - this.#diskSlowAtMs < DISK_READY_AFTER_MS) {
      add(
        'DISK_SLOW',
        'a disk write took much longer than on the other brokers, or exceeded the maximum disk timeout',
      );
    }
    return causes;
  }

  #unregistered(isControllerMissing: boolean): string | undefined {
    const { id, options, cluster, metadataBarrier } = this.#broker;
    const registered = cluster.state.brokers.get(id);
    if (registered === undefined) return `broker ${id} is not registered in the local cluster metadata`;
    if (registered.status === 'REPLACING') return "the broker's disk was declared lost";
    if (registered.incarnation !== options.incarnation)
      return "the broker's current data directory is not registered in the cluster metadata";
    // A broker without a controller cannot catch up, and already reports NO_CONTROLLER.
    if (metadataBarrier.isCaughtUp || isControllerMissing) return undefined;
    return 'the broker has not caught up with the cluster metadata since it started';
  }
}
