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
export interface Breakable {
  readonly brokers: readonly string[];
  begin(fault: Fault, broker: string): Promise<void>;
  end(fault: Fault, broker: string): Promise<void>;
  /** Waits until all brokers can reach each other. Resolves with false if `withinMs` elapses first. */
  whole(withinMs: number): Promise<boolean>;
}

/** Range of a fault's random duration, as a fraction of the interval between faults. */
const PART_MIN = 0.1;
const PART_MAX = 0.7;

/** Maximum time to wait for the cluster to recover. After this time, the next fault is injected anyway. */
const WHOLE_MAX_MS = 10_000;

export interface InjectionOptions {
  readonly cluster: Breakable;
  readonly faults: readonly Fault[];
  /** Interval between the starts of consecutive faults. A slow recovery delays the next fault. */
  readonly everyMs: number;
  /** Called with each fault when it starts, and with undefined when it is healed. */
  readonly onFault: (now: { readonly fault: Fault; readonly broker: string } | undefined) => void;
  readonly signal: AbortSignal;
}

/**
 * Injects the fault types in round-robin order, each into a random broker, until `signal` aborts. Heals any active
 * fault before returning.
 */
export async function injectFaults({
  cluster,
  faults,
  everyMs,
  onFault,
  signal,
}: InjectionOptions): Promise<void> {
  const rest = (ms: number): Promise<void> =>
    pause(Math.max(0, ms), undefined, { signal }).catch(() => undefined);
  await rest(everyMs);
  for (let step = 0; !signal.aborted; step++) {
    const fault = faults[step % faults.length];
    const broker = cluster.brokers[Math.floor(Math.random() * cluster.brokers.length)];
    if (fault === undefined || broker === undefined) return;
    const begunMs = performance.now();
    await cluster.begin(fault, broker);
    onFault({ fault, broker });
    await rest(everyMs * (PART_MIN + Math.random() * (PART_MAX - PART_MIN)));
    await cluster.end(fault, broker);
    onFault(undefined);
    if (!signal.aborted) await cluster.whole(WHOLE_MAX_MS);
    await rest(begunMs + everyMs - performance.now());
  }
}
