/**
 * Flow control for replication. All Raft groups that this broker leads share one window per peer, so the data in flight
 * does not grow with the number of partitions.
 *
 * Live traffic consists of uncommitted entries and entries for in-sync followers. Everything else is catch-up traffic,
 * which uses only the part of the window that live traffic leaves free and can be throttled. Entries that are no longer
 * in memory are read asynchronously before the Raft core is allowed to send them.
 */

import { AdaptiveWindow } from '../../base/adaptive-window.js';
import type { MemoryBudget } from '../../base/memory-pool.js';
import type { TaskScheduler } from '../../base/task-scheduler.js';
import type { FlowControl, SendPermit } from '../../raft/config.js';
import { asLogIndex, type BrokerId, type Entry, type LogIndex, type RaftGroupId } from '../../raft/types.js';
import { CorruptSegmentError } from '../../storage/format/corrupt-segment-error.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from './raft-group.js';

const MIB = 1_048_576;
export const WINDOW_BYTES_MIN = 2 * MIB;
/** Keeps a peer's data well below `LIMITS.peerBufferBytesMax`, at which the connection would be closed. */
const IN_FLIGHT_BYTES_MAX = 32 * MIB;
/** Bytes by which live traffic may exceed the window. */
const LIVE_HEADROOM_BYTES = 6 * MIB;
/** Further bytes for Raft groups with nothing in flight, so that busy partitions do not delay quiet ones. */
const QUIET_HEADROOM_BYTES = 4 * MIB;
/** Payload bytes that a queued Raft group may send per turn. */
export const CHUNK_BYTES = 524_288;
/** Maximum number of concurrent reads. The rest of libuv's four threads stay available for journal writes. */
export const READS_MAX = 2;

const FROM_MEMORY: SendPermit = { bytesMax: Infinity };

export interface ReplicationFlowContext {
  readonly clock: Clock;
  readonly tasks: TaskScheduler;
  readonly budget: MemoryBudget;
  /** Maximum catch-up rate to all peers together. Zero means unlimited. */
  readonly catchUpBytesPerSecond: number;
  groupOf(id: RaftGroupId): RaftGroup | undefined;
  /** Returns whether the group's committed entries for the peer count as live traffic. */
  isUrgent(id: RaftGroupId, peer: BrokerId): boolean;
  /** Returns the time that the peer needs to acknowledge an append when nothing is queued. */
  readonly baseLatencyMs: (peer: BrokerId) => number;
  readonly failed: (error: unknown) => void;
}

interface Peer {
  readonly id: BrokerId;
  readonly window: AdaptiveWindow;
  /** Bytes that are sent or reserved, and the catch-up part of them. */
  bytes: number;
  catchUpBytes: number;
  /** Flows that are waiting for the window, in arrival order. */
  readonly live: Set<Flow>;
  readonly catchUp: Set<Flow>;
}

/** The traffic of one Raft group to one peer. */
interface Flow {
  readonly group: RaftGroupId;
  readonly peer: Peer;
  sentBytes: number;
  /** Bytes of the window that are held for `grant`. */
  reservedBytes: number;
  isCatchUp: boolean;
  /** First entry that the Raft core asked to send. Undefined for a snapshot chunk. */
  from: LogIndex | undefined;
  /** A turn that is being read from disk or is ready. It is valid only for `from` in `term`. */
  grant: { readonly from: LogIndex | undefined; readonly term: number; permit?: SendPermit } | undefined;
}

export class ReplicationFlow {
  readonly #context: ReplicationFlowContext;
  readonly #peers = new Map<BrokerId, Peer>();
  readonly #flows = new Map<RaftGroupId, Map<BrokerId, Flow>>();
  #reads = 0;
  #isDispatchScheduled = false;
  #isStopped = false;
  /** Earliest time at which the throttle allows more catch-up traffic. */
  #throttledUntilMs = -Infinity;
  #cancelThrottleTimer: (() => void) | undefined;

  constructor(context: ReplicationFlowContext) {
    this.#context = context;
  }

  /** Returns the interface through which one group's Raft core asks for permission to send. */
  controlFor(group: RaftGroupId): FlowControl {
    return {
      permit: (peer, from) => this.#permit(this.#flowOf(group, peer), from),
      sent: (peer, bytes) => this.#sent(this.#flowOf(group, peer), bytes),
    };
  }

