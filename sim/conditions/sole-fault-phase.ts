/**
 * Injects one fault on a leader in a healthy cluster. Random faults rarely leave the cluster healthy for long enough,
 * so this phase ensures that the periodic checks for prompt failover (L5, L9) apply.
 */

import { HEALTHY_AFTER_MS, type SoleFault } from '../checkers/sole-fault.js';
import { assertInvariant } from '../checkers/violation.js';
import type { Clients } from '../clients.js';
import type { Random } from '../runtime/random.js';
import type { World } from '../world.js';
import { SteadyWriters } from './steady-writers.js';

/** Duration of the fault. It exceeds the time limits of the checks. */
const FAULT_MS = 3_000;
const START_JITTER_MS = 500;

export async function runSoleFault(
  world: World,
  clients: Clients,
  kind: SoleFault['kind'],
  random: Random,
): Promise<void> {
  const writers = new SteadyWriters(world, clients);
  // An idle cluster sends fewer heartbeats. A disk stall can be detected only while there are writes.
  if (kind === 'stalledDisk' || random.chance(0.7)) writers.start();
  await world.run(HEALTHY_AFTER_MS + random.between(1, 2) * START_JITTER_MS);
  const group = world.groupOf(random.below(world.options.partitions));
  const { id, disk, process } = world.machine(world.observer.elections.latestLeaderOf(group));
  const { network, scheduler } = world;
  world.trace.line(() => `FAULT only ${id} is faulty: ${kind}`);
  const others = kind === 'cutOff' ? world.ids.filter((other) => other !== id) : [];
  const restores = others.flatMap((other) => [network.cut(id, other), network.cut(other, id)]);
  if (kind === 'stalledDisk') disk.behavior.stalledUntilMs = scheduler.nowMs + FAULT_MS;
  if (kind === 'paused') process?.pause();
  await world.run(FAULT_MS / 2);
  const isChecked = world.soleFault.current?.broker === id;
  assertInvariant(isChecked, 'L9', 'the cluster must be healthy before the first fault', { broker: id });
  await world.run(FAULT_MS / 2);
  for (const restore of restores) restore();
  if (kind === 'paused' && process !== undefined) world.resume(process);
  await writers.stop();
}
