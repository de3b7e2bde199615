/**
 * Enforces time-based and size-based retention. The partition leader proposes a delete-records entry, so all
 * replicas delete up to the same offset.
 *
 * One timer per broker periodically starts a pass over all partitions. The pass checks a bounded number of
 * partitions per event loop iteration. A check does no disk I/O, and causes no network traffic if there is nothing
 * to delete.
 */

import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import type { ClusterState } from '../../cluster/cluster-state.js';
import { effectiveTopicConfig, deletesOldRecords, UNLIMITED } from '../../cluster/topic-config.js';
import type { RaftGroupId } from '../../raft/types.js';
import { asOffset, type Offset } from '../../records/offset.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { PartitionHost } from '../partition/partition-host.js';
import type { Partitions } from '../partition/partitions.js';

/** Maximum number of concurrent retention deletions per broker. */
const RETENTION_DELETIONS_MAX = 64;
/** Maximum number of consumer groups to expire per partition in one retention pass. */
const EXPIRED_GROUPS_MAX = 1_000;

/** The broker components that retention depends on. */
export interface RetentionContext {
  readonly clock: Clock;
  state(): ClusterState;
  log(message: string, fields: Readonly<Record<string, unknown>>): void;
}

export class Retention {
  readonly #context: RetentionContext;
  readonly #partitions: Partitions;
  readonly #intervalMs: number;
  /** The partitions that the current pass has not checked yet. */
  #pass: Iterator<PartitionAssignment> | undefined;
  /** Raft groups with an uncommitted delete-records entry. */
  readonly #deleting = new Set<RaftGroupId>();
  #cancel: (() => void) | undefined;

  /**
   * @param intervalMs Delay between the end of one pass and the start of the next. Defaults to
   * `LIMITS.retentionCheckMs`.
   */
  constructor(
    context: RetentionContext,
    partitions: Partitions,
    intervalMs: number = LIMITS.retentionCheckMs,
  ) {
    this.#context = context;
    this.#partitions = partitions;
    this.#intervalMs = intervalMs;
  }

  start(): void {
    this.#arm(this.#intervalMs);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #arm(delayMs: number): void {
    this.#cancel = this.#context.clock.schedule(delayMs, () => {
      this.#arm(this.#checkBatch() ? this.#intervalMs : LIMITS.retentionBatchDelayMs);
    });
  }

  /** Checks the next batch of partitions. Returns true if the pass is complete. */
  #checkBatch(): boolean {
    this.#pass ??= this.#context.state().byGroup.values();
    for (let checked = 0; checked < LIMITS.retentionBatchPartitionsMax; checked += 1) {
      if (this.#deleting.size >= RETENTION_DELETIONS_MAX) return false;
      const next = this.#pass.next();
      if (next.done === true) {
        this.#pass = undefined;
        return true;
      }
      this.#checkPartition(next.value);
    }
    return false;
  }

  #checkPartition({ topic, group }: PartitionAssignment): void {
    const replica = this.#partitions.get(group);
    const nowMs = this.#context.clock.wallMs();
    // Followers also record the append time, because a follower may later become the leader.
    replica?.log.recordAppendTime(nowMs);
    const config = this.#context.state().topics.get(topic)?.config;
    if (replica?.leads !== true || config === undefined || this.#deleting.has(group)) return;
    const effective = effectiveTopicConfig(config);
    const {
      retention_bytes: bytes,
      retention_ms: ageMs,
      offsets_retention_ms: offsetsRetentionMs,
    } = effective;
    if (offsetsRetentionMs !== UNLIMITED) this.#expireOffsets(replica, nowMs - offsetsRetentionMs);
    if (this.#deleting.has(group) || !deletesOldRecords(effective)) return;
    const before = replica.log.expired({
      bytes: bytes === UNLIMITED ? undefined : bytes,
      sinceMs: ageMs === UNLIMITED ? undefined : nowMs - ageMs,
      nowMs,
    });
    if (before === undefined || before <= replica.log.logStartOffset) return;
    this.#deleting.add(group);
    void this.#delete(replica, before);
  }

  /**
   * Expires the offsets of consumer groups that have not committed since `sinceMs`. Expires at most
   * `EXPIRED_GROUPS_MAX` groups per pass.
   */
  #expireOffsets(replica: PartitionHost, sinceMs: number): void {
    const expired = replica.log.consumerGroupsBefore(sinceMs, EXPIRED_GROUPS_MAX);
    if (expired.length === 0) return;
    const { group } = replica.assignment;
    const deletion = { offset: asOffset(0), generation: undefined, claim: false, deletes: true };
    this.#deleting.add(group);
    void Promise.allSettled(
      expired.map((name) => {
        const commit = { ...deletion, group: name, committedAtMs: Math.floor(sinceMs) };
        return replica.commitOffset(commit, LIMITS.defaultTimeoutMs);
      }),
    ).then(() => this.#deleting.delete(group));
  }

  async #delete(replica: PartitionHost, before: Offset): Promise<void> {
    const { group } = replica.assignment;
    try {
      await replica.deleteRecords(before, LIMITS.defaultTimeoutMs);
    } catch (error) {
      // The failure is harmless, because the leader retries the deletion in its next retention pass.
      this.#context.log('failed to delete records that exceed the retention limit', {
        group,
        error: String(error),
      });
    } finally {
      this.#deleting.delete(group);
    }
  }
}