  inFlightBytes(peer: BrokerId): number {
    return this.#peers.get(peer)?.bytes ?? 0;
  }

  /** Releases the bytes that followers have acknowledged, and any turn that the Raft core did not use. */
  groupAdvanced({ id, raft }: RaftGroup): void {
    const flows = this.#flows.get(id);
    if (flows === undefined) return;
    if (raft.role !== 'leader') {
      this.forget(id);
      return;
    }
    for (const flow of flows.values()) {
      if (flow.grant?.permit !== undefined) this.#endGrant(flow);
      const doneBytes = flow.sentBytes - (raft.progress.get(flow.peer.id)?.inflightBytes ?? 0);
      if (doneBytes <= 0) continue;
      flow.sentBytes -= doneBytes;
      this.#count(flow, -doneBytes);
      const { clock, baseLatencyMs } = this.#context;
      flow.peer.window.recordCompleted(clock.monotonicMs(), doneBytes, baseLatencyMs(flow.peer.id));
    }
  }

  forget(group: RaftGroupId): void {
    for (const flow of this.#flows.get(group)?.values() ?? []) {
      flow.peer.live.delete(flow);
      flow.peer.catchUp.delete(flow);
      this.#endGrant(flow);
      this.#count(flow, -flow.sentBytes);
    }
    this.#flows.delete(group);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelThrottleTimer?.();
  }

