/**
 * Membership of a consumer group by a stream: a member is there while its stream is. It hears of one share of the partitions, and
 * that members come or go: then it opens the next stream for the next share. A member whose stream breaks is gone at once.
 */

import { asInternalError } from '../../broker/base/errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { ClassicGroup } from '../../groups/classic-group.js';
import {
  isGroupRejection,
  type JoinResult,
  type JoinedMember,
  type Presence,
  type GroupRejection,
} from '../../groups/membership.js';
import { assign } from '../../groups/assignor.js';
import {
  assignedPartitions,
  encodeAssignment,
  encodeSubscription,
  subscribedTopics,
} from '../../groups/consumer-protocol.js';
import { checkCount, checkName, checkTopicName, invalid } from '../call/fields.js';
import { groupPartition } from './consumer-groups.js';
import { groupAt, shardOf, partitionsOf } from './coordinator-shard.js';
import type { Call, Caller, PartitionRef } from '../call/operation.js';
import type { GroupsBroker } from './groups-broker.js';

const TOPICS_MAX = 1_000;
/** How long a member may take to come back for its next share: what it is at must be done until then. */
const REJOIN_TIMEOUT_MS = 30_000;
/** Pause between two looks whether the topics have more partitions. */
const METADATA_CHECK_INTERVAL_MS = 1_000;
/** Kafka's clients speak of themselves as consumers: the two kinds share partitions out in different ways. */
const PROTOCOL_TYPE = 'bellwether';
const PROTOCOL = 'even';

export interface MemberAssignment {
  readonly generation: number;
  readonly partitions: readonly PartitionRef[];
}

export interface GroupStreamRequest {
  readonly group: string;
  /** Of the stream before; empty for a new member. */
  readonly memberId: string;
  readonly topics: readonly string[];
  /** The member's end of the stream. */
  readonly member: {
    /** The name with which it comes back. */
    named(memberId: string): void;
    assigned(assignment: MemberAssignment): void;
    /** It is to come back for the next share, and is waited for while its stream is open. */
    sentAway(): void;
    /** Without an error it is no member any more, and may come back as a new one. */
    end(error?: BellwetherError): void;
  };
}

/** @returns What is to be called when the member is gone. @throws BellwetherError NOT_LEADER, NO_LEADER, INVALID_REQUEST */
export function openGroupStream(
  broker: GroupsBroker,
  request: GroupStreamRequest,
  { caller, onAccessRevoked }: Call,
): () => void {
  const { group: name, topics } = request;
  checkName('group', name);
  checkCount('topics', topics, 0, TOPICS_MAX);
  topics.forEach(checkTopicName);
  const shard = shardOf(broker, name);
  if (shard === undefined) {
    const ref = groupPartition(broker, name);
    throw broker.notLeaderError(broker.assignment(ref.topic, ref.partition).group, ref);
  }
  const stream = new GroupStream(broker, groupAt(broker, shard, name), request, caller);
  void stream.follow();
  const forget = onAccessRevoked((error) => {
    stream.lost();
    request.member.end(error);
  });
  return () => {
    forget();
    stream.lost();
  };
}

