/**
 * The log cleaner compacts the partitions of compacted topics, one partition at a time. As in Kafka, each replica
 * compacts its own log, so compaction causes no replication traffic. Replicas may differ only in obsolete records.
 * A record is obsolete if a later committed record or tombstone has the same key.
 */

import type { TaskScheduler } from '../../base/task-scheduler.js';
import { TaskSteps } from '../../base/task-steps.js';
import type { ClusterState } from '../../cluster/cluster-state.js';
import { effectiveTopicConfig, isCompacted, type TopicConfig } from '../../cluster/topic-config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { asLogIndex, type BrokerId, type LogIndex } from '../../raft/types.js';
import type { BrokerDependencies } from '../base/broker-options.js';
import { minCleanedIndex } from './cleaned-replicas.js';
import { CleaningPass, type CleaningTools } from './cleaning-pass.js';
import { bytesOf, cleaningPlan, retainsTombstones } from './cleaning-plan.js';
import type { DiskSpace } from '../health/disk-space.js';
import { LIMITS } from '../base/limits.js';
import type { PartitionHost } from '../partition/partition-host.js';
import type { Partitions } from '../partition/partitions.js';

/**
 * Ratio of the log cleaner's pause time to its work time. After each step, the pause is the step's duration
 * multiplied by this ratio.
 */
const CLEANER_PAUSE_RATIO = 2;
/**
 * Maximum total size of old segments awaiting deletion after compaction. The next checkpoint deletes them. The
 * cleaner pauses at this limit.
 */
const REPLACED_SEGMENT_BYTES_MAX = 268_435_456;
/** Polling interval while the log cleaner waits for free disk space. */
const CLEANER_SPACE_POLL_MS = 1_000;

/** The broker components that the log cleaner depends on. */
export interface CleanerContext extends Pick<
  BrokerDependencies,
  'clock' | 'journal' | 'transport' | 'decompress' | 'compress' | 'log'
> {
  readonly self: BrokerId;
  readonly tasks: TaskScheduler;
  readonly space: Pick<DiskSpace, 'freeBytes' | 'requiredFreeBytes'>;
  state(): ClusterState;
  failed(error: unknown): void;
}

/** Thrown to interrupt the cleaner when the broker stops. */
class Stopped extends Error {}

export class LogCleaner {
  readonly #context: CleanerContext;
  readonly #partitions: Partitions;
  readonly #intervalMs: number;
  readonly #tools: CleaningTools;
  readonly #steps: TaskSteps;
  #workedSinceMs = 0;
  /** Interrupts the current wait. */
  #wake: (() => void) | undefined;
  #isStopped = false;

  /** @param intervalMs Delay between the end of one round over all partitions and the start of the next. */
  constructor(context: CleanerContext, partitions: Partitions, intervalMs: number = LIMITS.retentionCheckMs) {
    const { clock, decompress = () => Promise.resolve(undefined), compress } = context;
    this.#context = context;
    this.#partitions = partitions;
    this.#intervalMs = intervalMs;
    this.#steps = new TaskSteps(context);
    this.#tools = {
      decompress,
      compress,
      wallMs: () => clock.wallMs(),
      shouldRest: () => this.#steps.isDue(),
      rest: () => this.#throttle(),
      waitForSpace: (bytes) => this.#waitForSpace(bytes),
    };
  }

  start(): void {
    this.#run().catch((error: unknown) => {
      if (!(error instanceof Stopped)) this.#context.failed(error);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#wake?.();
  }

  async #run(): Promise<void> {
    for (;;) {
      await this.#wait(this.#intervalMs);
      for (const { topic, group } of [...this.#context.state().byGroup.values()]) {
        if (this.#steps.isDue()) await this.#nextStep();
        const topicConfig = this.#context.state().topics.get(topic)?.config;
        const config = topicConfig && effectiveTopicConfig(topicConfig);
        const host = this.#partitions.get(group);
        if (config !== undefined && host !== undefined && isCompacted(config))
          await this.#clean(host, config);
      }
    }
  }

  async #clean(host: PartitionHost, config: TopicConfig): Promise<void> {
    const { log, appliedIndex } = host.group;
    const nowMs = this.#context.clock.wallMs();
    const segments = log.stored?.segments ?? [];
    const last = asLogIndex(Math.min(log.storedLastIndex, appliedIndex));
    const plan = cleaningPlan(segments, last, config, nowMs);
    if (plan === undefined) return;
    const { topic, partition } = host.assignment;
    const before = bytesOf(plan.segments);
    this.#workedSinceMs = this.#context.clock.monotonicMs();
    try {
      const mayDelete = plan.segments.some((segment) => !retainsTombstones(segment, config, nowMs));
      const deletedTo = mayDelete ? await this.#minCleanedIndex(host) : asLogIndex(0);
      await new CleaningPass(host, config, deletedTo, this.#tools).run(plan);
      const bytes = bytesOf(segmentsUpTo(host, plan.segments.at(-1)?.last ?? last));
      this.#context.log('compacted a partition', { topic, partition, bytesBefore: before, bytes });
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      // No data is lost: the original segments remain, and the next round retries.
      this.#context.log(
        'log compaction failed for a partition',
        { topic, partition, error: error.message },
        'warn',
      );
    }
  }

  #minCleanedIndex({ group }: PartitionHost): Promise<LogIndex> {
    return minCleanedIndex(group, this.#context.self, this.#context.transport);
  }

  /**
   * Pauses in proportion to the time just spent on compaction, so that the cleaner does not monopolize the disk or
   * the event loop.
   */
  async #throttle(): Promise<void> {
    const workedMs = this.#context.clock.monotonicMs() - this.#workedSinceMs;
    await this.#wait(workedMs * CLEANER_PAUSE_RATIO);
    await this.#nextStep();
    this.#workedSinceMs = this.#context.clock.monotonicMs();
  }

  /** Waits for the cleaner's turn on the event loop. Throws `Stopped` if the broker stops. */
  async #nextStep(): Promise<void> {
    await this.#steps.next();
    if (this.#isStopped) throw new Stopped();
  }

  /**
   * Waits until there is disk space to rewrite `bytes` bytes. The old and new segments both stay on disk until the
   * next checkpoint.
   */
  async #waitForSpace(bytes: number): Promise<void> {
    const { journal, space } = this.#context;
    const isLarge = (): boolean => journal.replacedBytes >= REPLACED_SEGMENT_BYTES_MAX;
    // The cleaner may use half of the disk reserve, because compaction may be the only way to free space.
    const isLowOnSpace = (): boolean => space.freeBytes - bytes < space.requiredFreeBytes / 2;
    while (isLarge() || isLowOnSpace()) {
      if (journal.replacedBytes > 0) journal.reclaimSpace();
      await this.#wait(CLEANER_SPACE_POLL_MS);
    }
    this.#workedSinceMs = this.#context.clock.monotonicMs();
  }

  /** Waits for `ms` milliseconds. Throws `Stopped` if the broker stops. */
  async #wait(ms: number): Promise<void> {
    if (!this.#isStopped) {
      await new Promise<void>((resolve) => {
        const cancel = this.#context.clock.schedule(ms, resolve);
        this.#wake = () => {
          cancel();
          resolve();
        };
      });
    }
    this.#wake = undefined;
    if (this.#isStopped) throw new Stopped();
  }
}

function segmentsUpTo({ group }: PartitionHost, last: LogIndex) {
  return (group.log.stored?.segments ?? []).filter((segment) => segment.last <= last);
}
