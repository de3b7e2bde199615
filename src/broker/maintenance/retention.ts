/**
 * Deletes the records that are older, or more, than their topics keep. The leader of a partition decides and
 * proposes a deletion; every replica deletes by its entry in the log, so all of them by the same offset.
 *
 * One timer of the broker for all partitions: every interval it begins a pass, which looks at a bounded number of
 * them in a turn. A look costs nothing but memory reads, and a partition with nothing to delete sends nothing.
 */

import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import type { ClusterState } from '../../cluster/cluster-state.js';
import { configInForce, deletesOldRecords, UNLIMITED } from '../../cluster/topic-config.js';
import type { GroupId } from '../../raft/types.js';
import { asOffset, type Offset } from '../../records/offset.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { PartitionHost } from '../partition/partition-host.js';
import type { Partitions } from '../partition/partitions.js';

/** Deletions of retention that one broker has under way at a time. */
const RETENTION_DELETIONS_MAX = 64;
/** Consumer groups past their retention that a partition deletes at a time. */
const EXPIRED_GROUPS_MAX = 1_000;

/** What of a broker is needed here. */
export interface RetentionContext {
  readonly clock: Clock;
  state(): ClusterState;
  log(message: string, facts: Readonly<Record<string, unknown>>): void;
}

export class Retention {
  readonly #context: RetentionContext;
  readonly #partitions: Partitions;
  readonly #intervalMs: number;
  /** What is left to look at of the pass that runs. */
  #pass: Iterator<PartitionAssignment> | undefined;
  /** Groups whose deletion is not committed yet. */
  readonly #deleting = new Set<GroupId>();
  #cancel: (() => void) | undefined;

  /** @param intervalMs From the end of one pass to the next; `LIMITS.retentionCheckMs` where it is left out. */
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
      this.#arm(this.#turn() ? this.#intervalMs : LIMITS.retentionTurnMs);
    });
  }

  /** Looks at the next partitions. True when the pass is over. */
  #turn(): boolean {
    this.#pass ??= this.#context.state().byGroup.values();
    for (let looks = 0; looks < LIMITS.retentionLooksMax; looks += 1) {
      if (this.#deleting.size >= RETENTION_DELETIONS_MAX) return false;
      const next = this.#pass.next();
      if (next.done === true) {
        this.#pass = undefined;
        return true;
      }
      this.#look(next.value);
    }
    return false;
  }

  #look({ topic, group }: PartitionAssignment): void {
    const replica = this.#partitions.get(group);
    const nowMs = this.#context.clock.wallMs();
    // At followers too: they may come to lead.
    replica?.log.noteTime(nowMs);
    const config = this.#context.state().topics.get(topic)?.config;
    if (replica?.leads !== true || config === undefined || this.#deleting.has(group)) return;
    const inForce = configInForce(config);
    const { retention_bytes: bytes, retention_ms: ageMs, offsets_retention_ms: quietMs } = inForce;
    if (quietMs !== UNLIMITED) this.#expireOffsets(replica, nowMs - quietMs);
    if (this.#deleting.has(group) || !deletesOldRecords(inForce)) return;
    const before = replica.log.expired({
      bytes: bytes === UNLIMITED ? undefined : bytes,
      sinceMs: ageMs === UNLIMITED ? undefined : nowMs - ageMs,
      nowMs,
    });
    if (before === undefined || before <= replica.log.logStartOffset) return;
    this.#deleting.add(group);
    void this.#delete(replica, before);
  }

  /** Deletes what consumer groups have here that committed nothing since; the rest of many with the next pass. */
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
      // Nothing is lost by it: the next pass, here or at the next leader, finds the same records.
      this.#context.log('records past their retention were not deleted', { group, error: String(error) });
    } finally {
      this.#deleting.delete(group);
    }
  }
}