class GroupStream {
  readonly #broker: GroupsBroker;
  readonly #group: ClassicGroup;
  readonly #request: GroupStreamRequest;
  readonly #caller: Caller;
  readonly #presence: Presence = {
    isConnected: () => this.#isOpen,
    rejoinRequested: () => this.#sendAway(),
    evicted: () => this.#end(),
  };
  #memberId: string;
  #isOpen = true;
  #isSentAway = false;

  constructor(broker: GroupsBroker, group: ClassicGroup, request: GroupStreamRequest, caller: Caller) {
    this.#broker = broker;
    this.#group = group;
    this.#request = request;
    this.#caller = caller;
    this.#memberId = request.memberId;
  }

  /** Joins, and tells the member its share. Never rejects. */
  async follow(): Promise<void> {
    try {
      const joined = await this.#joined();
      if (joined !== undefined) await this.#assign(joined);
    } catch (error) {
      this.#end(error instanceof BellwetherError ? error : asInternalError(error));
    }
  }

  /** The member is gone. */
  lost(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#group.lost(this.#memberId, this.#presence);
  }

  #sendAway(): void {
    if (!this.#isOpen || this.#isSentAway) return;
    this.#isSentAway = true;
    this.#request.member.sentAway();
  }

  #end(error?: BellwetherError): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#request.member.end(error);
  }

  /** Undefined when the member has gone meanwhile. */
  async #joined(): Promise<JoinResult | undefined> {
    const { group, member } = this.#request;
    if (this.#memberId !== '') member.named(this.#memberId);
    let joined = await this.#join();
    // A new member, and one that the coordinator has forgotten, is told its name before it joins with it.
    for (; isGroupRejection(joined); joined = await this.#join()) {
      if (!this.#isOpen) return undefined;
      const { refusal, memberId = '' } = joined;
      if (refusal !== 'unknownMember' && refusal !== 'memberIdRequired') throw joinError(group, refusal);
      this.#memberId = memberId;
      if (memberId !== '') member.named(memberId);
    }
    return joined;
  }

  async #join(): Promise<JoinResult | GroupRejection> {
    return this.#group.join({
      memberId: this.#memberId,
      clientId: '',
      clientAddress: this.#caller.address,
      protocolType: PROTOCOL_TYPE,
      protocols: [{ name: PROTOCOL, metadata: encodeSubscription(this.#request.topics) }],
      sessionTimeoutMs: REJOIN_TIMEOUT_MS,
      rebalanceTimeoutMs: REJOIN_TIMEOUT_MS,
      takesId: true,
      mayKeepAssignment: false,
      presence: this.#presence,
    });
  }

  async #assign(joined: JoinResult): Promise<void> {
    const isLeader = joined.leader === joined.memberId;
    const shared = isLeader ? computeAssignments(this.#broker, joined.members) : undefined;
    const synced = await this.#group.sync({ ...joined, assignments: shared?.assignments ?? [] });
    if (isGroupRejection(synced)) {
      this.#sendAway();
      return;
    }
    const partitions = assignedPartitions(synced.assignment);
    if (this.#isOpen) this.#request.member.assigned({ generation: joined.generation, partitions });
    if (shared !== undefined) this.#watchTopics(shared.topics, shared.extent);
  }

  /** When the topics are not what was shared out, the leader comes back, and all with it. */
  #watchTopics(topics: readonly string[], extent: string): void {
    this.#broker.clock.schedule(METADATA_CHECK_INTERVAL_MS, () => {
      if (!this.#isOpen || this.#isSentAway) return;
      if (extentOf(this.#broker, topics) === extent) this.#watchTopics(topics, extent);
      else this.#sendAway();
    });
  }
}

/** Differs once any of the topics has more partitions, comes, goes, or is another one of its name. */
function extentOf({ cluster: { state } }: GroupsBroker, topics: readonly string[]): string {
  const extents = topics.map((topic) => [state.topicId(topic), state.topics.get(topic)?.partitions.length]);
  return JSON.stringify(extents);
}

/** The topics that any member wants, and what each member gets of them. */
function computeAssignments(broker: GroupsBroker, members: readonly JoinedMember[]) {
  const subscriptions = members.map(({ memberId, metadata }) => ({
    memberId,
    topics: subscribedTopics(metadata),
  }));
  const topics = [...new Set(subscriptions.flatMap((subscription) => subscription.topics))].sort();
  const extent = extentOf(broker, topics);
  const shared = assign(subscriptions, partitionsOf(broker, topics));
  const assignments = [...shared].map(([memberId, partitions]) => ({
    memberId,
    assignment: encodeAssignment(partitions),
  }));
  return { topics, extent, assignments };
}

function joinError(group: string, refusal: string): BellwetherError {
  if (refusal === 'inconsistentProtocol') {
    return invalid(
      'group',
      `group ${group} has members that use the Kafka protocol; Kafka and gRPC consumers cannot share a group`,
    );
  }
  return new BellwetherError('NO_LEADER', `group ${group} cannot be joined at this time: ${refusal}`, {
    metadata: { group },
  });
}
