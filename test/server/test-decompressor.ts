/** The broker's decompressor for tests. Worker threads cannot run TypeScript, so they use the built entry point. */
import { MemoryPool } from '../../src/base/memory-pool.js';
import { TaskScheduler } from '../../src/base/task-scheduler.js';
import { Decompressor, type DecompressorOptions } from '../../src/server/decompress.js';

export function testDecompressor(options: Partial<DecompressorOptions> = {}): Decompressor {
  return new Decompressor({
    memory: new MemoryPool(),
    // Ticks are microtasks, so that the shared instance does not depend on a test's timers.
    tasks: new TaskScheduler({ monotonicMs: () => 0, defer: queueMicrotask, soon: queueMicrotask }),
    onWarning: () => undefined,
    workerUrl: new URL('../../dist/src/server/decompression-worker.js', import.meta.url),
    ...options,
  });
}

export const { decompress } = testDecompressor();
