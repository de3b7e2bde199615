/**
 * Streams the committed records of a partition from a start position. After catching up, the stream delivers new
 * records as they are committed.
 *
 * A stream stores only its current offset and buffers no records. It reads from the log only when the client can
 * accept more data (backpressure). At the high watermark, it waits without polling. The stream ends as soon as
 * another broker becomes the leader.
 */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import type { ClientStream, ClientStreams } from '../admission/client-streams.js';
import type { Access } from '../call/access.js';
import { checkInt, checkOffset, checkPartitionRef } from '../call/fields.js';
import { assignmentOf, confirmedReplica } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { LIMITS } from '../../broker/base/limits.js';
import type { Fetched, PartitionHost } from '../../broker/partition/partition-host.js';
import { decompressFetched, type DecompressionPolicy } from './decompress-batches.js';
import { readableReplica, recordRead } from './partition-reads.js';
import type { RecordsBroker } from './records-broker.js';

export interface ConsumeRequest extends PartitionRef {
  /**
   * Start position: an offset, the log start offset ('earliest'), the high watermark ('latest'), or the first
   * record at or after a timestamp.
   */
  readonly start: number | 'earliest' | 'latest' | { readonly timestampMs: number };
  /** Exclusive end offset, or undefined to consume indefinitely. */
  readonly endOffset: number | undefined;
  /** Whether to stop at the high watermark that the partition had when the stream started. */
  readonly untilEnd: boolean;
  /** Maximum bytes per response message. Defaults to 1 MiB. */
  readonly bytesMax?: number | undefined;
  readonly allowFollower: boolean;
  /** Selects batches to decompress. By default, batches are returned as stored. */
  readonly decompression?: DecompressionPolicy;
  readonly sink: ConsumeSink;
}

/** The destination of a consume stream's responses. */
export interface ConsumeSink {
  /** Whether the client has disconnected. */
  readonly isClosed: boolean;
  /**
   * Whether the sink is applying backpressure. The sink must call the `onChange` callback when it can accept data
   * again.
   */
  readonly isFull: boolean;
  /**
   * Sends the batches read at `offset`, excluding records at or after `endOffset`. Returns the next offset to read.
   * The first call has no batches and only reports the start offset and the topic ID.
   */
  send(fetched: Fetched, offset: number, endOffset: number, topicId?: string): number;
  /** Sets the callback that is invoked when the sink can accept more data or has closed. */
  onChange(resume: () => void): void;
}

/**
 * Location of the partition's leader: this broker ('here'), another broker ('elsewhere') or unknown ('nowhere').
 */
type LeaderLocation = 'here' | 'elsewhere' | 'nowhere';

/**
 * Runs a consume stream. Resolves when the stream reaches its end offset or the client disconnects.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER, OFFSET_OUT_OF_RANGE, SHUTTING_DOWN,
 * TOO_MANY_STREAMS. Can also throw any error of `listOffset` if the start or end position depends on the high
 * watermark.
 */
export async function consume(
  broker: RecordsBroker,
  request: ConsumeRequest,
  { access, caller, clientState: { streams }, onAccessRevoked }: Call,
): Promise<void> {
  const { start, endOffset, bytesMax, sink } = request;
  checkPartitionRef(request);
  if (typeof start === 'number') checkOffset('offset', start);
  if (typeof start === 'object') checkOffset('timestamp_ms', start.timestampMs);
  checkOffset('end_offset', endOffset);
  checkInt('max_bytes', bytesMax, 1, LIMITS.fetchBytesMax);
  const reader = new Reader(broker, streams, request, assignmentOf(broker, request), access);
  const unregister = streams.consume.add(reader);
  const unwatch = reader.watch();
  const unsubscribe = onAccessRevoked((error) => reader.stop(error));
  sink.onChange(() => {
    reader.wake();
  });
  try {
    await reader.run(sink, caller.address);
  } finally {
    unwatch();
    unsubscribe();
    unregister();
    streams.consumeBudget.release(reader);
  }
}

class Reader implements ClientStream {
  readonly #broker: RecordsBroker;
  readonly #streams: ClientStreams;
  readonly #request: ConsumeRequest;
  readonly #assignment: PartitionAssignment;
  readonly #access: Access;
  #closeError: BellwetherError | undefined;
  #leaderLocation: LeaderLocation;
  /** Whether `wake` has been called since the last wait ended. */
  #isWoken = false;
  #wake: (() => void) | undefined;

  constructor(
    broker: RecordsBroker,
    streams: ClientStreams,
    request: ConsumeRequest,
    assignment: PartitionAssignment,
    access: Access,
  ) {
    this.#access = access;
    this.#broker = broker;
    this.#streams = streams;
    this.#request = request;
    this.#assignment = assignment;
    this.#leaderLocation = this.#locateLeader();
  }

  stop(error: BellwetherError): void {
    this.#closeError ??= error;
    this.wake();
  }

  fail(error: BellwetherError): void {
    this.stop(error);
  }

  wake(): void {
    this.#isWoken = true;
    this.#wake?.();
  }

