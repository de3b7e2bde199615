/** Creates, describes and deletes topics, and changes their settings, through the controller wherever it is. */

import { checkFeatureLevel, unknownTopic } from '../../broker/base/errors.js';
import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { submitCommand } from '../../broker/metadata/submit.js';
import type { TopicState } from '../../cluster/cluster-types.js';
import {
  configInForce,
  featureLevelOf,
  type TopicConfig,
  type TopicOverrides,
} from '../../cluster/topic-config.js';
import { BROKERS_MAX, PARTITIONS_MAX } from '../../base/limits.js';
import type { Access } from '../call/access.js';
import { enoughBrokers } from './enough-brokers.js';
import { checkInt, checkTopicName, invalid } from '../call/fields.js';
import { type Assignments, checkAssignments, placed } from './new-replicas.js';
import type { Call } from '../call/operation.js';
import { checkedNames, checkedSettings, describeSettings, type Setting, type Settings } from './settings.js';
import { TopicDescriber, type TopicDescription } from './topic-description.js';
import type { TopicsBroker } from './topics-broker.js';

const PAGE_SIZE_DEFAULT = 1_000;
const PAGE_SIZE_MAX = 10_000;

export interface TopicRequest {
  readonly topic: string;
}

export interface CreateTopicRequest extends TopicRequest {
  /** As the broker was told where it is left out, or one. */
  readonly partitions?: number | undefined;
  /** Three where it is left out, or one on each broker if they are fewer. */
  readonly replicationFactor?: number | undefined;
  /** Stands for the two numbers above; where it is left out the cluster places the replicas. */
  readonly assignments?: Assignments | undefined;
  readonly config?: Settings | undefined;
  /** Answer once the partitions have leaders, or half of the time is over: whoever made the topic looks at it next. */
  readonly awaitsLeaders?: boolean | undefined;
  /** Only tell what would be made, or why not. */
  readonly isDryRun?: boolean | undefined;
}

/**
 * @throws BellwetherError TOPIC_ALREADY_EXISTS, INVALID_REPLICATION_FACTOR, FEATURE_LEVEL_TOO_LOW, or as
 * `submitCommand`.
 */
export async function createTopic(
  broker: TopicsBroker,
  request: CreateTopicRequest,
  { clientState, timeoutMs }: Call,
): Promise<TopicDescription> {
  const { topic, awaitsLeaders = false } = request;
  checkTopicName(topic);
  checkInt('partitions', request.partitions, 1, PARTITIONS_MAX);
  checkInt('replication_factor', request.replicationFactor, 1, BROKERS_MAX);
  const config = checkedSettings('config', request.config ?? {});
  checkLevelOf(broker, config);
  const deadlineMs = broker.clock.monotonicMs() + timeoutMs;
  const leftMs = (): number => deadlineMs - broker.clock.monotonicMs();
  // Half of the time: the rest is for what follows, so that a deadline does not make its outcome unknown.
  const { replicationFactor, assignments } = await assignmentsOf(broker, request, timeoutMs / 2);
  checkMinInSync('config', config, replicationFactor);
  if (request.isDryRun === true) return plannedTopic(broker, topic, assignments);
  const command = { kind: 'createTopic', topic, replicationFactor, assignments, config } as const;
  await submitCommand(broker, command, leftMs());
  const created = knownTopic(broker, topic);
  // Half of what is left: the topic is there, and a deadline must not make that unknown.
  if (awaitsLeaders) await leadersElected(broker, created, Math.min(LIMITS.leaderWaitMsMax, leftMs() / 2));
  return new TopicDescriber(broker, clientState).describe(created);
}

async function assignmentsOf(
  broker: TopicsBroker,
  { topic, partitions, replicationFactor: asked, assignments: chosen }: CreateTopicRequest,
  timeoutMs: number,
): Promise<{ readonly replicationFactor: number; readonly assignments: Assignments }> {
  if (chosen !== undefined) {
    return { replicationFactor: checkAssignments(broker, chosen), assignments: chosen };
  }
  const replicas = { topic, replicationFactor: asked };
  const { replicationFactor, active } = await enoughBrokers(broker, replicas, timeoutMs);
  const count = partitions ?? defaultPartitions(broker);
  return { replicationFactor, assignments: placed(broker, active, count, replicationFactor) };
}

