/**
 * Leader balancing: transfers leadership from this broker back to each Raft group's preferred leader. The preferred
 * leader must be in sync, and its cool-down must have expired. A few transfers run at a time. Each is a regular
 * leadership transfer: writes continue while the target catches up, and a failed transfer aborts cleanly.
 *
 * The design avoids two problems seen elsewhere: Kafka's auto.leader.rebalance.enable does not wait for a replica
 * to warm up (Kafka PR 22934), and Redpanda's leader balancer kept retrying a broker that was down (redpanda#2092).
 *
 * All Raft groups share one timer. The timer runs only while a transfer is pending. A group is skipped while its
 * preferred leader is unreachable, and the timer restarts when that broker reconnects.
 */

import { preferredLeader } from '../../cluster/preferred.js';
import type { BrokerId, RaftGroupId, Term } from '../../raft/types.js';
import { DiskFullTransfers, type TransferringBroker } from './disk-full-transfers.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import { isEligibleLeader } from '../multiraft/in-sync.js';
import { LIMITS } from '../base/limits.js';
import type { LeaderBalance } from '../base/broker-options.js';

/** Default delay before leadership moves back to a preferred leader that has reconnected or stepped down. */
const BALANCE_COOL_DOWN_MS = 60_000;
/** Maximum number of concurrent leader balancing transfers per broker. */
export const BALANCE_TRANSFERS_IN_FLIGHT_MAX = 8;
/** Maximum number of leader balancing transfers that a broker starts per second. */
export const BALANCE_TRANSFERS_PER_SECOND_MAX = 40;
/** Minimum interval between leader balancing rounds. */
export const BALANCE_ROUND_MS = 100;
/**
 * Initial backoff before retrying a transfer to the preferred leader. The backoff doubles after each failed
 * transfer.
 */
export const BALANCE_RETRY_MS = 1_000;
/** Maximum backoff before retrying a transfer to the preferred leader. */
const BALANCE_RETRY_MS_MAX = 60_000;
/** Time without writes after which a broker transfers leadership even if the cluster is slow. */
const BALANCE_IDLE_MS = 8_000;

interface BalancingBroker extends TransferringBroker {
  readonly conditions: { readonly transferDelayMs: number };
}

/** Balancing state of a Raft group that this broker leads. */
interface LedGroup {
  readonly host: RaftGroup;
  readonly term: Term;
  readonly sinceMs: number;
  /** The preferred leader, or undefined if this broker is the preferred leader. */
  preferred: BrokerId | undefined;
  /** Earliest time of the next transfer attempt. */
  retryAtMs: number;
  /** Number of failed transfers in this term. */
  failures: number;
  moving: boolean;
}

const TRANSFERS_PER_ROUND = Math.floor((BALANCE_TRANSFERS_PER_SECOND_MAX * BALANCE_ROUND_MS) / 1_000);

export class Balancer {
  readonly #broker: BalancingBroker;
  readonly settings: LeaderBalance;
  readonly #led = new Map<RaftGroupId, LedGroup>();
  readonly #diskFullTransfers: DiskFullTransfers;
  /** Raft groups that this broker leads in place of their preferred leader, keyed by the preferred leader. */
  readonly #imbalanced = new Map<BrokerId, Set<LedGroup>>();
  /**
   * Start time of each broker's cool-down. The cool-down restarts when the broker reconnects, steps down as a
   * preferred leader, or declines a transfer.
   */
  readonly #coolDownStartMs = new Map<BrokerId, number>();
  #transfersInFlight = 0;
  #stopped = false;
  #lastRoundMs = -Infinity;
  #timerMs = Infinity;
  #cancel: (() => void) | undefined;

  constructor(broker: BalancingBroker, settings: LeaderBalance | undefined) {
    this.#broker = broker;
    this.#diskFullTransfers = new DiskFullTransfers(broker, () =>
      [...this.#led.values()].map(({ host }) => host),
    );
    this.settings = settings ?? { on: true, coolDownMs: BALANCE_COOL_DOWN_MS };
  }

  get isOn(): boolean {
    return this.settings.on;
  }

