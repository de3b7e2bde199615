/**
 * Cleans the partitions of compacted topics, one at a time: every replica for itself, as in Kafka, so that nothing is sent for
 * it. What a replica lacks of another was replaced, or deleted, by what both have or will have.
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import { configInForce, isCompacted, type TopicConfig } from '../../cluster/topic-config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { asLogIndex, type BrokerId, type LogIndex } from '../../raft/types.js';
import type { BrokerParts } from '../base/broker-options.js';
import { cleanedEverywhere } from './cleaned-replicas.js';
import { CleaningPass, type CleaningTools } from './cleaning-pass.js';
import { bytesOf, cleaningPlan, isRetained } from './cleaning-plan.js';
import type { DiskSpace } from '../health/disk-space.js';
import { LIMITS } from '../base/limits.js';
import type { PartitionHost } from '../partition/partition-host.js';
import type { Partitions } from '../partition/partitions.js';

/** After each piece it rests for this many times as long as that took. */
const CLEANING_RESTS = 2;
/** Bytes of segments that it has written anew, and that are on the disk until the next checkpoint; it waits beyond. */
const CLEANED_BYTES_MAX = 268_435_456;
/** Pause between two looks at whether there is room. */
const CLEANING_ROOM_LOOK_MS = 1_000;

/** What of a broker is needed here. */
export interface CleanerContext extends Pick<
  BrokerParts,
  'clock' | 'journal' | 'transport' | 'decompress' | 'compress' | 'log'
> {
  readonly self: BrokerId;
  readonly space: Pick<DiskSpace, 'freeBytes' | 'keptBytes'>;
  state(): ClusterState;
  failed(error: unknown): void;
}

/** The broker stops. */
class Stopped extends Error {}

export class LogCleaner {
  readonly #context: CleanerContext;
  readonly #partitions: Partitions;
  readonly #intervalMs: number;
  readonly #tools: CleaningTools;
  #workedSinceMs = 0;
  /** Ends the wait that is under way. */
  #wake: (() => void) | undefined;
  #isStopped = false;

  /** @param intervalMs From the end of one round over all partitions to the next. */
  constructor(context: CleanerContext, partitions: Partitions, intervalMs: number = LIMITS.retentionCheckMs) {
    const { clock, decompress = () => Promise.resolve(undefined), compress } = context;
    this.#context = context;
    this.#partitions = partitions;
    this.#intervalMs = intervalMs;
    this.#tools = {
      decompress,
      compress,
      wallMs: () => clock.wallMs(),
      rest: () => this.#rest(),
      room: (bytes) => this.#room(bytes),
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
      let looks = 0;
      for (const { topic, group } of [...this.#context.state().byGroup.values()]) {
        looks += 1;
        if (looks % LIMITS.retentionLooksMax === 0) await this.#wait(LIMITS.retentionTurnMs);
        const topicConfig = this.#context.state().topics.get(topic)?.config;
        const config = topicConfig && configInForce(topicConfig);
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
      const mayDelete = plan.segments.some((segment) => !isRetained(segment, config, nowMs));
      const deletedTo = mayDelete ? await this.#cleanedEverywhere(host) : asLogIndex(0);
      await new CleaningPass(host, config, deletedTo, this.#tools).run(plan);
      const bytes = bytesOf(segmentsUpTo(host, plan.segments.at(-1)?.last ?? last));
      this.#context.log('cleaned a partition', { topic, partition, bytesBefore: before, bytes });
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      // Nothing is lost by it: what was there is there, and the next round begins anew.
      this.#context.log('a partition was not cleaned', { topic, partition, error: error.message }, 'warn');
    }
  }

  #cleanedEverywhere({ group }: PartitionHost): Promise<LogIndex> {
    return cleanedEverywhere(group, this.#context.self, this.#context.transport);
  }

  /** For longer than it worked, so that neither the disk nor the event loop is busy with it. */
  async #rest(): Promise<void> {
    const workedMs = this.#context.clock.monotonicMs() - this.#workedSinceMs;
    await this.#wait(workedMs * CLEANING_RESTS);
    this.#workedSinceMs = this.#context.clock.monotonicMs();
  }

  /** What was written anew is on the disk twice until the next checkpoint. */
  async #room(bytes: number): Promise<void> {
    const { journal, space } = this.#context;
    const isLarge = (): boolean => journal.replacedBytes >= CLEANED_BYTES_MAX;
    // Half of the reserve may be taken for it: where only cleaning makes room, it must be able to begin.
    const isShort = (): boolean => space.freeBytes - bytes < space.keptBytes / 2;
    while (isLarge() || isShort()) {
      if (journal.replacedBytes > 0) journal.makeRoom();
      await this.#wait(CLEANING_ROOM_LOOK_MS);
    }
    this.#workedSinceMs = this.#context.clock.monotonicMs();
  }

  /** @throws Stopped */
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