export function defaultPartitions({ options }: TopicsBroker): number {
  return options.defaultPartitions ?? 1;
}

/** @throws BellwetherError TOPIC_ALREADY_EXISTS */
function plannedTopic(broker: TopicsBroker, topic: string, assignments: Assignments): TopicDescription {
  if (broker.cluster.state.topics.has(topic)) {
    throw new BellwetherError('TOPIC_ALREADY_EXISTS', `topic ${topic} exists`, { metadata: { topic } });
  }
  const unled = { leader: '', term: 0, inSyncReplicas: [], offlineReplicas: [] };
  const partitions = assignments.map((replicas, partition) => ({
    partition,
    replicas: [...replicas],
    ...unled,
  }));
  return { topic, topicId: '', partitions };
}

/** Resolves when this broker knows who leads each partition of a topic, or after `timeoutMs`. */
export async function leadersElected(
  { table, clock }: Pick<TopicsBroker, 'table' | 'clock'>,
  { partitions }: Pick<TopicState, 'partitions'>,
  timeoutMs: number,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  // One after the other: one timer and one watcher, however many partitions there are.
  for (const { group } of partitions) {
    const leftMs = deadlineMs - clock.monotonicMs();
    if (leftMs <= 0) return;
    if (table.leaderOf(group) === undefined) await table.waitFor(group, leftMs, () => true);
  }
}

export interface AddPartitionsRequest extends TopicRequest {
  /** How many the topic shall have. */
  readonly partitions: number;
  /** Of those that are new; where it is left out the cluster places their replicas. */
  readonly assignments?: Assignments | undefined;
  /** Only check it. */
  readonly isDryRun?: boolean | undefined;
}

/**
 * Gives a topic more partitions. Keys that went to one partition may go to another from then on, as in Kafka.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, FEATURE_LEVEL_TOO_LOW, REASSIGNMENT_REFUSED, or as `submitCommand`
 */
export async function addPartitions(
  broker: TopicsBroker,
  { topic, partitions, assignments: chosen, isDryRun = false }: AddPartitionsRequest,
  { timeoutMs }: Call,
): Promise<void> {
  checkTopicName(topic);
  const { state } = broker.cluster;
  const known = knownTopic(broker, topic);
  const before = known.partitions.length;
  checkInt('partitions', partitions, before + 1, PARTITIONS_MAX);
  checkFeatureLevel(state.featureLevel, 2, 'to add partitions');
  if (chosen !== undefined) {
    checkAssignments(broker, chosen);
    const added = partitions - before;
    if (chosen.length !== added)
      throw invalid('replicas', `must be there for ${added} partitions`, chosen.length);
  }
  const active = [...state.brokers.values()].filter(({ status }) => status === 'ACTIVE').map(({ id }) => id);
  const replicationFactor = Math.min(known.replicationFactor, active.length);
  const assignments = chosen ?? placed(broker, active, partitions - before, replicationFactor);
  if (isDryRun) return;
  await submitCommand(broker, { kind: 'addPartitions', topic, before, assignments }, timeoutMs);
}

/** @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, or as `submitCommand` */
export async function deleteTopic(
  broker: TopicsBroker,
  { topic }: TopicRequest,
  { timeoutMs }: Call,
): Promise<void> {
  checkTopicName(topic);
  await submitCommand(broker, { kind: 'deleteTopic', topic }, timeoutMs);
}

export interface AlterTopicConfigRequest extends TopicRequest {
  readonly set?: Settings | undefined;
  /** Names of those that get their defaults back. */
  readonly reset?: readonly string[] | undefined;
  /** Only check it. */
  readonly isDryRun?: boolean | undefined;
}