  #flowOf(group: RaftGroupId, id: BrokerId): Flow {
    const known = this.#flows.get(group)?.get(id);
    if (known !== undefined) return known;
    const peer = this.#peers.get(id) ?? {
      id,
      window: new AdaptiveWindow(WINDOW_BYTES_MIN, IN_FLIGHT_BYTES_MAX),
      bytes: 0,
      catchUpBytes: 0,
      live: new Set(),
      catchUp: new Set(),
    };
    this.#peers.set(id, peer);
    const flow = {
      group,
      peer,
      sentBytes: 0,
      reservedBytes: 0,
      isCatchUp: false,
      from: undefined,
      grant: undefined,
    };
    this.#flows.set(group, (this.#flows.get(group) ?? new Map<BrokerId, Flow>()).set(id, flow));
    return flow;
  }

  #permit(flow: Flow, from: LogIndex | undefined): SendPermit | undefined {
    const host = this.#context.groupOf(flow.group);
    const { grant, peer } = flow;
    if (host === undefined) return undefined;
    if (grant !== undefined) {
      if (grant.permit === undefined) return undefined;
      this.#endGrant(flow);
      const isReadable =
        from === undefined || grant.permit.entries !== undefined || host.log.isInMemory(from);
      if (grant.from === from && grant.term === host.raft.term && isReadable) return grant.permit;
    }
    const isLive = (from ?? 0) > host.raft.commitIndex || this.#context.isUrgent(flow.group, peer.id);
    if (flow.isCatchUp === isLive) {
      (isLive ? peer.catchUp : peer.live).delete(flow);
      peer.catchUpBytes += isLive ? -flow.sentBytes : flow.sentBytes;
      flow.isCatchUp = !isLive;
    }
    if (isLive && (from === undefined || host.log.isInMemory(from))) {
      const isQuiet =
        flow.sentBytes === 0 && peer.bytes < this.#limit(peer, LIVE_HEADROOM_BYTES + QUIET_HEADROOM_BYTES);
      if (isQuiet || (peer.live.size === 0 && peer.bytes < this.#limit(peer, LIVE_HEADROOM_BYTES))) {
        peer.live.delete(flow);
        return FROM_MEMORY;
      }
    }
    flow.from = from;
    (isLive ? peer.live : peer.catchUp).add(flow);
    this.#scheduleDispatch();
    return undefined;
  }

  #sent(flow: Flow, bytes: number): void {
    flow.sentBytes += bytes;
    this.#count(flow, bytes);
    const { catchUpBytesPerSecond, clock } = this.#context;
    if (!flow.isCatchUp || catchUpBytesPerSecond === 0) return;
    const startMs = Math.max(this.#throttledUntilMs, clock.monotonicMs());
    this.#throttledUntilMs = startMs + (1_000 * bytes) / catchUpBytesPerSecond;
  }

  /** Returns the window plus `headroomBytes`, limited to the peer's share of the memory budget. */
  #limit(peer: Peer, headroomBytes: number): number {
    const shareBytes = Math.min(IN_FLIGHT_BYTES_MAX, this.#context.budget.limitBytes / this.#peers.size);
    // Scaling all limits by the same factor keeps their order, so live traffic still has priority.
    const widestBytes = peer.window.bytes + LIVE_HEADROOM_BYTES + QUIET_HEADROOM_BYTES;
    return (peer.window.bytes + headroomBytes) * Math.min(1, shareBytes / widestBytes);
  }

  #count({ peer, isCatchUp }: Flow, bytes: number): void {
    peer.bytes += bytes;
    if (isCatchUp) peer.catchUpBytes += bytes;
    this.#context.budget.add(bytes);
    if (bytes < 0 && peer.live.size + peer.catchUp.size > 0) this.#scheduleDispatch();
  }

  #endGrant(flow: Flow): void {
    this.#count(flow, -flow.reservedBytes);
    flow.reservedBytes = 0;
    flow.grant = undefined;
  }

  #scheduleDispatch(): void {
    if (this.#isDispatchScheduled || this.#isStopped) return;
    this.#isDispatchScheduled = true;
    this.#context.clock.defer(() => {
      this.#isDispatchScheduled = false;
      if (this.#isStopped) return;
      for (const peer of this.#peers.values()) {
        this.#grantTurns(peer.live, () => peer.bytes < this.#limit(peer, LIVE_HEADROOM_BYTES));
      }
      for (const peer of [...this.#peers.values()]) {
        // One chunk is always allowed, so that a follower catches up even while live traffic fills the window.
        const hasSpace = (): boolean => peer.catchUpBytes === 0 || peer.bytes < this.#limit(peer, 0);
        if (!this.#grantTurns(peer.catchUp, () => hasSpace() && !this.#isThrottled())) continue;
        // Peers share the reads and the throttle, so the peer that was served goes last.
        this.#peers.delete(peer.id);
        this.#peers.set(peer.id, peer);
      }
    });
  }

  /** Returns whether catch-up traffic must wait, and if so, schedules a dispatch for the end of the wait. */
  #isThrottled(): boolean {
    const waitMs = this.#throttledUntilMs - this.#context.clock.monotonicMs();
    if (waitMs <= 0) return false;
    this.#cancelThrottleTimer?.();
    this.#cancelThrottleTimer = this.#context.clock.schedule(waitMs, () => this.#scheduleDispatch());
    return true;
  }

  /** Gives the waiting flows a turn each while `hasSpace` holds. Returns whether any flow got one. */
  #grantTurns(waiting: Set<Flow>, hasSpace: () => boolean): boolean {
    const waitingBefore = waiting.size;
    for (const flow of waiting) {
      if (!hasSpace()) break;
      const host = this.#context.groupOf(flow.group);
      const { from } = flow;
      const needsRead = host !== undefined && from !== undefined && !host.log.isInMemory(from);
      if (needsRead && this.#reads === READS_MAX) break;
      waiting.delete(flow);
      if (host === undefined) continue;
      const grant: Flow['grant'] = { from, term: host.raft.term };
      flow.grant = grant;
      flow.reservedBytes = CHUNK_BYTES;
      this.#count(flow, CHUNK_BYTES);
      const ready = (entries?: readonly Entry[]): void => {
        grant.permit = { bytesMax: CHUNK_BYTES, entries };
        host.wake();
      };
      if (needsRead) this.#read(host, from, flow.isCatchUp).then(ready, this.#context.failed);
      else ready();
    }
    return waiting.size < waitingBefore;
  }

  /** Reads one chunk. Resolves to no entries while the range is corrupt, and to undefined if it has left the log. */
  async #read(host: RaftGroup, from: LogIndex, isCatchUp: boolean): Promise<readonly Entry[] | undefined> {
    this.#reads += 1;
    try {
      if (isCatchUp) await this.#context.tasks.turn('catchUp');
      const { log } = host;
      if (this.#isStopped || host.isDropped || from < log.firstIndex || from > log.lastIndex)
        return undefined;
      return await log.readEntries(from, asLogIndex(log.lastIndex + 1), CHUNK_BYTES);
    } catch (error) {
      if (error instanceof CorruptSegmentError) return [];
      throw error;
    } finally {
      this.#reads -= 1;
      this.#scheduleDispatch();
    }
  }
}
