/** Creates the components that measure a broker and its peers, and connects them to each other. */

import type { MemoryPool } from '../base/memory-pool.js';
import type { TaskScheduler } from '../base/task-scheduler.js';
import type { BrokerMetrics } from '../metrics/broker-metrics.js';
import { DEFAULT_RAFT_TUNING } from '../raft/config.js';
import {
  type BrokerDependencies,
  type BrokerOptions,
  FAILURE_TIMEOUTS_DEFAULT,
} from './base/broker-options.js';
import { LIMITS } from './base/limits.js';
import type { Workload } from './base/workload.js';
import { ClusterConditions } from './health/cluster-conditions.js';
import { createDiskMonitor, type DiskMonitor } from './health/disk-monitor.js';
import type { Scheduler } from './multiraft/scheduler.js';
import { Liveness } from './peers/liveness.js';
import type { RaftGroupEvents } from './raft-group-events.js';

export interface MonitorsContext {
  readonly workload: Workload;
  readonly metrics: BrokerMetrics;
  readonly memory: MemoryPool;
  readonly tasks: TaskScheduler;
  scheduler(): Scheduler;
  groupEvents(): RaftGroupEvents;
  /** Called on each heartbeat tick. */
  beat(lagMs: number): void;
}

export interface Monitors {
  readonly conditions: ClusterConditions;
  readonly disk: DiskMonitor;
  readonly liveness: Liveness;
}

export function createMonitors(
  options: BrokerOptions,
  parts: BrokerDependencies,
  context: MonitorsContext,
): Monitors {
  const { clock, transport } = parts;
  const { workload, metrics, memory, tasks } = context;
  const bounds = options.failureTimeouts ?? FAILURE_TIMEOUTS_DEFAULT;
  const conditions = new ClusterConditions({
    clock,
    workload,
    tuning: { ...DEFAULT_RAFT_TUNING, ...options.tuning },
    diskLatencyMs: (): number => disk.latencyMs,
    hasBacklog: () => tasks.queued('client') > 0,
    isAlive: (peer): boolean => liveness.isUp(peer),
  });
  const disk = createDiskMonitor(
    options,
    parts,
    {
      oldestMs: () => context.scheduler().oldestWriteMs,
      lastLatencyMs: () => context.scheduler().lastWriteLatencyMs,
    },
    (pendingMs) => context.groupEvents().diskStalled(pendingMs),
    {
      bounds,
      budget: memory.budgets.journal,
      // A follower's report of the same stall arrives one round trip after this broker's write started.
      timeoutMs: () =>
        Math.max(
          workload.wasHeavyLately || workload.wasLaggingLately ? LIMITS.loadedTimeoutMs : 0,
          3 * conditions.typicalRoundTripMs,
        ),
      arePeerDisksFaster: (pendingMs) => conditions.arePeerDisksFaster(pendingMs),
    },
  );
  const liveness = new Liveness(
    clock,
    workload,
    metrics,
    {
      beat: (lagMs) => {
        conditions.beat(lagMs);
        context.beat(lagMs);
      },
      sendHeartbeat: (peer, sequence) => transport.sendHeartbeat(peer, sequence),
      measured: (peer, roundTripMs, load) => conditions.report(peer, roundTripMs, load),
      isIdle: () => context.scheduler().isIdle,
      linkUp: (peer) => context.groupEvents().linkUp(peer),
      linkDown: (peer, cause) => context.groupEvents().linkDown(peer, cause),
      linkReconnected: (peer) => context.groupEvents().linkReconnected(peer),
    },
    bounds,
  );
  return { conditions, disk, liveness };
}
