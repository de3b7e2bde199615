/**
 * Determines whether exactly one broker is faulty in a cluster that was healthy before. Failure detection must be
 * fast in that case (L5, L9). The result is derived from the injected faults, never from the brokers' measurements.
 */

import { FALSE_ALARM_FACTOR, FALSE_ALARM_HALF_LIFE_MS } from '../../src/broker/peers/adaptive-timeout.js';
import type { BrokerId } from '../../src/raft/types.js';
import type { SimDisk } from '../runtime/disk.js';
import type { Network } from '../runtime/network.js';
import type { SimProcess } from '../runtime/process.js';

/** Time without any fault after which the cluster counts as healthy. Brokers remember heavy load for 5 s. */
export const HEALTHY_AFTER_MS = 5_500;
/** Time by which a peer's silence can outlast the fault that caused it, for example while it reconnects. */
const RECOVERY_MS = 300;

export const SOLE_FAULT_KINDS = ['stalledDisk', 'paused', 'cutOff'] as const;

/** The state of a simulated machine that determines whether it is healthy. */
interface Machine {
  readonly id: BrokerId;
  readonly disk: SimDisk;
  readonly process: SimProcess | undefined;
  readonly lost: string | undefined;
  readonly joining: boolean;
  readonly leaving: boolean;
  readonly replacing: boolean;
  readonly removed: boolean;
}

interface BrokerFault {
  readonly broker: BrokerId;
  readonly kind: (typeof SOLE_FAULT_KINDS)[number];
}

export interface SoleFault extends BrokerFault {
  readonly sinceMs: number;
  /** Time by which earlier faults may have raised the heartbeat timeout, because they caused false suspicions. */
  readonly allowanceMs: number;
}

export class SoleFaultTracker {
  /** The only fault in the cluster. Undefined if there are none or several, or if an earlier fault was too recent. */
  current: SoleFault | undefined;
  readonly #network: Network;
  readonly #machines: () => readonly Machine[];
  #faultyAtMs = 0;
  #healthyAtMs = 0;
  /** Duration of the longest earlier period with faults, which decays from `atMs` on. */
  #longest = { ms: 0, atMs: 0 };

  constructor(network: Network, machines: () => readonly Machine[]) {
    this.#network = network;
    this.#machines = machines;
  }

  /** Records a fault that may be over before the next `update`, such as a clock jump or a connection reset. */
  disturbed(): void {
    this.current = undefined;
    this.#recordFaulty();
  }

  update(): void {
    const { nowMs } = this.#network.scheduler;
    const faults = this.#faults();
    if (faults?.length === 0) {
      this.current = undefined;
      this.#healthyAtMs = nowMs;
      return;
    }
    const sole = faults?.length === 1 ? faults[0] : undefined;
    if (sole !== undefined && nowMs - this.#faultyAtMs >= HEALTHY_AFTER_MS) {
      this.current = { ...sole, sinceMs: nowMs, allowanceMs: FALSE_ALARM_FACTOR * this.#longestMs };
    } else if (sole?.broker !== this.current?.broker || sole?.kind !== this.current?.kind) {
      this.current = undefined;
    }
    this.#recordFaulty();
  }

  get #longestMs(): number {
    const { ms, atMs } = this.#longest;
    return ms * 2 ** ((atMs - this.#network.scheduler.nowMs) / FALSE_ALARM_HALF_LIFE_MS);
  }

  #recordFaulty(): void {
    const { nowMs } = this.#network.scheduler;
    this.#faultyAtMs = nowMs;
    this.#longest = { ms: Math.max(this.#longestMs, nowMs - this.#healthyAtMs + RECOVERY_MS), atMs: nowMs };
  }

  /** Lists the current faults. Returns undefined if there is a fault of another kind, or no quorum could remain. */
  #faults(): BrokerFault[] | undefined {
    const network = this.#network;
    const machines = this.#machines().filter(({ removed }) => !removed);
    if (machines.length < 3 || !machines.every(isInService) || network.isDegraded) return undefined;
    const ids = machines.map(({ id }) => id);
    const faults: BrokerFault[] = [];
    const cutOff = ids.filter((a) =>
      ids.every((b) => a === b || (!network.isLinkUp(a, b) && !network.isLinkUp(b, a))),
    );
    const connected = ids.filter((id) => !cutOff.includes(id));
    if (!connected.every((a) => connected.every((b) => network.isLinkUp(a, b)))) return undefined;
    for (const { id: broker, process, disk } of machines) {
      if (cutOff.includes(broker)) faults.push({ broker, kind: 'cutOff' });
      if (process?.state === 'paused') faults.push({ broker, kind: 'paused' });
      if (disk.isStalled) faults.push({ broker, kind: 'stalledDisk' });
    }
    return faults;
  }
}

function isInService({ process, disk, lost, joining, leaving, replacing }: Machine): boolean {
  if (lost !== undefined || joining || leaving || replacing || disk.isDegraded) return false;
  return process?.isUp === true && !process.isDrifting && process.broker?.isServing === true;
}
