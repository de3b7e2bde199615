/** Conditions that slow down all brokers equally, so that a leader change would not help. */

import type { World } from '../world.js';

export type Condition =
  /** Every fsync takes a uniformly distributed time between the two bounds. */
  | { readonly kind: 'slowDisks'; readonly syncMsMin: number; readonly syncMsMax: number }
  | { readonly kind: 'longRoundTrips'; readonly roundTripMs: number }
  /** Each link carries `bytesPerSecond`. Other connections on a busy link are delayed by up to `queueMs`. */
  | { readonly kind: 'limitedBandwidth'; readonly bytesPerSecond: number; readonly queueMs: number };

export const CONDITION_KINDS = ['slowDisks', 'longRoundTrips', 'limitedBandwidth'] as const;

/** Applies a condition to all links and disks, or ends the current condition. */
export function setCondition({ machines, network, trace }: World, condition: Condition | undefined): void {
  trace.line(() => `CONDITION ${condition === undefined ? 'ends' : JSON.stringify(condition)}`);
  for (const { disk } of machines) disk.slowSync = condition?.kind === 'slowDisks' ? condition : undefined;
  network.addedDelayMs = condition?.kind === 'longRoundTrips' ? condition.roundTripMs / 2 : 0;
  network.bandwidth = condition?.kind === 'limitedBandwidth' ? condition : undefined;
}

/** Returns the longest time that a condition adds to one fsync or one round trip. Time limits are multiples of it. */
export function stepMsOf(condition: Condition): number {
  switch (condition.kind) {
    case 'slowDisks':
      return condition.syncMsMax;
    case 'longRoundTrips':
      return condition.roundTripMs;
    case 'limitedBandwidth':
      return 2 * condition.queueMs;
  }
}
