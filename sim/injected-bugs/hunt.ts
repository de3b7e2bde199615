/** Runs seeds with an injected bug until a checker detects it. */

import { runSeed } from '../runner/swarm.js';
import type { InjectedBug } from '../runtime/injected-bug.js';

/**
 * Duration of the fault phase. It is shorter than the default, because many short runs cover more configurations
 * than a few long ones.
 */
const FAULT_PHASE_MS = 8_000;

export interface Found {
  /** Number of seeds run, including the one that detected the bug. */
  readonly seeds: number;
  /** Number of the violated invariant, such as I3. */
  readonly invariant: string;
  readonly message: string;
}

/**
 * Runs up to `seedsMax` seeds starting at `from`. Resolves with the first failure, or undefined if all seeds pass.
 */
export async function huntFor(bug: InjectedBug, from: number, seedsMax: number): Promise<Found | undefined> {
  for (let seeds = 1; seeds <= seedsMax; seeds++) {
    const { failure } = await runSeed({ seed: from + seeds - 1, bug, faultPhaseMs: FAULT_PHASE_MS });
    if (failure === undefined) continue;
    const { message } = failure;
    return { seeds, message, invariant: message.slice(0, message.indexOf(':')) };
  }
  return undefined;
}
