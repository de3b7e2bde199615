/** Derives a run's failure detection settings from its seed. */

import type { FailureTimeouts } from '../../src/broker/base/broker-options.js';
import { FIXED_TIMEOUTS } from '../checkers/periodic-checks.js';
import { SOLE_FAULT_KINDS, type SoleFault } from '../checkers/sole-fault.js';
import type { Random } from '../runtime/random.js';
import { type Condition, CONDITION_KINDS } from './condition.js';

/** The failure detection settings of a run, and the phase that tests them before the random faults start. */
export interface Detection {
  /** Undefined selects the production defaults. */
  readonly failureTimeouts?: FailureTimeouts | undefined;
  readonly soleFault?: SoleFault['kind'] | undefined;
  readonly condition?: Condition | undefined;
  /** Whether the condition lasts until the end of the fault phase. */
  readonly keepsCondition?: boolean | undefined;
}

/** Half of the runs use fixed timeouts, one fifth start with a single fault, and the rest start with a condition. */
export function drawDetection(random: Random): Detection {
  const share = random.next();
  if (share < 0.5) return { failureTimeouts: FIXED_TIMEOUTS };
  if (share < 0.7) return { soleFault: random.pick(SOLE_FAULT_KINDS) };
  return { condition: drawCondition(random), keepsCondition: random.chance(0.5) };
}

function drawCondition(random: Random): Condition {
  const kind = random.pick(CONDITION_KINDS);
  switch (kind) {
    case 'slowDisks': {
      const syncMsMax = random.pick([300, 700, 2_000]);
      return { kind, syncMsMin: syncMsMax * random.pick([0.3, 1]), syncMsMax };
    }
    case 'longRoundTrips':
      return { kind, roundTripMs: random.pick([150, 300, 400, 600]) };
    case 'limitedBandwidth':
      return { kind, bytesPerSecond: random.pick([1.25e6, 2.5e6]), queueMs: random.pick([20, 100, 250]) };
  }
}
