/**
 * This broker's replica of the metadata group (Raft group 0). The replica applies committed cluster commands. On
 * the controller, it also appends new commands.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import { invariant } from '../../base/invariant.js';
import { ClusterLog, type SnapshotPolicy } from '../../cluster/cluster-log.js';
import type { ClusterChange } from '../../cluster/cluster-types.js';
import type { ClusterState } from '../../cluster/cluster-state.js';
import {
  type ClusterCommand,
  type CommandResult,
  decodeResult,
  encodeCommand,
  encodeResult,
} from '../../cluster/commands.js';
import type { Snapshot } from '../../raft/log.js';
import {
  asRaftGroupId,
  type BrokerId,
  type Entry,
  ENTRY_KIND,
  type LogIndex,
  type Term,
} from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup, StateMachine } from '../multiraft/raft-group.js';
import { checkSnapshotFormat } from '../base/format-checks.js';
import type { SubmitResult } from '../base/peer-port.js';
import { append, committed, type Proposal } from '../multiraft/proposals.js';

/** ID of the Raft group that replicates the cluster metadata. */
export const CLUSTER_GROUP = asRaftGroupId(0);

/** The placeholder topic and partition used in errors about the metadata group. */
export const CLUSTER_SUBJECT = { topic: '__cluster', partition: 0 } as const;

/** Maximum time that the controller waits for a metadata change to propagate to all live brokers. */
const PROPAGATION_TIMEOUT_MS = 500;

/** An encoded command for the metadata log. */
export interface EncodedCommand {
  readonly payload: Uint8Array;
  /** Whether to wait until all live brokers have applied the command. */
  readonly requiresPropagation: boolean;
}

/**
 * Returns whether all live brokers must apply a command before the response is sent. Propagation is required only
 * if the client's next request may depend on the command.
 */
export function requiresPropagation({ kind }: ClusterCommand): boolean {
  return kind !== 'recordLeadership' && kind !== 'takeProducerIds';
}

interface IndexWaiter {
  readonly index: LogIndex;
  resolve(): void;
}

/** Holds the result of a command that this broker appended. The result is set when the command is applied. */
interface ResultSlot {
  bytes: Uint8Array | undefined;
}

/** A listener for cluster metadata changes. */
export interface ClusterEvents {
  changed(changes: readonly ClusterChange[]): void;
  /** Called after the cluster metadata has been replaced by a newer snapshot. */
  restored(): void;
}

export class ClusterHost implements StateMachine {
  readonly #clock: Clock;
  readonly #log: ClusterLog;
  readonly #events: ClusterEvents;
  /**
   * Result slots by log index. If a command is truncated from the log, the next command at that index reuses the
   * key.
   */
  readonly #results = new Map<LogIndex, ResultSlot>();
  readonly #appliedWaiters = new Set<IndexWaiter>();
  readonly #propagationWaiters = new Set<IndexWaiter>();
  #group: RaftGroup | undefined;
  #clusterIdProposedInTerm: Term | undefined;

  constructor(clock: Clock, events: ClusterEvents, spacing?: SnapshotPolicy) {
    this.#clock = clock;
    this.#log = new ClusterLog(spacing);
    this.#events = events;
  }

  get state(): ClusterState {
    return this.#log.state;
  }

  /** Last metadata log index that has been applied to `state`. 0 before the broker has started. */
  get appliedIndex(): number {
    return this.#group?.appliedIndex ?? 0;
  }

  attach(group: RaftGroup): void {
    this.#group = group;
  }

