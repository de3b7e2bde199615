/**
 * A group member that uses Kafka's classic protocol: members join, the group leader assigns partitions, and each
 * member sends heartbeats.
 */

import { BellwetherError } from '../../src/errors/bellwether-error.js';
import {
  isGroupRejection,
  type JoinResult,
  type MemberRef,
  type GroupRejection,
} from '../../src/groups/membership.js';
import { encodeSubscription } from '../../src/groups/consumer-protocol.js';
import type { BrokerId } from '../../src/raft/types.js';
import { decodeUtf8, encodeUtf8 } from '../../src/records/utf8.js';
import type { Serve } from '../client-port.js';
import { TOPIC } from '../producers.js';
import {
  tryCall,
  type CommitOutcome,
  coordinatorOf,
  outcomeOf,
  type GroupMember,
  type MemberContext,
  type MemberAssignment,
} from './group-member.js';

const SESSION_MS = 800;
const REBALANCE_MS = 1_500;
/** Timeout for a join, which waits for all other members and for the new generation to be stored. */
const JOIN_MS_MAX = 12_000;
/** Interval between checks that the coordinator is still up. */
const POLL_INTERVAL_MS = 20;
const COMMIT_TIMEOUT_MS = 1_000;

export class ClassicMember implements GroupMember {
  readonly #context: MemberContext;
  readonly #partitions: number;
  #coordinator: BrokerId = '';
  #memberId = '';
  #generation = -1;

  /** @param partitions Number of partitions in the topic. */
  constructor(context: MemberContext, partitions: number) {
    this.#context = context;
    this.#partitions = partitions;
  }

  async join(): Promise<MemberAssignment | undefined> {
    const { group, instanceId, checks } = this.#context;
    const coordinator = await coordinatorOf(this.#context);
    if (coordinator === undefined) return undefined;
    this.#coordinator = coordinator;
    const before = checks.generations.newest(group);
    const joined = await this.#wait((service, caller, options) =>
      service.joinGroup(
        caller,
        {
          group,
          memberId: this.#memberId,
          instanceId,
          clientId: '',
          clientAddress: caller.address,
          protocolType: 'consumer',
          protocols: [{ name: 'even', metadata: encodeSubscription([TOPIC]) }],
          sessionTimeoutMs: SESSION_MS,
          rebalanceTimeoutMs: REBALANCE_MS,
          takesId: true,
          mayKeepAssignment: true,
        },
        options,
      ),
    );
    if (joined === undefined) return undefined;
    if (isGroupRejection(joined)) {
      this.#onRejected(joined);
      return undefined;
    }
    checks.generations.joined(group, before, joined.generation);
    this.#memberId = joined.memberId;
    this.#generation = joined.generation;
    return this.#sync(joined);
  }

  async #sync(joined: JoinResult): Promise<MemberAssignment | undefined> {
    const { group, instanceId, checks } = this.#context;
    const { generation, memberId } = joined;
    const assignments = this.#assign(joined);
    const synced = await this.#wait((service, caller, options) =>
      service.syncGroup(caller, { group, ...this.#ref, assignments }, options),
    );
    if (synced === undefined) return undefined;
    if (isGroupRejection(synced)) {
      this.#onRejected(synced);
      return undefined;
    }
    const text = decodeUtf8(synced.assignment);
    const partitions = text === '' ? [] : text.split(' ').map(Number);
    checks.owners.assigned(group, generation, partitions, instanceId ?? memberId);
    return { generation, partitions };
  }

  /** Computes the group leader's round-robin assignment. The starting member rotates with each generation. */
  #assign({ members, generation }: JoinResult): { memberId: string; assignment: Uint8Array }[] {
    const all = Array.from({ length: this.#partitions }, (_, partition) => partition);
    return members.map(({ memberId }, nth) => {
      const own = all.filter((partition) => (partition + generation) % members.length === nth);
      return { memberId, assignment: encodeUtf8(own.join(' ')) };
    });
  }

  async heartbeat(): Promise<boolean> {
    const { group } = this.#context;
    const response = await tryCall(this.#context, this.#coordinator, async (service, caller, options) => ({
      refusal: await service.heartbeatGroup(caller, { group, ...this.#ref }, options),
    }));
    // If the heartbeat fails, rejoin, which looks up the coordinator again.
    if (response === undefined) return false;
    if (response.refusal !== undefined) this.#onRejected(response.refusal);
    return response.refusal === undefined;
  }

  async commit({ generation }: MemberAssignment, partition: number, offset: number): Promise<CommitOutcome> {
    const { group, port } = this.#context;
    const member = { ...this.#ref, generation };
    const offsets = [{ topic: TOPIC, partition, offset }];
    try {
      const outcome = await port.call(this.#coordinator, COMMIT_TIMEOUT_MS, (service, caller, options) =>
        service.commitAsMember(caller, { group, member, offsets }, options),
      );
      if (isGroupRejection(outcome)) return 'refused';
      const [error] = outcome;
      return error === undefined ? 'stored' : outcomeOf(error);
    } catch (error) {
      return outcomeOf(error);
    }
  }

  async leave(): Promise<void> {
    const { group } = this.#context;
    const members = [this.#ref];
    if (this.#memberId === '') return;
    await tryCall(this.#context, this.#coordinator, (service, caller, options) =>
      service.leaveGroup(caller, { group, members }, options),
    );
  }

  /** Does nothing. The coordinator detects the failure when the session expires. */
  die(): void {}

  get #ref(): MemberRef {
    const { instanceId } = this.#context;
    return { memberId: this.#memberId, generation: this.#generation, instanceId };
  }

  #onRejected({ refusal, memberId = '' }: GroupRejection): void {
    if (refusal === 'memberIdRequired') this.#memberId = memberId;
    if (refusal === 'unknownMember' || refusal === 'fencedInstance') this.#memberId = '';
  }

  /**
   * Sends a long-running request to the coordinator. Resolves with undefined if it fails or the coordinator dies.
   */
  async #wait<T>(serve: Serve<T>): Promise<T | undefined> {
    const { port } = this.#context;
    const isUp = port.connect(this.#coordinator);
    let hasResponse = false;
    const response = port.call(this.#coordinator, JOIN_MS_MAX, serve).finally(() => {
      hasResponse = true;
    });
    response.catch(() => undefined);
    while (!hasResponse && isUp()) await port.sleep(POLL_INTERVAL_MS);
    if (!hasResponse) return undefined;
    try {
      return await response;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      return undefined;
    }
  }
}
