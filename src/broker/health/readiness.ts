/**
 * Determines whether this broker can take part in commits, and reports the reasons to health checks if it cannot.
 *
 * Readiness must not flap. An election or a planned controller change takes only milliseconds, so the loss of the
 * controller or the quorum counts only if it persists. A stalled disk, a fatal error and a shutdown count
 * immediately, because the broker could not acknowledge writes.
 *
 * Each reason is debounced in one direction only. A reason that is raised after a delay clears immediately. A slow
 * disk is raised immediately and clears only after the disk has been responsive for a while. As a result, no reason
 * toggles more than once per second, and a recovered broker is not kept out of service.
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
import { LIMITS } from '../base/limits.js';

/**
 * Time for which the quorum or the controller must be unavailable before the broker reports that it is not ready.
 */
export const UNREADY_AFTER_MS = 1_000;
/** Time for which a previously slow disk must be responsive before the broker reports ready again. */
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

/** Reason why a broker takes one replica offline while its other replicas keep running. */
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
  isAlive(broker: BrokerId): boolean;
}

export class Readiness {
  readonly #broker: ReadinessBroker;
  readonly #onChange: (serving: boolean) => void;
  #serving = false;
  #draining = false;
  #failure: BellwetherError | undefined;
  /** Message for the first replica that was taken offline for each reason. */
  readonly #offlineReplicas = new Map<OfflineReason, string>();
  /**
   * Time since which no controller has been known, or undefined if one is known. The initial value makes a starting
   * broker not ready immediately.
   */
  #noControllerSinceMs: number | undefined = -Infinity;
  #noQuorumSinceMs: number | undefined = -Infinity;
  #diskSlowAtMs = -Infinity;

  /** @param onChange Called whenever readiness changes. The initial state is not ready. */
  constructor(broker: ReadinessBroker, onChange: ((serving: boolean) => void) | undefined) {
    this.#broker = broker;
    this.#onChange = onChange ?? (() => undefined);
  }

  /** The reasons why the broker cannot take part in commits. Empty if the broker is ready. */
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

  /** Re-evaluates readiness and calls `onChange` if it has changed. */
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
    const registrationProblem = this.#unregistered();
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
      add('DISK_SLOW', `a disk write took longer than ${String(LIMITS.diskSlowMs)} ms`);
    }
    return causes;
  }

  #unregistered(): string | undefined {
    const { id, options, cluster } = this.#broker;
    const registered = cluster.state.brokers.get(id);
    if (registered === undefined) return `broker ${id} is not registered in its copy of the cluster metadata`;
    if (registered.status === 'REPLACING') return "the broker's disk was declared lost";
    if (registered.incarnation === options.incarnation) return undefined;
    return 'the broker is not registered with its current data directory';
  }
}