  get group(): RaftGroup {
    if (this.#group === undefined) throw new BellwetherError('SHUTTING_DOWN', 'the broker has not started');
    return this.#group;
  }

  /** Voters and learners of the metadata group. Undefined before the broker has started. */
  get members(): readonly BrokerId[] | undefined {
    const membership = this.#group?.raft.membership;
    return membership && [...membership.voters, ...membership.learners];
  }

  /** Current voters of the metadata group. Undefined before the broker has started. */
  get voters(): readonly BrokerId[] | undefined {
    return this.#group?.raft.voters;
  }

  appended(entry: Entry): void {
    this.#log.appended(entry);
  }

  truncatedFrom(index: LogIndex): void {
    this.#log.truncatedFrom(index);
  }

  /** @throws UnsupportedFormatError if the snapshot has a format from a newer release. */
  restored(snapshot: Snapshot): void {
    checkSnapshotFormat(CLUSTER_GROUP, snapshot.data);
    this.#log.restored(snapshot);
    this.#events.restored();
    settleUpTo(this.#appliedWaiters, snapshot.index);
  }

  compactable(): LogIndex {
    return this.#log.compactable();
  }

  snapshot(appliedIndex: LogIndex): Uint8Array {
    return this.#log.snapshot(appliedIndex);
  }

  compactedTo(index: LogIndex): void {
    this.#log.compactedTo(index);
  }

  committedTo(index: LogIndex): void {
    for (const applied of this.#log.committedTo(index)) {
      const slot = this.#results.get(applied.index);
      if (slot !== undefined) slot.bytes = encodeResult(applied.result);
      this.#events.changed(applied.changes);
    }
    settleUpTo(this.#appliedWaiters, index);
  }

  /**
   * Runs after each ready loop pass. Proposes a cluster ID if the cluster has no ID yet. Completes pending requests
   * whose metadata change has propagated to all live voters.
   */
  advanced(): void {
    const { raft } = this.group;
    if (raft.leadsWithCommit && this.state.clusterId === '' && this.#clusterIdProposedInTerm !== raft.term) {
      const command = encodeCommand({ kind: 'initCluster', clusterId: this.#clock.newUuid() });
      if (this.group.propose(ENTRY_KIND.CLUSTER_COMMAND, command).ok)
        this.#clusterIdProposedInTerm = raft.term;
    }
    if (this.#propagationWaiters.size === 0) return;
    let known = raft.commitIndex;
    for (const [peer, { commitConfirmed }] of raft.progress) {
      // Ignore learners. A learner may lag far behind, and clients are never directed to a learner.
      const counts = raft.isAlive(peer) && raft.voters.includes(peer);
      if (counts && commitConfirmed < known) known = commitConfirmed;
    }
    settleUpTo(this.#propagationWaiters, known);
  }

  /**
   * Appends a command on the controller and resolves after the command is applied locally. If the command requires
   * propagation, also waits up to `PROPAGATION_TIMEOUT_MS` for all live brokers to apply the command. The client
   * can then send its next request to any broker.
   */
  async append(
    { payload, requiresPropagation: isAwaited }: EncodedCommand,
    timeoutMs: number,
    notLeaderError: () => BellwetherError,
  ): Promise<SubmitResult> {
    const proposal: Proposal = {
      group: this.group,
      subject: CLUSTER_SUBJECT,
      kind: ENTRY_KIND.CLUSTER_COMMAND,
      payload,
      notLeaderError,
    };
    const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
    const appended = append(proposal);
    const { index } = appended;
    const slot: ResultSlot = { bytes: undefined };
    this.#results.set(index, slot);
    try {
      await committed(this.#clock, proposal, appended, timeoutMs);
      invariant(
        slot.bytes !== undefined,
        'a metadata command was committed but was not applied to the state machine',
        { index },
      );
      const leftMs = deadlineMs - this.#clock.monotonicMs();
      if (isAwaited) {
        const propagated = this.#reached(
          this.#propagationWaiters,
          index,
          Math.min(PROPAGATION_TIMEOUT_MS, leftMs),
        );
        // The other brokers may have applied the command already, so schedule a pass to check.
        this.group.wake();
        await propagated;
      }
      return { index, result: slot.bytes };
    } finally {
      if (this.#results.get(index) === slot) this.#results.delete(index);
    }
  }

  /**
   * Waits until this broker has applied the metadata log up to `index`. Resolves with true on success, or with
   * false after `timeoutMs`.
   */
  async applied(index: LogIndex, timeoutMs: number): Promise<boolean> {
    if (this.group.appliedIndex >= index) return true;
    return this.#reached(this.#appliedWaiters, index, timeoutMs);
  }

  #reached(waiters: Set<IndexWaiter>, index: LogIndex, timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const finish = (reached: boolean): void => {
        cancel();
        waiters.delete(waiter);
        resolve(reached);
      };
      const waiter = {
        index,
        resolve: () => {
          finish(true);
        },
      };
      const cancel = this.#clock.schedule(timeoutMs, () => {
        finish(false);
      });
      waiters.add(waiter);
    });
  }
}

/**
 * Decodes the result of an applied command. Throws the corresponding error if the state machine rejected the
 * command.
 */
export function checkResult(bytes: Uint8Array): CommandResult & { readonly ok: true } {
  const result = decodeResult(bytes);
  if (result.ok) return result;
  throw new BellwetherError(result.reason, result.message, { metadata: result.metadata });
}

function settleUpTo(waiters: ReadonlySet<IndexWaiter>, index: LogIndex): void {
  for (const waiter of [...waiters]) if (waiter.index <= index) waiter.resolve();
}
