/**
 * The scrub periodically reads all segments on this broker at a throttled rate to detect corruption. Corrupt
 * segments can then be repaired before a consumer reads them, while other replicas still have the data.
 */

import type { TaskScheduler } from '../../base/task-scheduler.js';
import { TaskSteps } from '../../base/task-steps.js';
import type { Segment } from '../../storage/format/segment.js';
import type { Clock } from '../base/clock.js';
import { type Repairs, type Replica, replicaOf } from './repairs.js';
import { CorruptSegmentError } from '../../storage/format/corrupt-segment-error.js';
import type { BrokerOptions } from '../base/broker-options.js';
import type { ClusterHost } from '../metadata/cluster-host.js';
import type { RaftGroup } from '../multiraft/raft-group.js';

/** Maximum read rate of the scrub. */
const SCRUB_BYTES_PER_SECOND = 4_194_304;
/** Delay between broker startup and the first scrub. */
export const SCRUB_INITIAL_DELAY_MS = 60_000;
/** Default minimum interval between scrubs, measured from start to start. */
const SCRUB_INTERVAL_MS = 86_400_000;

/** The broker components that the scrub depends on. */
export interface ScrubContext {
  readonly clock: Clock;
  readonly tasks: TaskScheduler;
  readonly repairs: Repairs;
  /** Returns all replicas on this broker. */
  replicas(): Iterable<Replica>;
  log(message: string, fields: Readonly<Record<string, unknown>>, level: 'warn'): void;
  failed(error: unknown): void;
}

export class Scrub {
  readonly #context: ScrubContext;
  readonly #intervalMs: number;
  #cancel: (() => void) | undefined;
  #isStopped = false;

  /** @param intervalMs Minimum interval between scrubs, measured from start to start. Defaults to one day. */
  constructor(context: ScrubContext, intervalMs: number = SCRUB_INTERVAL_MS) {
    this.#context = context;
    this.#intervalMs = intervalMs;
  }

  start(): void {
    this.#run().catch((error: unknown) => {
      this.#context.failed(error);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  async #run(): Promise<void> {
    const { clock } = this.#context;
    const steps = new TaskSteps(this.#context);
    await this.#wait(Math.min(SCRUB_INITIAL_DELAY_MS, this.#intervalMs));
    for (;;) {
      const nextMs = clock.monotonicMs() + this.#intervalMs;
      for (const replica of this.#context.replicas()) {
        if (steps.isDue()) await steps.next();
        if (this.#isStopped) return;
        for (const segment of [...(replica.log.stored?.segments ?? [])]) await this.#check(replica, segment);
      }
      await this.#wait(Math.max(0, nextMs - clock.monotonicMs()));
    }
  }

  async #check(replica: Replica, segment: Segment): Promise<void> {
    try {
      // Skip entries before the start of the log, because other replicas have deleted them too.
      let place = await replica.log.repair?.indexEntries(segment, replica.log.firstIndex);
      while (place !== undefined && !segment.isRemoved) {
        const next = await this.#context.repairs.entries(replica, segment, place);
        const bytes = (next?.position ?? segment.bytes) - place.position;
        await this.#wait((bytes / SCRUB_BYTES_PER_SECOND) * 1_000);
        place = next;
      }
    } catch (error) {
      if (segment.isRemoved) return;
      if (!(error instanceof CorruptSegmentError)) throw error;
      const { message } = error;
      this.#context.log(
        'cannot repair a corrupt log segment: no other replica has a copy of the corrupt entries',
        { message },
        'warn',
      );
    }
  }

  /** Waits for `ms` milliseconds. The promise never resolves after the scrub has been stopped. */
  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (!this.#isStopped) this.#cancel = this.#context.clock.schedule(ms, resolve);
    });
  }
}

export function scrubOf(
  broker: Pick<ScrubContext, 'clock' | 'tasks' | 'log'> & {
    readonly options: BrokerOptions;
    readonly cluster: ClusterHost;
  },
  repairs: Repairs,
  groups: () => Iterable<RaftGroup>,
  failed: (error: unknown) => void,
): Scrub {
  const { clock, tasks, log } = broker;
  function* replicas(): Iterable<Replica> {
    for (const group of [...groups()]) yield replicaOf(group.id, group, broker.cluster.state);
  }
  return new Scrub({ clock, tasks, repairs, replicas, log, failed }, broker.options.scrubIntervalMs);
}
