/** What a broker knows of the topics that are named, or of all: for each its description, or why there is none. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Access } from '../call/access.js';
import { checkTopicName } from '../call/fields.js';
import type { Call } from '../call/operation.js';
import { TopicDescriber, type TopicDescription } from './topic-description.js';
import { knownTopic, leadersElected, sortedTopics } from './topics.js';
import type { TopicsBroker } from './topics-broker.js';

/** By its name or, where that is empty, by its identity. */
export interface TopicWanted {
  readonly topic: string;
  readonly topicId?: string | undefined;
}

export interface LookUpTopicsRequest {
  /** All where they are left out. */
  readonly topics?: readonly TopicWanted[] | undefined;
  /** How long to wait for partitions that elect a leader; not at all where it is left out. */
  readonly leaderWaitMs?: number | undefined;
}

/** In the order of the request. The term of a partition without a leader is the last one that is known. */
export async function lookUpTopics(
  broker: TopicsBroker,
  { topics, leaderWaitMs = 0 }: LookUpTopicsRequest,
  { clientState, access, signal }: Call,
): Promise<(TopicDescription | BellwetherError)[]> {
  const wanted = topics ?? sortedTopics(broker, access);
  const deadlineMs = broker.clock.monotonicMs() + leaderWaitMs;
  // A client may see its leader die a moment before this broker does. Told the same leader, librdkafka waits for up to a second.
  if (leaderWaitMs > 0 && wanted.length > 0) await broker.liveness.rollCall();
  for (const { topic } of leaderWaitMs === 0 ? [] : wanted) {
    const known = broker.cluster.state.topics.get(topic);
    if (known !== undefined) await leadersElected(broker, known, deadlineMs - broker.clock.monotonicMs());
  }
  const describer = new TopicDescriber(broker, clientState, signal);
  const found: (TopicDescription | BellwetherError)[] = [];
  for (const each of wanted) {
    try {
      const name = nameOf(broker, each, access);
      access.check('describe', name);
      found.push(await described(broker, name, describer));
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      found.push(error);
    }
  }
  return found;
}

/**
 * The identity of a topic that the caller may not see is that of none.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_ID; NO_LEADER while this broker cannot know
 */
export function nameOf(broker: TopicsBroker, { topic, topicId = '' }: TopicWanted, access: Access): string {
  if (topic !== '' || topicId === '') return topic;
  const name = broker.cluster.state.topicById(topicId);
  if (name !== undefined && access.may('describe', name)) return name;
  broker.checkInformed();
  throw new BellwetherError('UNKNOWN_TOPIC_ID', `no topic has the id ${topicId}`, {
    metadata: { topic_id: topicId },
  });
}

async function described(
  broker: TopicsBroker,
  name: string,
  describer: TopicDescriber,
): Promise<TopicDescription> {
  checkTopicName(name);
  const topic = knownTopic(broker, name);
  const description = await describer.describe(topic);
  description.partitions.forEach((partition, i) => {
    const group = topic.partitions[i]?.group;
    if (partition.leader === '' && group !== undefined) partition.term = broker.table.newestTerm(group);
  });
  return description;
}
