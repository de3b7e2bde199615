/**
 * Executes replica reassignments for the Raft groups that this broker leads. Changes each group's membership one
 * step at a time toward the target in the cluster metadata. Reports each committed membership to the controller.
 * Reassignments run in the ready loop, without polling. A group that matches its target costs one comparison per
 * pass.
 */

import type { ClusterChange } from '../../cluster/cluster-types.js';
import type { MembershipChanged } from '../../cluster/commands.js';
import { desiredMembers, type MembershipView } from '../../cluster/desired.js';
import { nextChange } from '../../cluster/next-change.js';
import type { BrokerId, RaftGroupId, Term } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { CLUSTER_GROUP } from '../metadata/cluster-host.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import { LIMITS } from '../base/limits.js';

export interface ReassignmentContext {
  readonly self: BrokerId;
  readonly clock: Clock;
  state(): MembershipView;
  groups(): Iterable<RaftGroup>;
  groupOf(id: RaftGroupId): RaftGroup | undefined;
  /** Submits a command to the controller. */
  submit(command: MembershipChanged): Promise<void>;
  log(message: string, fields: Readonly<Record<string, unknown>>): void;
}

export class Reassignment {
  readonly #context: ReassignmentContext;
  /** Raft groups whose membership matched the target at the last check, mapped to the Raft term at that check. */
  readonly #settled = new Map<RaftGroupId, Term>();
  /** Raft groups whose membership report to the controller is in flight or waiting for a retry. */
  readonly #reporting = new Set<RaftGroupId>();

  constructor(context: ReassignmentContext) {
    this.#context = context;
  }

  /**
   * Marks the Raft groups affected by metadata changes. The next ready loop pass checks the membership of these
   * groups.
   */
  metadataChanged(changes: readonly ClusterChange[]): void {
    for (const change of changes) {
      if (change.kind === 'assignmentChanged') this.#recheck(change.after.group);
      // A broker that is being removed remains a voter in the metadata group until all its partition replicas have
      // been reassigned.
      if (change.kind === 'assignmentChanged' || change.kind === 'topicDeleted') this.#recheck(CLUSTER_GROUP);
      // A change to a broker's status or incarnation can affect the membership of any Raft group.
      if (change.kind === 'brokerChanged' || change.kind === 'brokerGone') this.recheckAll();
    }
  }

  recheckAll(): void {
    this.#settled.clear();
    for (const group of this.#context.groups()) group.wake();
  }

  forget(group: RaftGroupId): void {
    this.#settled.delete(group);
  }

  /** Performs the next reassignment step for a Raft group that the ready loop has processed. */
  groupAdvanced(group: RaftGroup): void {
    const { raft, id } = group;
    if (!raft.leadsWithCommit || this.#settled.get(id) === raft.term) return;
    const desired = desiredMembers(this.#context.state(), id, raft.voters);
    if (desired.length === 0) return;
    // Report the current membership before starting the next change. Brokers retain or delete replicas based on the
    // reported membership, so the cluster metadata must be at most one change behind.
    if (this.#report(group) && this.#change(group, desired)) this.#settled.set(id, raft.term);
  }

  /**
   * Starts the next membership change or leadership transfer. Returns true if the membership already matches the
   * target.
   */
  #change(group: RaftGroup, desired: readonly BrokerId[]): boolean {
    const { raft } = group;
    const { clock, self } = this.#context;
    const next = nextChange(
      {
        ...raft.membership,
        leader: self,
        isCaughtUp: (learner) => raft.isCaughtUp(learner),
        isAlive: (broker) => broker === self || raft.isAlive(broker),
      },
      desired,
    );
    if (next.kind === 'handOver' && raft.transferTarget === undefined) {
      const nowMs = clock.monotonicMs();
      const begun = raft.transferLeadership(nowMs, undefined, LIMITS.maxBlockMsDefault, 'REASSIGNED');
      // The transfer is rejected if all remaining voters are shutting down. Do not wake the group after a
      // rejection, because that would busy-loop. A later event retries the transfer.
      if (begun.ok) group.wake();
    }
    if (next.kind === 'propose') {
      // The proposal is rejected if the previous change is uncommitted or there is no quorum. A later pass retries.
      const proposed = raft.proposeMembership(next.membership);
      if (proposed.ok) {
        this.#context.log('changing the membership of a Raft group', { group: group.id, ...next.membership });
        group.wake();
      }
    }
    // An uncommitted membership change may belong to a cancelled reassignment, so check again after it is
    // committed.
    return next.kind === 'done' && raft.newestMembership.index === raft.membershipIndex;
  }

  /**
   * Reports the committed membership to the controller if the metadata is outdated. Returns true if the metadata is
   * up to date.
   */
  #report(group: RaftGroup): boolean {
    const { raft, id } = group;
    const known = this.#context.state().assignment(id)?.membership.index ?? Infinity;
    if (id === CLUSTER_GROUP || raft.membershipIndex <= known) return true;
    if (this.#reporting.has(id) || !raft.membershipIsKnown) return false;
    this.#reporting.add(id);
    const command = {
      kind: 'membershipChanged',
      group: id,
      index: raft.membershipIndex,
      ...raft.membership,
    } as const;
    this.#context.submit(command).then(
      () => {
        this.#reported(id);
      },
      (error: unknown) => {
        this.#context.log('failed to report a membership change to the controller; retrying', {
          group: id,
          error: String(error),
        });
        this.#context.clock.schedule(LIMITS.registerRetryMs, () => {
          this.#reported(id);
        });
      },
    );
    return false;
  }

  #reported(id: RaftGroupId): void {
    this.#reporting.delete(id);
    this.#recheck(id);
  }

  #recheck(id: RaftGroupId): void {
    this.#settled.delete(id);
    const group = this.#context.groupOf(id);
    if (group !== undefined) group.wake();
  }
}
