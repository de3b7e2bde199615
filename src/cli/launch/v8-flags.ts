/** Flags of V8 for a process that is a broker and nothing else: each holds for the whole process. */
import { setFlagsFromString } from 'node:v8';

/**
 * How much larger than what outlived the last full collection the heap, with the buffers that it holds, may become
 * before the next one, in percent of it. What a broker passes on are buffers outside of V8's heap. They count, while
 * so little else lives that V8 by itself, with 30 MB alive, collects all of it every 15 to 30 ms under load.
 */
const HEAP_GROWING_PERCENT = 300;

export function letHeapGrow(): void {
  setFlagsFromString(`--heap-growing-percent=${HEAP_GROWING_PERCENT}`);
}

/**
 * Has V8 compile all functions of the modules that `load` imports, and keep their bytecode. By itself it compiles a function
 * at its first call, and drops what has not run for a few collections: every failover would wait for the compiler.
 */
export async function compiledAhead<Modules>(load: () => Promise<Modules>): Promise<Modules> {
  setFlagsFromString('--no-flush-bytecode');
  setFlagsFromString('--no-lazy');
  try {
    return await load();
  } finally {
    setFlagsFromString('--lazy');
  }
}
