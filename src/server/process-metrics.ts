/** What Node and the system know of this process. The names without prefix are those that Prometheus' own libraries use. */

import {
  constants,
  monitorEventLoopDelay,
  type NodeGCPerformanceDetail,
  type PerformanceEntry,
  PerformanceObserver,
} from 'node:perf_hooks';
import type { Registry } from '../metrics/registry.js';
import type { FileSystem } from '../storage/fs/file-system.js';

/** Pause between two looks at what is not to be had at once, and time that the delays told stand for. */
const LOOK_MS = 10_000;
/** Each so often a timer measures by how much it is late. */
const DELAY_RESOLUTION_MS = 20;
const PERCENTILES = [50, 99, 100] as const;

const GC_KINDS: Readonly<Record<number, string>> = {
  [constants.NODE_PERFORMANCE_GC_MINOR]: 'minor',
  [constants.NODE_PERFORMANCE_GC_MAJOR]: 'major',
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL]: 'incremental',
  [constants.NODE_PERFORMANCE_GC_WEAKCB]: 'weak_callbacks',
};

/** What the types of Node leave out. */
type GcEntry = PerformanceEntry & { readonly detail: NodeGCPerformanceDetail };

/** Watches from now on; the returned function ends that. */
export function addProcessMetrics(
  registry: Registry,
  files: Pick<FileSystem, 'list' | 'readFile'>,
): () => void {
  const startSeconds = Date.now() / 1_000 - process.uptime();
  registry.kept('counter', 'process_cpu_seconds_total', 'CPU time, of user and system.', () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  });
  registry.kept('gauge', 'process_resident_memory_bytes', 'Memory that the process has.', () =>
    process.memoryUsage.rss(),
  );
  registry.kept(
    'gauge',
    'process_start_time_seconds',
    'When it began, since the Unix epoch.',
    () => startSeconds,
  );
  const ends = [watchCollections(registry), watchDelays(registry), watchDescriptors(registry, files)];
  return () => {
    for (const end of ends) end();
  };
}

function watchCollections(registry: Registry): () => void {
  const seconds = registry.histograms<'kind'>('gc_seconds', 'Garbage collections, by kind.');
  for (const kind of Object.values(GC_KINDS)) seconds.of({ kind });
  const observer = new PerformanceObserver((list) => {
    for (const { duration, detail } of list.getEntries() as GcEntry[]) {
      seconds.of({ kind: GC_KINDS[detail.kind] ?? 'other' }).observe(duration);
    }
  });
  observer.observe({ entryTypes: ['gc'] });
  return () => observer.disconnect();
}

function watchDelays(registry: Registry): () => void {
  const delays = monitorEventLoopDelay({ resolution: DELAY_RESOLUTION_MS });
  let seconds = PERCENTILES.map(() => 0);
  registry.keptSeries(
    'gauge',
    'event_loop_delay_seconds',
    'By how much timers were late in the last 10 s; the percentile 100 is the longest.',
    () =>
      PERCENTILES.map((percentile, i) => ({
        labels: { percentile: String(percentile) },
        value: seconds[i] ?? 0,
      })),
  );
  const timer = setInterval(() => {
    // What is measured is the time from one look of the timer to the next.
    seconds = PERCENTILES.map((each) =>
      Math.max(0, delays.percentile(each) / 1e9 - DELAY_RESOLUTION_MS / 1_000),
    );
    delays.reset();
  }, LOOK_MS).unref();
  delays.enable();
  return () => {
    clearInterval(timer);
    delays.disable();
  };
}

/** As Linux tells them; elsewhere both are left out. */
function watchDescriptors(registry: Registry, files: Pick<FileSystem, 'list' | 'readFile'>): () => void {
  let open: number | undefined;
  let most: number | undefined;
  const look = async (): Promise<void> => {
    open = (await files.list('/proc/self/fd').catch(() => undefined))?.length;
    const limits = await files.readFile('/proc/self/limits').catch(() => undefined);
    const soft = /^Max open files +(\d+)/m.exec(Buffer.from(limits ?? []).toString())?.[1];
    most = soft === undefined ? undefined : Number(soft);
  };
  const add = (name: string, help: string, read: () => number | undefined): void => {
    registry.keptSeries('gauge', name, help, () => {
      const value = read();
      return value === undefined ? [] : [{ labels: {}, value }];
    });
  };
  add('process_open_fds', 'Open files and connections.', () => open);
  add('process_max_fds', 'How many there may be.', () => most);
  const timer = setInterval(() => void look(), LOOK_MS).unref();
  void look();
  return () => clearInterval(timer);
}
