/**
 * Process metrics from Node and the operating system. Metrics without the Bellwether prefix use the same names as
 * the standard Prometheus client libraries.
 */

import {
  constants,
  monitorEventLoopDelay,
  type NodeGCPerformanceDetail,
  type PerformanceEntry,
  PerformanceObserver,
} from 'node:perf_hooks';
import type { Registry } from '../metrics/registry.js';
import type { FileSystem } from '../storage/fs/file-system.js';

/**
 * Sampling interval for file descriptor counts. The same interval is the time window for the event loop delay
 * percentiles.
 */
const SAMPLE_INTERVAL_MS = 10_000;
/** Period of the timer that measures event loop delay. */
const DELAY_RESOLUTION_MS = 20;
const PERCENTILES = [50, 99, 100] as const;

const GC_KINDS: Readonly<Record<number, string>> = {
  [constants.NODE_PERFORMANCE_GC_MINOR]: 'minor',
  [constants.NODE_PERFORMANCE_GC_MAJOR]: 'major',
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL]: 'incremental',
  [constants.NODE_PERFORMANCE_GC_WEAKCB]: 'weak_callbacks',
};

/** A garbage collection performance entry. Node's type definitions omit its `detail` field. */
type GcEntry = PerformanceEntry & { readonly detail: NodeGCPerformanceDetail };

/** Registers the process metrics and starts collecting them. Returns a function that stops the collection. */
export function addProcessMetrics(
  registry: Registry,
  files: Pick<FileSystem, 'list' | 'readFile'>,
): () => void {
  const startSeconds = Date.now() / 1_000 - process.uptime();
  registry.collect(
    'counter',
    'process_cpu_seconds_total',
    'User and system CPU time used by the process, in seconds.',
    () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    },
  );
  registry.collect(
    'gauge',
    'process_resident_memory_bytes',
    'Resident set size of the process, in bytes.',
    () => process.memoryUsage.rss(),
  );
  registry.collect(
    'gauge',
    'process_start_time_seconds',
    'Start time of the process, in seconds since the Unix epoch.',
    () => startSeconds,
  );
  const ends = [watchCollections(registry), watchDelays(registry), watchDescriptors(registry, files)];
  return () => {
    for (const end of ends) end();
  };
}

function watchCollections(registry: Registry): () => void {
  const seconds = registry.histograms<'kind'>(
    'gc_seconds',
    'Duration of garbage collections in seconds, by kind.',
  );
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
  registry.collectSeries(
    'gauge',
    'event_loop_delay_seconds',
    'Event loop delay in seconds over the last 10 s, by percentile. Percentile 100 is the maximum.',
    () =>
      PERCENTILES.map((percentile, i) => ({
        labels: { percentile: String(percentile) },
        value: seconds[i] ?? 0,
      })),
  );
  const timer = setInterval(() => {
    // The histogram records the time between timer ticks, so subtract the timer period to get the delay.
    seconds = PERCENTILES.map((each) =>
      Math.max(0, delays.percentile(each) / 1e9 - DELAY_RESOLUTION_MS / 1_000),
    );
    delays.reset();
  }, SAMPLE_INTERVAL_MS).unref();
  delays.enable();
  return () => {
    clearInterval(timer);
    delays.disable();
  };
}

/**
 * Registers the file descriptor gauges. The values are read from /proc on Linux. The gauges are omitted on other
 * platforms.
 */
function watchDescriptors(registry: Registry, files: Pick<FileSystem, 'list' | 'readFile'>): () => void {
  let open: number | undefined;
  let limit: number | undefined;
  const poll = async (): Promise<void> => {
    open = (await files.list('/proc/self/fd').catch(() => undefined))?.length;
    const limits = await files.readFile('/proc/self/limits').catch(() => undefined);
    const soft = /^Max open files +(\d+)/m.exec(Buffer.from(limits ?? []).toString())?.[1];
    limit = soft === undefined ? undefined : Number(soft);
  };
  const add = (name: string, help: string, read: () => number | undefined): void => {
    registry.collectSeries('gauge', name, help, () => {
      const value = read();
      return value === undefined ? [] : [{ labels: {}, value }];
    });
  };
  add('process_open_fds', 'Number of open file descriptors, including sockets.', () => open);
  add('process_max_fds', 'Soft limit on the number of open file descriptors.', () => limit);
  const timer = setInterval(() => void poll(), SAMPLE_INTERVAL_MS).unref();
  void poll();
  return () => clearInterval(timer);
}