  /**
   * Watches the partition's leadership and wakes the reader whenever the `LeaderLocation` changes. Returns a
   * function that stops watching.
   */
  watch(): () => void {
    return this.#broker.table.watch(this.#assignment.group, () => {
      const location = this.#locateLeader();
      if (location === this.#leaderLocation) return;
      this.#leaderLocation = location;
      this.wake();
    });
  }

  /** @param address Address of the client. The streams of one connection share their turns in the task scheduler. */
  async run(sink: ConsumeSink, address: string): Promise<void> {
    const { endOffset = Infinity, untilEnd } = this.#request;
    let replica = this.#replica();
    let offset = await this.#start();
    const { highWatermark, logStartOffset } = replica.log;
    const end = untilEnd ? Math.min(endOffset, highWatermark) : endOffset;
    // Validate the start offset before sending the first response.
    replica.checkOffset(offset);
    const topicId = this.#broker.cluster.state.topicId(this.#request.topic);
    sink.send({ batches: [], highWatermark, logStartOffset }, offset, end, topicId);
    const { consumeBudget: budget } = this.#streams;
    let hasTurn = false;
    while (!sink.isClosed && offset < end) {
      if (this.#closeError !== undefined) throw this.#closeError;
      this.#broker.checkServing();
      replica = this.#replica();
      if (sink.isFull) {
        await this.#waitForWakeup();
        continue;
      }
      if (offset >= replica.log.highWatermark && !replica.group.isDropped) {
        replica.checkOffset(offset);
        budget.release(this);
        await this.#waitForRecords(replica, offset);
        continue;
      }
      const delayMs = this.#access.throttle.delayMs('read');
      if (delayMs > 0) {
        budget.release(this);
        const cancel = this.#broker.clock.schedule(delayMs, () => this.wake());
        await this.#waitForWakeup();
        cancel();
        continue;
      }
      budget.activate(this);
      const turn: Promise<void> | undefined = hasTurn
        ? undefined
        : this.#broker.tasks.turn('client', address);
      hasTurn = true;
      if (turn !== undefined) {
        await turn;
        continue;
      }
      if (!budget.tryAcquire(this)) {
        await this.#waitForWakeup();
        continue;
      }
      hasTurn = false;
      const fetched = await replica.fetch(offset, this.#bytesMax());
      budget.completeRead(this, recordRead(this.#broker, this.#access, this.#request.topic, fetched));
      if (fetched.batches.length > 0)
        offset = sink.send(await decompressFetched(this.#broker, fetched, this.#request), offset, end);
      else await this.#waitForRecords(replica, offset);
    }
  }

  /**
   * Resolves the start position to an offset. If the start or end position depends on the high watermark, the
   * lookup is a linearizable read (ReadIndex). Streams that allow follower reads skip the leadership check.
   */
  async #start(): Promise<number> {
    const { start, untilEnd, allowFollower } = this.#request;
    const needsNewest = untilEnd || start === 'latest' || typeof start === 'object';
    if (needsNewest && !allowFollower) {
      await confirmedReplica(this.#broker, this.#request, LIMITS.defaultTimeoutMs);
    }
    const replica = this.#replica();
    if (typeof start === 'number') return start;
    if (start === 'earliest') return replica.log.logStartOffset;
    if (start === 'latest') return replica.log.highWatermark;
    const found = await replica.firstAtTime(start.timestampMs, this.#broker.decompress);
    return found?.offset ?? replica.log.highWatermark;
  }

  /**
   * Returns the local replica to read from.
   *
   * @throws BellwetherError NOT_LEADER, NO_LEADER, UNKNOWN_TOPIC_OR_PARTITION
   */
  #replica(): PartitionHost {
    // The assignment names the Raft group. If the topic is deleted and recreated with the same name, the stream must
    // not continue on the new topic.
    return readableReplica(this.#broker, this.#assignment, this.#request.allowFollower);
  }

  #locateLeader(): LeaderLocation {
    const { group } = this.#assignment;
    const leader = this.#broker.table.leaderOf(group);
    if (leader === undefined) return this.#broker.replica(group)?.leads === true ? 'here' : 'nowhere';
    return leader.leader === this.#broker.id ? 'here' : 'elsewhere';
  }

  /**
   * Returns the maximum size of the next read. Each active stream gets an equal share of the consume memory budget. The
   * request's size limit and the caller's quota can reduce that share.
   */
  #bytesMax(): number {
    return Math.min(
      this.#request.bytesMax ?? LIMITS.fetchBytesDefault,
      this.#streams.consumeBudget.bytesPerReadMax,
      this.#access.throttle.bytesMax,
    );
  }

  /** Waits until a record may be available at `offset`, or until the reader is woken for another reason. */
  async #waitForRecords(replica: PartitionHost, offset: number): Promise<void> {
    if (offset < replica.log.highWatermark) {
      // The log changed during the read. Yield to the event loop and then retry.
      await new Promise<void>((resolve) => {
        this.#broker.clock.defer(resolve);
      });
      return;
    }
    const stop = replica.onReached(offset, () => {
      this.wake();
    });
    try {
      await this.#waitForWakeup();
    } finally {
      stop();
    }
  }

  /**
   * Waits until the reader is woken. If no leader is known for `leaderWaitMsMax`, ends the stream so that the
   * client tries another broker.
   */
  async #waitForWakeup(): Promise<void> {
    const { clock } = this.#broker;
    const { topic, partition, allowFollower } = this.#request;
    if (!this.#isWoken) {
      const isLeaderless = !allowFollower && this.#locateLeader() === 'nowhere';
      const abort = (): void => {
        this.stop(this.#broker.notLeaderError(this.#assignment.group, { topic, partition }));
      };
      const cancel = isLeaderless ? clock.schedule(LIMITS.leaderWaitMsMax, abort) : undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      cancel?.();
      this.#wake = undefined;
    }
    this.#isWoken = false;
  }
}
