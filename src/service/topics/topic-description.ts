/** Topics as clients see them, from what a broker knows. */

import type { PartitionAssignment, TopicState } from '../../cluster/cluster-types.js';
import { hostsOf } from '../../cluster/desired.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { ClientState } from '../admission/client-state.js';
import type { TopicsBroker } from './topics-broker.js';

/** Described in one turn of the event loop: a topic may have thousands, and others write meanwhile. */
const PARTITIONS_PER_TURN = 500;

/** A topic as this broker knows it. */
export interface TopicDescription {
  topic: string;
  topicId: string;
  partitions: PartitionDescription[];
}

export interface PartitionDescription {
  partition: number;
  /** Empty while nobody is known to lead. */
  leader: string;
  term: number;
  /** As in Kafka, those that come and those that go are among them while a reassignment runs. */
  replicas: string[];
  inSyncReplicas: string[];
  offlineReplicas: string[];
}

/** Describes topics, one after the other. */
export class TopicDescriber {
  readonly #broker: TopicsBroker;
  readonly #clientState: ClientState;
  readonly #signal: AbortSignal | undefined;
  /** Partitions that may still be described in this turn. */
  #left = PARTITIONS_PER_TURN;
  #hadTurn = false;

  /** @param signal Ends a long description that nobody waits for any more. */
  constructor(broker: TopicsBroker, clientState: ClientState, signal?: AbortSignal) {
    this.#broker = broker;
    this.#clientState = clientState;
    this.#signal = signal;
  }

  async describe({ topic, partitions }: TopicState): Promise<TopicDescription> {
    const { cluster } = this.#broker;
    const described: PartitionDescription[] = [];
    if (partitions.length > this.#left) await this.#nextTurn();
    for (const assignment of partitions) {
      if (this.#left === 0) await this.#nextTurn();
      described.push(this.#partition(assignment));
      this.#left -= 1;
    }
    return { topic, topicId: cluster.state.topicId(topic) ?? '', partitions: described };
  }

  async #nextTurn(): Promise<void> {
    await this.#clientState.streams.longAnswers.turn(this.#hadTurn);
    if (this.#signal?.aborted === true) {
      throw new BellwetherError('REQUEST_TIMEOUT', 'the caller gave up while large topics were described');
    }
    this.#hadTurn = true;
    this.#left = PARTITIONS_PER_TURN;
  }

  #partition(assignment: PartitionAssignment): PartitionDescription {
    const broker = this.#broker;
    const replicas = hostsOf(assignment);
    const leader = broker.table.leaderOf(assignment.group);
    return {
      partition: assignment.partition,
      leader: leader?.leader ?? '',
      term: leader?.term ?? 0,
      replicas: [...replicas],
      inSyncReplicas: [...(leader?.inSyncReplicas ?? [])],
      offlineReplicas: replicas.filter((replica) => !broker.isAlive(replica)),
    };
  }
}
