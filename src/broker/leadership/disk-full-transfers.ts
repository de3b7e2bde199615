/**
 * Transfers partition leadership away from this broker while its disk space is low. This broker rejects produce
 * requests, but a follower with free space could accept them as the new leader.
 *
 * Brokers do not know each other's free space. A target that is also low on disk space declines the TimeoutNow
 * request and is skipped for a backoff period. If all brokers are low on disk space, leadership does not move. This
 * broker also declines leader balancing transfers, so leadership does not return until disk space is available.
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import { preferredLeader } from '../../cluster/preferred.js';
import type { TransferCause } from '../../raft/messages.js';
import type { BrokerId, RaftGroupId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { CLUSTER_GROUP } from '../metadata/cluster-host.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import { isEligibleLeader } from '../multiraft/in-sync.js';
import type { LeaderTable } from '../base/leader-table.js';
import { LIMITS } from '../base/limits.js';
import type { InGroup } from '../base/peer-port.js';

/** Maximum number of leadership transfers to start per disk space check. */
export const DISK_FULL_TRANSFERS_PER_CHECK_MAX = 16;
/** Maximum number of concurrent leadership transfers while disk space is low. */
const DISK_FULL_TRANSFERS_IN_FLIGHT_MAX = 32;
/** Backoff before retrying a failed leadership transfer for a partition. */
const DISK_FULL_TRANSFER_RETRY_MS = 2_000;
/** Backoff before retrying a target broker that declined a leadership transfer due to low disk space. */
const DECLINED_TARGET_BACKOFF_MS = 10_000;

/** Kinds of leadership transfer that require free disk space on the target broker. */
const CAUSES_REQUIRING_DISK_SPACE: ReadonlySet<TransferCause> = new Set<TransferCause>([
  'DISK_FULL',
  'BALANCED',
]);

/** The subset of `Broker` that automatic leadership transfers depend on. */
export interface TransferringBroker {
  readonly id: BrokerId;
  readonly clock: Clock;
  readonly table: LeaderTable;
  readonly cluster: { readonly state: ClusterState };
  /** The disk space monitor. It runs the callback whenever a check detects low disk space. */
  readonly disk: { readonly space: { onLowSpace(act: () => void): void } };
  isAlive(broker: BrokerId): boolean;
  log(message: string, fields?: Readonly<Record<string, unknown>>): void;
}

/**
 * Returns whether a broker with low disk space should decline this TimeoutNow request. The metadata group is exempt
 * because it stores no records.
 */
export function requiresDiskSpace({ group, message }: InGroup<{ readonly cause: TransferCause }>): boolean {
  return group !== CLUSTER_GROUP && CAUSES_REQUIRING_DISK_SPACE.has(message.cause);
}

export class DiskFullTransfers {
  readonly #broker: TransferringBroker;
  readonly #led: () => Iterable<RaftGroup>;
  /**
   * Backoff deadline of each broker that declined a transfer. The broker is not chosen as a target before its
   * deadline.
   */
  readonly #declinedUntilMs = new Map<BrokerId, number>();
  /** Earliest retry time for each Raft group whose transfer was already attempted. */
  #retryAtMs = new Map<RaftGroupId, number>();
  #roundRobinIndex = 0;
  #stopped = false;

  /** @param led Returns the Raft groups that this broker leads. */
  constructor(broker: TransferringBroker, led: () => Iterable<RaftGroup>) {
    this.#broker = broker;
    this.#led = led;
    broker.disk.space.onLowSpace(() => {
      if (!this.#stopped) this.#round();
    });
  }

  /** Records that `broker` declined a leadership transfer due to low disk space. */
  declined(broker: BrokerId): void {
    const nowMs = this.#broker.clock.monotonicMs();
    this.#declinedUntilMs.set(broker, nowMs + DECLINED_TARGET_BACKOFF_MS);
  }

  /** Prevents new leadership transfers. Called when the broker begins a controlled shutdown or stops. */
  stop(): void {
    this.#stopped = true;
  }

  /** Starts as many leadership transfers as the limits allow. Runs whenever a check detects low disk space. */
  #round(): void {
    const nowMs = this.#broker.clock.monotonicMs();
    const led = [...this.#led()].filter(({ id }) => id !== CLUSTER_GROUP);
    const inFlight = led.filter(({ raft }) => raft.transferTarget !== undefined).length;
    let slots = Math.min(DISK_FULL_TRANSFERS_PER_CHECK_MAX, DISK_FULL_TRANSFERS_IN_FLIGHT_MAX - inFlight);
    const before = this.#retryAtMs;
    this.#retryAtMs = new Map();
    for (const host of led) {
      const retryAtMs = before.get(host.id) ?? -Infinity;
      if (retryAtMs > nowMs) this.#retryAtMs.set(host.id, retryAtMs);
      else if (slots > 0 && this.#startTransfer(host, nowMs)) slots -= 1;
    }
  }

  #startTransfer(host: RaftGroup, nowMs: number): boolean {
    const { id, raft } = host;
    const target = this.#successorOf(host, nowMs);
    if (target === undefined) return false;
    if (!raft.transferLeadership(nowMs, target, LIMITS.balanceBlockMsMax, 'DISK_FULL').ok) return false;
    this.#retryAtMs.set(id, nowMs + DISK_FULL_TRANSFER_RETRY_MS);
    this.#broker.log('disk space is low: transferring leadership', { group: id, to: target });
    host.wake();
    return true;
  }

  /**
   * Chooses the transfer target: the preferred leader if it is eligible, otherwise an eligible voter in round-robin
   * order.
   */
  #successorOf(host: RaftGroup, nowMs: number): BrokerId | undefined {
    const { id, cluster } = this.#broker;
    const { voters } = host.raft;
    const eligible = voters.filter(
      (voter) =>
        voter !== id &&
        (this.#declinedUntilMs.get(voter) ?? -Infinity) <= nowMs &&
        isEligibleLeader(this.#broker, host, voter),
    );
    const preferred = preferredLeader(cluster.state, host.id, voters);
    if (preferred !== undefined && eligible.includes(preferred)) return preferred;
    if (eligible.length === 0) return undefined;
    this.#roundRobinIndex += 1;
    return eligible[this.#roundRobinIndex % eligible.length];
  }
}
