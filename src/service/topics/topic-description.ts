/** Builds topic descriptions for clients from this broker's metadata. */

import type { PartitionAssignment, TopicState } from '../../cluster/cluster-types.js';
import { hostsOf } from '../../cluster/desired.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { ClientState } from '../admission/client-state.js';
import type { TopicsBroker } from './topics-broker.js';

/**
 * Maximum number of partitions to describe per scheduler task. Without this limit, describing a topic with
 * thousands of partitions would block the event loop and delay writes.
 */
const PARTITIONS_PER_CHUNK = 500;

/** A topic and its partitions, according to this broker's metadata. */
export interface TopicDescription {
  topic: string;
  topicId: string;
  partitions: PartitionDescription[];
}

export interface PartitionDescription {
  partition: number;
  /** Broker ID of the leader, or empty if no leader is known. */
  leader: string;
  term: number;
  /**
   * Broker IDs of the replicas. As in Kafka, the list includes replicas that a reassignment is adding or removing.
   */
  replicas: string[];
  inSyncReplicas: string[];
  offlineReplicas: string[];
}

/** Describes topics sequentially, and yields to the event loop between chunks of partitions. */
export class TopicDescriber {
  readonly #broker: TopicsBroker;
  readonly #clientState: ClientState;
  readonly #signal: AbortSignal | undefined;
  /** Number of partitions that can still be described in the current chunk. */
  #left = PARTITIONS_PER_CHUNK;
  #hasStarted = false;

  /** @param signal Aborts a long description when the client cancels the request. */
  constructor(broker: TopicsBroker, clientState: ClientState, signal?: AbortSignal) {
    this.#broker = broker;
    this.#clientState = clientState;
    this.#signal = signal;
  }

  async describe({ topic, partitions }: TopicState): Promise<TopicDescription> {
    const { cluster } = this.#broker;
    const described: PartitionDescription[] = [];
    if (partitions.length > this.#left) await this.#nextChunk();
    for (const assignment of partitions) {
      if (this.#left === 0) await this.#nextChunk();
      described.push(this.#partition(assignment));
      this.#left -= 1;
    }
    return { topic, topicId: cluster.state.topicId(topic) ?? '', partitions: described };
  }

  async #nextChunk(): Promise<void> {
    await this.#clientState.streams.largeResponses.nextChunk(this.#hasStarted);
    if (this.#signal?.aborted === true) {
      throw new BellwetherError(
        'REQUEST_TIMEOUT',
        'the request was cancelled before all topics were described',
      );
    }
    this.#hasStarted = true;
    this.#left = PARTITIONS_PER_CHUNK;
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