  /**
   * Returns the remaining cool-down, in milliseconds, before the balancer may transfer `group` to `broker`. The
   * cool-down restarts when the group's leader changes, when the broker reconnects, or when the broker steps down
   * as a preferred leader.
   */
  coolDownMs(group: RaftGroupId, broker: BrokerId): number {
    const nowMs = this.#broker.clock.monotonicMs();
    const led = this.#led.get(group);
    if (led !== undefined) return Math.max(0, this.#coolDownEndMs(led, broker) - nowMs);
    const sinceMs = this.#coolDownStartMs.get(broker) ?? -Infinity;
    const leaderSinceMs = this.#broker.table.leaderOf(group)?.leaderSinceMs ?? -Infinity;
    const agoMs = Math.min(nowMs - sinceMs, this.#broker.clock.wallMs() - leaderSinceMs);
    return Math.max(0, this.settings.coolDownMs - Math.max(0, agoMs));
  }

  /** Updates a Raft group's balancing state after the ready loop has processed the group. */
  groupAdvanced(host: RaftGroup): void {
    const { id, raft } = host;
    let led = this.#led.get(id);
    if (led !== undefined && (!raft.leadsWithCommit || raft.term !== led.term)) {
      this.forget(id);
      led = undefined;
    }
    if (!raft.leadsWithCommit) return;
    led ??= this.#lead(host);
    if (led.moving && raft.transferTarget === undefined) this.#transferFailed(led);
    const wanted = preferredLeader(this.#broker.cluster.state, id, raft.voters);
    const preferred = wanted === this.#broker.id ? undefined : wanted;
    if (preferred !== led.preferred) this.#prefer(led, preferred);
  }

  forget(group: RaftGroupId): void {
    const led = this.#led.get(group);
    if (led === undefined) return;
    this.#led.delete(group);
    this.#prefer(led, undefined);
    this.#ended(led);
  }

  /**
   * Starts the cool-down of a peer that has just started or reconnected. The peer must stay connected for the whole
   * cool-down before it receives leadership.
   */
  linkUp(peer: BrokerId): void {
    this.#startCoolDown(peer);
    if (this.#imbalanced.has(peer)) this.#armAt(this.#broker.clock.monotonicMs() + this.settings.coolDownMs);
  }

  /**
   * Handles a broker's step-down. Restarts the broker's cool-down if the broker is the group's preferred leader. A
   * preferred leader steps down only if it is failing, is shutting down, or was asked to.
   */
  resigned(broker: BrokerId, group: RaftGroupId): void {
    const { state } = this.#broker.cluster;
    if (preferredLeader(state, group, state.clusterMembership.voters) === broker) this.#startCoolDown(broker);
  }

  /** Starts the cool-down of a broker that declined a leadership transfer due to low disk space. */
  declined(broker: BrokerId): void {
    this.#startCoolDown(broker);
    this.#diskFullTransfers.declined(broker);
  }

  /** Prevents new leadership transfers. Called when the broker begins a controlled shutdown or stops. */
  stop(): void {
    this.#stopped = true;
    this.#diskFullTransfers.stop();
    this.#cancel?.();
    this.#timerMs = Infinity;
  }

  #startCoolDown(broker: BrokerId): void {
    this.#coolDownStartMs.set(broker, this.#broker.clock.monotonicMs());
  }

  #lead(host: RaftGroup): LedGroup {
    const sinceMs = this.#broker.clock.monotonicMs();
    const { term } = host.raft;
    const led = { host, term, sinceMs, preferred: undefined, retryAtMs: 0, failures: 0, moving: false };
    this.#led.set(host.id, led);
    return led;
  }

  #prefer(led: LedGroup, preferred: BrokerId | undefined): void {
    if (led.preferred !== undefined) {
      const others = this.#imbalanced.get(led.preferred);
      others?.delete(led);
      if (others?.size === 0) this.#imbalanced.delete(led.preferred);
    }
    led.preferred = preferred;
    if (preferred === undefined) return;
    const imbalanced = this.#imbalanced.get(preferred) ?? new Set();
    this.#imbalanced.set(preferred, imbalanced.add(led));
    if (this.#broker.isAlive(preferred)) this.#armAt(this.#dueMs(led, preferred));
  }

  /**
   * Returns the later of two times: the end of the Raft group's cool-down and the end of the broker's cool-down.
   */
  #coolDownEndMs({ sinceMs }: LedGroup, broker: BrokerId): number {
    return Math.max(sinceMs, this.#coolDownStartMs.get(broker) ?? -Infinity) + this.settings.coolDownMs;
  }

  #dueMs(led: LedGroup, preferred: BrokerId): number {
    return Math.max(led.retryAtMs, this.#coolDownEndMs(led, preferred));
  }

  #armAt(atMs: number): void {
    if (!this.settings.on || this.#stopped) return;
    const dueMs = Math.max(atMs, this.#lastRoundMs + BALANCE_ROUND_MS);
    if (this.#timerMs <= dueMs) return;
    const { clock } = this.#broker;
    this.#cancel?.();
    this.#timerMs = dueMs;
    this.#cancel = clock.schedule(dueMs - clock.monotonicMs(), () => {
      this.#timerMs = Infinity;
      this.#round();
    });
  }

  /** Starts as many transfers as the limits allow, and schedules the next round for the remaining groups. */
  #round(): void {
    const nowMs = this.#broker.clock.monotonicMs();
    this.#lastRoundMs = nowMs;
    const blockMsMax = this.#blockMsMax(nowMs);
    if (blockMsMax === undefined) {
      if (this.#imbalanced.size > 0) this.#armAt(nowMs + BALANCE_RETRY_MS);
      return;
    }
    let slots = Math.min(TRANSFERS_PER_ROUND, BALANCE_TRANSFERS_IN_FLIGHT_MAX - this.#transfersInFlight);
    let nextMs = Infinity;
    for (const [preferred, imbalanced] of this.#imbalanced) {
      if (!this.#broker.isAlive(preferred)) continue;
      for (const led of imbalanced) {
        if (led.moving) continue;
        if (
          slots > 0 &&
          this.#dueMs(led, preferred) <= nowMs &&
          this.#startTransfer(led, preferred, nowMs, blockMsMax)
        )
          slots -= 1;
        else nextMs = Math.min(nextMs, this.#dueMs(led, preferred));
      }
    }
    if (nextMs !== Infinity) this.#armAt(nextMs);
  }

  /**
   * Returns how long a transfer may block writes, or undefined if the cluster is too slow for a transfer. Writes must
   * stay blocked until the target has requested votes. Otherwise the target deposes the leader but loses the election.
   */
  #blockMsMax(nowMs: number): number | undefined {
    const neededMs = LIMITS.balanceBlockMsMax + this.#broker.conditions.transferDelayMs;
    if (neededMs <= LIMITS.maxBlockMsDefault) return neededMs;
    const isIdle = [...this.#led.values()].every(({ host }) => nowMs - host.writtenMs > BALANCE_IDLE_MS);
    return isIdle ? LIMITS.maxBlockMsDefault : undefined;
  }

  /**
   * Starts a leadership transfer to the preferred leader. If the preferred leader is not eligible yet, schedules a
   * retry and returns false.
   */
  #startTransfer(led: LedGroup, preferred: BrokerId, nowMs: number, blockMsMax: number): boolean {
    const { raft, id } = led.host;
    const begun =
      isEligibleLeader(this.#broker, led.host, preferred) &&
      raft.transferLeadership(nowMs, preferred, blockMsMax, 'BALANCED').ok;
    if (!begun) {
      led.retryAtMs = nowMs + BALANCE_RETRY_MS;
      return false;
    }
    led.moving = true;
    this.#transfersInFlight += 1;
    this.#broker.log('transferring leadership to the preferred leader', { group: id, to: preferred });
    led.host.wake();
    return true;
  }

  /** Applies exponential backoff after a failed transfer, to limit the disruption from repeated failures. */
  #transferFailed(led: LedGroup): void {
    this.#ended(led);
    const backoffMs = BALANCE_RETRY_MS * 2 ** led.failures;
    led.failures += 1;
    led.retryAtMs = this.#broker.clock.monotonicMs() + Math.min(backoffMs, BALANCE_RETRY_MS_MAX);
    this.#broker.log('leadership transfer to the preferred leader failed', {
      group: led.host.id,
      to: led.preferred,
    });
    if (led.preferred !== undefined) this.#armAt(this.#dueMs(led, led.preferred));
  }

  #ended(led: LedGroup): void {
    if (led.moving) this.#transfersInFlight -= 1;
    led.moving = false;
  }
}
