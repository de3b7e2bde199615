/** Looks up topics by name or ID, and returns a description or an error for each topic. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Access } from '../call/access.js';
import { checkTopicName } from '../call/fields.js';
import type { Call } from '../call/operation.js';
import { TopicDescriber, type TopicDescription } from './topic-description.js';
import { knownTopic, waitForLeaders, sortedTopics } from './topics.js';
import type { TopicsBroker } from './topics-broker.js';

/** Number of topics that are looked up per scheduler turn. */
const TURN_TOPICS = 64;

/** Identifies a topic by name or, if the name is empty, by topic ID. */
export interface TopicRef {
  readonly topic: string;
  readonly topicId?: string | undefined;
}

export interface LookUpTopicsRequest {
  /** Topics to look up. Defaults to all topics that the caller is authorized to describe. */
  readonly topics?: readonly TopicRef[] | undefined;
  /** Maximum time to wait for leader elections in progress. Defaults to 0. */
  readonly leaderWaitMs?: number | undefined;
}

/**
 * Returns a description or an error for each topic, in request order. A partition without a leader reports its last
 * known term.
 */
export async function lookUpTopics(
  broker: TopicsBroker,
  { topics, leaderWaitMs = 0 }: LookUpTopicsRequest,
  { clientState, access, signal }: Call,
): Promise<(TopicDescription | BellwetherError)[]> {
  const wanted = topics ?? sortedTopics(broker, access);
  const deadlineMs = broker.clock.monotonicMs() + leaderWaitMs;
  // Check peer liveness first, because a client may detect a leader failure before this broker does. If the
  // metadata response still lists the failed leader, librdkafka backs off for up to a second.
  if (leaderWaitMs > 0 && wanted.length > 0) await broker.liveness.probe();
  for (const { topic } of leaderWaitMs === 0 ? [] : wanted) {
    const known = broker.cluster.state.topics.get(topic);
    if (known !== undefined) await waitForLeaders(broker, known, deadlineMs - broker.clock.monotonicMs());
  }
  const describer = new TopicDescriber(broker, clientState, signal);
  const found: (TopicDescription | BellwetherError)[] = [];
  for (const each of wanted) {
    if (found.length % TURN_TOPICS === TURN_TOPICS - 1) await broker.tasks.turn('client', found);
    try {
      const name = nameOf(broker, each, access);
      access.check('describe', name);
      found.push(await describeByName(broker, name, describer));
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      found.push(error);
    }
  }
  return found;
}

/**
 * Resolves a topic reference to the topic name. If the caller is not authorized to describe the topic, its ID is
 * treated as unknown.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_ID, or NO_LEADER if this broker's metadata may be stale.
 */
export function nameOf(broker: TopicsBroker, { topic, topicId = '' }: TopicRef, access: Access): string {
  if (topic !== '' || topicId === '') return topic;
  const name = broker.cluster.state.topicById(topicId);
  if (name !== undefined && access.may('describe', name)) return name;
  broker.checkMetadataCurrent();
  throw new BellwetherError('UNKNOWN_TOPIC_ID', `unknown topic ID ${topicId}`, {
    metadata: { topic_id: topicId },
  });
}

async function describeByName(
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