/** Changes settings of a topic, and returns all of them as this broker knows them then. */
export async function alterTopicConfig(
  broker: TopicsBroker,
  request: AlterTopicConfigRequest,
  { timeoutMs }: Call,
): Promise<Setting[]> {
  const { topic } = request;
  checkTopicName(topic);
  const set = checkedSettings('set', request.set ?? {});
  const reset = checkedNames('reset', request.reset ?? [], set);
  checkLevelOf(broker, set);
  const { partitions = [] } = broker.cluster.state.topics.get(topic) ?? {};
  const replicaCounts = partitions.map(({ replicas, target = replicas }) => target.length);
  checkMinInSync('set', set, Math.min(...replicaCounts));
  if (request.isDryRun !== true) {
    await submitCommand(broker, { kind: 'alterTopicConfig', topic, set, reset }, timeoutMs);
  }
  return describeSettings(knownTopic(broker, topic).config);
}

/** @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION; NO_LEADER while this broker cannot know */
export async function describeTopic(
  broker: TopicsBroker,
  { topic }: TopicRequest,
  { clientState, signal }: Call,
): Promise<{ readonly topic: TopicDescription; readonly config: Setting[] }> {
  checkTopicName(topic);
  const known = knownTopic(broker, topic);
  return {
    topic: await new TopicDescriber(broker, clientState, signal).describe(known),
    config: describeSettings(known.config),
  };
}

export interface ListTopicsRequest {
  readonly pageSize?: number | undefined;
  /** Of the page before: the name of its last topic, which stays valid as topics come and go. Empty for the first. */
  readonly pageToken: string;
}

export interface TopicPage {
  readonly topics: readonly {
    readonly topic: string;
    readonly partitionCount: number;
    readonly replicationFactor: number;
  }[];
  /** Empty when this is the last page. */
  readonly nextPageToken: string;
}

/** Topics by name. @throws BellwetherError NO_LEADER while this broker knows of no cluster */
export function listTopics(
  broker: TopicsBroker,
  { pageSize = PAGE_SIZE_DEFAULT, pageToken }: ListTopicsRequest,
  { access }: Call,
): TopicPage {
  checkInt('page_size', pageSize, 1, PAGE_SIZE_MAX);
  const rest = sortedTopics(broker, access).filter(({ topic }) => topic > pageToken);
  const page = rest.slice(0, pageSize);
  return {
    topics: page.map(({ topic, partitions, replicationFactor }) => ({
      topic,
      partitionCount: partitions.length,
      replicationFactor,
    })),
    nextPageToken: rest.length > page.length ? (page.at(-1)?.topic ?? '') : '',
  };
}

/** All topics that the caller may see, ordered by name. @throws BellwetherError NO_LEADER while this broker knows of no cluster */
export function sortedTopics(broker: TopicsBroker, access: Access): TopicState[] {
  const { clusterId, topics } = broker.cluster.state;
  if (clusterId === '') throw broker.clusterElsewhere();
  const seen = [...topics.values()].filter(({ topic }) => access.may('describe', topic));
  return seen.sort((a, b) => (a.topic < b.topic ? -1 : 1));
}

/** @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION; NO_LEADER while this broker cannot know */
export function knownTopic(broker: TopicsBroker, topic: string): TopicState {
  const state = broker.cluster.state.topics.get(topic);
  if (state !== undefined) return state;
  broker.checkInformed();
  throw unknownTopic(topic);
}

/** What is in force for a topic, as this broker knows; the defaults for one that it does not know. */
export function configOf(broker: TopicsBroker, topic: string): TopicConfig {
  return configInForce(broker.cluster.state.topics.get(topic)?.config ?? {});
}

/** @throws BellwetherError FEATURE_LEVEL_TOO_LOW for an entry that an older release would not know */
function checkLevelOf({ cluster }: TopicsBroker, set: TopicOverrides): void {
  checkFeatureLevel(cluster.state.featureLevel, featureLevelOf(set), 'to set that');
}

/**
 * More replicas than a partition has can never be in sync. Kafka takes such a topic and then refuses every write with
 * acks all; here it is refused when it is asked for. A reassignment to fewer replicas later is not: see `checkInSync`.
 *
 * @throws BellwetherError INVALID_REQUEST
 */
function checkMinInSync(field: string, set: TopicOverrides, replicaCount: number): void {
  const { min_insync_replicas: asked } = set;
  if (asked === undefined || asked <= replicaCount) return;
  const problem = `${String(asked)} asked for, and the topic has ${String(replicaCount)} replicas`;
  throw invalid(`${field}.min_insync_replicas`, problem, asked);
}
