/**
 * Decides when each produced batch starts. A batch holds part of the `produce` memory budget from its arrival, and
 * starts when the task scheduler has time for it and the produce window has space for it.
 *
 * Waiting batches start in round-robin order at three levels: connections, the topics of a connection, and the
 * partitions of a topic. The batches that one connection sends to one partition start in arrival order.
 */

import type { MemoryBudget } from '../../base/memory-pool.js';
import type { Broker } from '../../broker/broker.js';
import type { RaftGroup } from '../../broker/multiraft/raft-group.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { PRODUCE_LIMITS } from './produce-limits.js';
import {
  type PartitionBatch,
  ProduceWindow,
  type WindowBroker,
  type WindowEntry,
  type WindowUser,
} from './produce-window.js';

export type QueueBroker = WindowBroker & Pick<Broker, 'memory' | 'tasks'>;

/** Receives the queue's decision about one batch. The methods must not throw. */
export interface Applicant {
  /** Called once, possibly synchronously: without an error if the batch may start, or with one if it must fail. */
  start(error?: BellwetherError): void;
  /** Called when the batch begins to wait for its own partition instead of for the broker. */
  parked?: (() => void) | undefined;
}

/** A batch that holds memory. Only the queue modifies it. */
export interface Reservation {
  readonly write: PartitionBatch;
  readonly flow: Flow;
  readonly deadlineMs: number;
  entry: WindowEntry | undefined;
  isFinished: boolean;
}

interface Waiter {
  readonly reservation: Reservation;
  readonly applicant: Applicant;
  cancelTimer: (() => void) | undefined;
}

/** The waiting batches of one connection for one partition. */
interface Lane {
  readonly partition: number;
  readonly waiters: Set<Waiter>;
  /** Set while the lane waits for its partition. Cancels that wait. */
  unpark: (() => void) | undefined;
}

/** The batches of one connection for one topic. */
interface Flow extends WindowUser {
  readonly client: Client;
  readonly topic: string;
  readonly lanes: Map<number, Lane>;
  /** The lanes that are not parked, in the order of their next turn. */
  readonly ready: Set<Lane>;
  reservations: number;
}

/** A connection that has at least one reservation. An idle connection has no state here. */
interface Client {
  readonly address: string;
  readonly flows: Map<string, Flow>;
  /** The flows that have a ready lane and are not waiting for the window, in the order of their next turn. */
  readonly ready: Set<Flow>;
  /** Number of ready lanes in all flows. */
  readyLanes: number;
  memoryBytes: number;
  /** Whether the client's task is queued or running. A client has at most one. */
  isScheduled: boolean;
}

export class ProduceQueue {
  readonly #broker: QueueBroker;
  readonly #memory: MemoryBudget;
  readonly #window: ProduceWindow;
  readonly #clients = new Map<string, Client>();
  /** The flows that are waiting for the window. */
  readonly #blocked = new Set<Flow>();
  #batchBytes = 0;
  #stopError: BellwetherError | undefined;

  constructor(broker: QueueBroker) {
    this.#broker = broker;
    this.#memory = broker.memory.budgets.produce;
    this.#window = new ProduceWindow(broker);
  }

  /** Total size of the batches that are waiting, uncommitted or without a result. */
  get batchBytes(): number {
    return this.#batchBytes;
  }

  /** Whether streams should pause so that the memory budget is not exhausted. */
  get isMemoryLow(): boolean {
    return this.#memory.usedBytes > this.#memory.limitBytes * PRODUCE_LIMITS.pauseFraction;
  }

