/** Periodically injects a fault into one broker at a time, and then heals the fault. */
import { setTimeout as pause } from 'node:timers/promises';

/**
 * Types of fault that can be injected into a broker.
 * - `kill`: kills the process with SIGKILL and later restarts it.
 * - `pause`: suspends the process with SIGSTOP and later resumes it.
 * - `cut`: blocks all traffic between the broker and its peers without closing connections, and later unblocks it.
 */
export const FAULTS = ['kill', 'pause', 'cut'] as const;
export type Fault = (typeof FAULTS)[number];

/** A cluster that supports fault injection. */
export interface FaultTarget {
  readonly brokers: readonly string[];
  inject(fault: Fault, broker: string): Promise<void>;
  heal(fault: Fault, broker: string): Promise<void>;
  /** Waits until all brokers can reach each other. Resolves with false if `withinMs` elapses first. */
  waitForRecovery(withinMs: number): Promise<boolean>;
}

/** Range of a fault's random duration, as a fraction of the interval between faults. */
const DURATION_FRACTION_MIN = 0.1;
const DURATION_FRACTION_MAX = 0.7;

/**
 * Maximum time to wait for the cluster to recover from a fault. After this timeout, the next fault is injected
 * anyway.
 */
const RECOVERY_TIMEOUT_MS = 10_000;

export interface InjectionOptions {
  readonly cluster: FaultTarget;
  readonly faults: readonly Fault[];
  /** Interval between the starts of consecutive faults. A slow recovery delays the next fault. */
  readonly everyMs: number;
  /** Called with the fault when a fault starts. Called with undefined when the fault is healed. */
  readonly onFault: (now: { readonly fault: Fault; readonly broker: string } | undefined) => void;
  readonly signal: AbortSignal;
}

/**
 * Injects faults until `signal` aborts. Fault types are chosen in round-robin order, and each fault targets a
 * random broker. Heals any active fault before returning.
 */
export async function injectFaults({
  cluster,
  faults,
  everyMs,
  onFault,
  signal,
}: InjectionOptions): Promise<void> {
  const sleep = (ms: number): Promise<void> =>
    pause(Math.max(0, ms), undefined, { signal }).catch(() => undefined);
  await sleep(everyMs);
  for (let step = 0; !signal.aborted; step++) {
    const fault = faults[step % faults.length];
    const broker = cluster.brokers[Math.floor(Math.random() * cluster.brokers.length)];
    if (fault === undefined || broker === undefined) return;
    const startedMs = performance.now();
    await cluster.inject(fault, broker);
    onFault({ fault, broker });
    await sleep(
      everyMs * (DURATION_FRACTION_MIN + Math.random() * (DURATION_FRACTION_MAX - DURATION_FRACTION_MIN)),
    );
    await cluster.heal(fault, broker);
    onFault(undefined);
    if (!signal.aborted) await cluster.waitForRecovery(RECOVERY_TIMEOUT_MS);
    await sleep(startedMs + everyMs - performance.now());
  }
}
