/** V8 flags for a dedicated broker process. Each flag affects the whole process. */
import { setFlagsFromString } from 'node:v8';

/**
 * Allowed heap growth between full garbage collections, as a percentage of the memory that survived the last one.
 * Record data is held in off-heap buffers, which count toward this limit. With V8's default and a live heap of only
 * 30 MB, a broker under load runs a full collection every 15 to 30 ms.
 */
const HEAP_GROWING_PERCENT = 300;

export function configureHeapGrowth(): void {
  setFlagsFromString(`--heap-growing-percent=${HEAP_GROWING_PERCENT}`);
}

/**
 * Makes V8 eagerly compile all functions in the modules that `load` imports, and retain their bytecode. By default,
 * V8 compiles a function on its first call and flushes bytecode that has not run for a few garbage collections,
 * which would add compile time to every failover.
 */
export async function withEagerCompilation<Modules>(load: () => Promise<Modules>): Promise<Modules> {
  setFlagsFromString('--no-flush-bytecode');
  setFlagsFromString('--no-lazy');
  try {
    return await load();
  } finally {
    setFlagsFromString('--lazy');
  }
}
