/** V8 flags for a dedicated broker process. Each flag affects the whole process. */
import { setFlagsFromString } from 'node:v8';

/**
 * Allowed heap growth between full garbage collections, as a percentage of the live heap after the previous
 * collection. Off-heap record buffers count toward this limit. The live heap is only 30 MB, so with V8's default
 * setting a broker under load runs a full collection every 15 to 30 ms.
 */
const HEAP_GROWING_PERCENT = 300;

export function configureHeapGrowth(): void {
  setFlagsFromString(`--heap-growing-percent=${HEAP_GROWING_PERCENT}`);
}

/**
 * Runs `load` with eager compilation enabled and bytecode flushing disabled. By default, V8 compiles a function on
 * its first call, and flushes bytecode that has not run for a few garbage collections. These defaults would add
 * compile time to every failover.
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