  /** Returns whether a connection has batches that are waiting for the scheduler or the window. */
  hasBacklog(address: string): boolean {
    return (this.#clients.get(address)?.readyLanes ?? 0) > 0;
  }

  /**
   * Reserves memory for a batch, or returns UNANSWERED_BYTES_EXCEEDED. The caller must pass a reservation to `admit`,
   * and later to `finish`.
   */
  reserve(address: string, write: PartitionBatch, deadlineMs: number): Reservation | BellwetherError {
    const bytes = memoryOf(write);
    const { limitBytes, usedBytes } = this.#memory;
    const isLight = (this.#clients.get(address)?.memoryBytes ?? 0) < PRODUCE_LIMITS.lightClientBytes;
    const bytesMax = isLight ? limitBytes : Math.floor(limitBytes * (1 - PRODUCE_LIMITS.reservedFraction));
    if (usedBytes > 0 && usedBytes + bytes > bytesMax) return budgetExhausted(usedBytes + bytes, bytesMax);
    const flow = this.#flowOf(address, write.topic);
    flow.reservations += 1;
    flow.client.memoryBytes += bytes;
    this.#memory.add(bytes);
    this.#batchBytes += write.batch.length;
    return { write, flow, deadlineMs, entry: undefined, isFinished: false };
  }

  /** Queues a batch. On an unloaded broker, the batch starts before this call returns. */
  admit(reservation: Reservation, applicant: Applicant): void {
    if (this.#stopError !== undefined) {
      applicant.start(this.#stopError);
      return;
    }
    const { flow, write, deadlineMs } = reservation;
    const { clock } = this.#broker;
    const { partition } = write;
    let lane = flow.lanes.get(partition);
    if (lane === undefined) {
      lane = { partition, waiters: new Set(), unpark: undefined };
      flow.lanes.set(partition, lane);
      this.#addReady(flow, lane);
    }
    const waiter: Waiter = { reservation, applicant, cancelTimer: undefined };
    lane.waiters.add(waiter);
    this.#schedule(flow.client, 'run');
    if (!lane.waiters.has(waiter)) return;
    waiter.cancelTimer = clock.schedule(deadlineMs - clock.monotonicMs(), () => this.#expire(lane, waiter));
  }

  /** Call this method directly after appending the batch. The batch then stays in the window until it is committed. */
  appended({ entry }: Reservation, group: RaftGroup): void {
    if (entry !== undefined) this.#window.removeOnCommit(entry, group);
  }

  /** Call this method when the write has a result. */
  finish(reservation: Reservation): void {
    const { entry } = reservation;
    reservation.isFinished = true;
    if (entry === undefined) this.#free(reservation);
    else if (entry.commit === undefined) this.#window.remove(entry);
  }

  /**
   * Fails all waiting and future batches. A batch that still waited when its connection closed would have an unknown
   * outcome for the client.
   */
  stop(error: BellwetherError): void {
    this.#stopError ??= error;
    const flows = [...this.#clients.values()].flatMap((client) => [...client.flows.values()]);
    for (const lane of flows.flatMap((flow) => [...flow.lanes.values()])) {
      for (const waiter of lane.waiters) {
        this.#dequeue(lane, waiter);
        waiter.applicant.start(error);
      }
    }
  }

  #flowOf(address: string, topic: string): Flow {
    let client = this.#clients.get(address);
    if (client === undefined) {
      client = {
        address,
        flows: new Map(),
        ready: new Set(),
        readyLanes: 0,
        memoryBytes: 0,
        isScheduled: false,
      };
      this.#clients.set(address, client);
    }
    const known = client.flows.get(topic);
    if (known !== undefined) return known;
    const flow: Flow = {
      client,
      topic,
      lanes: new Map(),
      ready: new Set(),
      reservations: 0,
      windowBytes: 0,
      onReleased: () => {
        this.#unblock(flow);
        if (!this.#window.isFull) for (const other of this.#blocked) this.#unblock(other);
      },
    };
    client.flows.set(topic, flow);
    return flow;
  }

  #free({ flow, write }: Reservation): void {
    const { client } = flow;
    this.#memory.add(-memoryOf(write));
    this.#batchBytes -= write.batch.length;
    client.memoryBytes -= memoryOf(write);
    flow.reservations -= 1;
    if (flow.reservations === 0) client.flows.delete(flow.topic);
    if (client.flows.size === 0) this.#clients.delete(client.address);
  }

  #addReady(flow: Flow, lane: Lane): void {
    flow.ready.add(lane);
    flow.client.readyLanes += 1;
    if (!this.#blocked.has(flow)) flow.client.ready.add(flow);
  }

  #removeReady(flow: Flow, lane: Lane): void {
    if (flow.ready.delete(lane)) flow.client.readyLanes -= 1;
    if (flow.ready.size > 0) return;
    flow.client.ready.delete(flow);
    this.#blocked.delete(flow);
  }

  #unblock(flow: Flow): void {
    if (!this.#blocked.delete(flow)) return;
    flow.client.ready.add(flow);
    this.#schedule(flow.client, 'enqueue');
  }

  /** @param how 'enqueue' if the caller may be the ready loop, which must not be reentered by an append. */
  #schedule(client: Client, how: 'run' | 'enqueue'): void {
    if (client.isScheduled || client.ready.size === 0) return;
    client.isScheduled = true;
    const task = (): void => {
      this.#startNext(client);
      client.isScheduled = false;
      this.#schedule(client, 'enqueue');
    };
    this.#broker.tasks[how]('client', task, client);
  }

  /** Gives the client's next flow its turn, in which at most one batch starts. */
  #startNext(client: Client): void {
    const [flow] = client.ready;
    const [lane] = flow?.ready ?? [];
    const [waiter] = lane?.waiters ?? [];
    if (flow === undefined || lane === undefined || waiter === undefined) return;
    const { reservation, applicant } = waiter;
    client.ready.delete(flow);
    if (!this.#window.admits(flow, 1 / (this.#clients.size * client.flows.size))) {
      this.#blocked.add(flow);
      return;
    }
    client.ready.add(flow);
    if (this.#broker.clock.monotonicMs() >= reservation.deadlineMs) {
      this.#expire(lane, waiter);
      return;
    }
    this.#removeReady(flow, lane);
    lane.unpark = this.#window.waitForPartition(reservation.write, () => {
      lane.unpark = undefined;
      this.#addReady(flow, lane);
      this.#schedule(client, 'enqueue');
    });
    if (lane.unpark !== undefined) {
      applicant.parked?.();
      return;
    }
    this.#dequeue(lane, waiter);
    if (lane.waiters.size > 0) this.#addReady(flow, lane);
    reservation.entry = this.#window.add(reservation.write, flow, () => {
      reservation.entry = undefined;
      if (reservation.isFinished) this.#free(reservation);
    });
    applicant.start();
  }

  #dequeue(lane: Lane, waiter: Waiter): void {
    const { flow } = waiter.reservation;
    waiter.cancelTimer?.();
    lane.waiters.delete(waiter);
    if (lane.waiters.size > 0) return;
    lane.unpark?.();
    flow.lanes.delete(lane.partition);
    this.#removeReady(flow, lane);
  }

  #expire(lane: Lane, waiter: Waiter): void {
    const { write } = waiter.reservation;
    const error =
      lane.unpark === undefined
        ? queueTimeout(write, this.#memory.usedBytes, this.#memory.limitBytes)
        : partitionTimeout(write);
    this.#dequeue(lane, waiter);
    waiter.applicant.start(error);
  }
}

