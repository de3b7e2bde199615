/** Simulates a controlled shutdown on SIGTERM, in which a broker transfers its leaderships and then exits. */

import type { Machine } from './machine.js';
import type { World } from './world.js';
import { DRAIN_MS_MAX } from '../src/broker/leadership/drain.js';

/**
 * Starts a controlled shutdown of the machine's broker, and calls `onExit` after the broker exits. If the process
 * is killed or fails first, `onExit` is not called.
 *
 * @returns False if the broker is not running or is already shutting down.
 */
export function drain(world: World, machine: Machine, onExit: () => void): boolean {
  const { process, id } = machine;
  const shutdown = process?.broker?.drain;
  if (process?.state !== 'running' || process.failure !== undefined) return false;
  if (shutdown === undefined || shutdown.hasBegun) return false;
  world.trace.line(() => `FAULT ${id} starts a controlled shutdown`);
  shutdown.run(DRAIN_MS_MAX).then(
    (stillLed) => {
      if (machine.process !== process || process.failure !== undefined) return;
      world.trace.line(
        () => `FAULT ${id} exits; groups still led: ${stillLed.length === 0 ? 'none' : stillLed.join()}`,
      );
      world.kill(machine, false);
      onExit();
    },
    (error: unknown) => world.fail(error),
  );
  return true;
}