function memoryOf({ batch }: PartitionBatch): number {
  return batch.length + PRODUCE_LIMITS.batchMemoryBytes;
}

function budgetExhausted(bytes: number, bytesMax: number): BellwetherError {
  return new BellwetherError(
    'UNANSWERED_BYTES_EXCEEDED',
    `in-flight produce requests would total ${String(bytes)} bytes, which exceeds this broker's limit of ${String(bytesMax)} bytes; the batch was not appended: reduce the produce rate or increase --memory-pool-bytes`,
    { metadata: { unanswered_bytes: String(bytes), max_bytes: String(bytesMax) } },
  );
}

function queueTimeout(
  { topic, partition }: PartitionBatch,
  bytes: number,
  bytesMax: number,
): BellwetherError {
  const metadata = { topic, partition: String(partition) };
  return new BellwetherError(
    'UNANSWERED_BYTES_EXCEEDED',
    `the batch for ${topic}/${metadata.partition} timed out while waiting for earlier produce requests, and was not appended: reduce the produce rate or increase the timeout`,
    { metadata: { ...metadata, unanswered_bytes: String(bytes), max_bytes: String(bytesMax) } },
  );
}

function partitionTimeout({ topic, partition }: PartitionBatch): BellwetherError {
  return new BellwetherError(
    'UNCOMMITTED_BYTES_EXCEEDED',
    `the batch timed out while waiting for ${topic}/${String(partition)} to commit earlier batches, and was not appended: check the partition's replicas or reduce the produce rate`,
    { metadata: { topic, partition: String(partition) } },
  );
}
