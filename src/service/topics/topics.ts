/** Operations that create, describe, configure and delete topics. Changes are forwarded to the controller. */

import { countdown } from '../../broker/base/clock.js';
import { unknownTopic } from '../../broker/base/errors.js';
import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { submitCommand } from '../../broker/metadata/submit.js';
import { hasFeature } from '../../base/feature-level.js';
import { isKafkaConfigName } from '../../cluster/kafka-topic-configs.js';
import type { TopicState } from '../../cluster/cluster-types.js';
import {
  alterOverrides,
  effectiveTopicConfig,
  featuresOf,
  integerOverrides,
  OVERRIDE_NAMES,
  overrideName,
  type TopicConfig,
  type TopicOverrides,
} from '../../cluster/topic-config.js';
import { groupsTopicReplicationFactor, placeGroupsTopic } from '../../cluster/groups-topic-replicas.js';
import { activeBrokers, TWO_REPLICAS_WARNING } from '../../cluster/placement.js';
import { GROUPS_TOPIC, GROUPS_TOPIC_PARTITIONS, isInternalTopic } from '../../base/internal-topics.js';
import { BROKERS_MAX, PARTITIONS_MAX } from '../../base/limits.js';
import type { Access } from '../call/access.js';
import { waitForBrokers } from './available-brokers.js';
import { checkInt, checkTopicName, internalTopicError, invalid } from '../call/fields.js';
import { type Assignments, checkAssignments, assignReplicas } from './replica-assignment.js';
import type { Call } from '../call/operation.js';
import {
  checkCompactionLags,
  checkedNames,
  checkedSettings,
  describeSettings,
  type Setting,
  type Settings,
} from './settings.js';
import { TopicDescriber, type TopicDescription } from './topic-description.js';
import type { TopicsBroker } from './topics-broker.js';

const PAGE_SIZE_DEFAULT = 1_000;
const PAGE_SIZE_MAX = 10_000;

export interface TopicRequest {
  readonly topic: string;
}

interface TopicConfigRequest extends TopicRequest {
  /**
   * Whether the request uses the Kafka protocol. Enumerated values must then be names. Until the feature level
   * supports text configs, they are dropped instead of rejected, because release 0.2.0 accepts and ignores them.
   */
  readonly isKafka?: boolean | undefined;
}

export interface CreateTopicRequest extends TopicConfigRequest {
  /** Number of partitions. Defaults to the broker's default partition count, or 1 if none is configured. */
  readonly partitions?: number | undefined;
  /** Number of replicas per partition. Defaults to 3, or to the number of brokers if that is lower. */
  readonly replicationFactor?: number | undefined;
  /**
   * Manual replica assignment. It takes precedence over `partitions` and `replicationFactor`. If omitted, replicas
   * are assigned automatically.
   */
  readonly assignments?: Assignments | undefined;
  readonly config?: Settings | undefined;
  /**
   * Whether to wait for the partitions to have leaders before responding, so that the client can use the topic
   * immediately. The wait is limited to half of the remaining timeout.
   */
  readonly awaitsLeaders?: boolean | undefined;
  /** Whether to validate the request and return the planned topic without creating it. */
  readonly isDryRun?: boolean | undefined;
}

/**
 * Creates a topic and returns its description.
 *
 * @throws BellwetherError TOPIC_ALREADY_EXISTS, INVALID_REPLICATION_FACTOR, FEATURE_LEVEL_TOO_LOW, or any error of
 * `submitCommand`.
 */
export async function createTopic(
  broker: TopicsBroker,
  request: CreateTopicRequest,
  { clientState, timeoutMs }: Call,
): Promise<TopicDescription & { readonly overrides: TopicOverrides }> {
  const { topic, awaitsLeaders = false } = request;
  checkTopicName(topic);
  checkInt('partitions', request.partitions, 1, PARTITIONS_MAX);
  checkInt('replication_factor', request.replicationFactor, 1, BROKERS_MAX);
  const given = checkedSettings('config', request.config ?? {}, request.isKafka);
  checkCompactionLags('config', given);
  const config = storableOverrides(broker, given, request);
  const leftMs = countdown(broker.clock, timeoutMs);
  // Spend at most half of the timeout waiting for brokers. The controller command needs the remaining time, because
  // its outcome is unknown if it times out.
  const { replicationFactor, assignments } =
    topic === GROUPS_TOPIC
      ? groupsTopicAssignments(broker, request)
      : await assignmentsOf(broker, request, timeoutMs / 2);
  checkMinInSync('config', config, replicationFactor);
  if (request.isDryRun === true) return { ...plannedTopic(broker, topic, assignments), overrides: config };
  const command = { kind: 'createTopic', topic, replicationFactor, assignments, config } as const;
  if (topic === GROUPS_TOPIC) await broker.coordinator.topic.ensureListed(leftMs());
  else await submitCommand(broker, command, leftMs());
  const created = knownTopic(broker, topic);
  if (replicationFactor === 2 && !isInternalTopic(topic))
    broker.log(`created a topic with replication factor 2; ${TWO_REPLICAS_WARNING}`, { topic }, 'warn');
  // Wait for leaders for at most half of the remaining time. The topic has been created, so the request must not
  // fail with a timeout.
  if (awaitsLeaders) await waitForLeaders(broker, created, Math.min(LIMITS.leaderWaitMsMax, leftMs() / 2));
  return { ...(await new TopicDescriber(broker, clientState).describe(created)), overrides: created.config };
}

async function assignmentsOf(
  broker: TopicsBroker,
  { topic, partitions, replicationFactor: requested, assignments: chosen }: CreateTopicRequest,
  timeoutMs: number,
): Promise<{ readonly replicationFactor: number; readonly assignments: Assignments }> {
  if (chosen !== undefined) {
    const replicationFactor = checkAssignments(broker, chosen);
    const { minReplicationFactor: minimum = 1 } = broker.options;
    if (replicationFactor >= minimum) return { replicationFactor, assignments: chosen };
    const problem = `must list at least ${String(minimum)} brokers for each partition (--min-replication-factor)`;
    throw invalid('replicas', problem, replicationFactor);
  }
  const replicas = { topic, replicationFactor: requested };
  const { replicationFactor, active } = await waitForBrokers(broker, replicas, timeoutMs);
  const count = partitions ?? defaultPartitions(broker);
  return { replicationFactor, assignments: assignReplicas(broker, active, count, replicationFactor) };
}

/**
 * Returns the assignment that the brokers would choose for `__consumer_offsets`. As in Kafka, a Metadata request can
 * auto-create the topic, which then gets the brokers' settings.
 *
 * @throws BellwetherError TOPIC_ALREADY_EXISTS, or INVALID_REQUEST if the request has other settings.
 */
function groupsTopicAssignments(
  broker: TopicsBroker,
  { topic, partitions = GROUPS_TOPIC_PARTITIONS, config = {}, ...requested }: CreateTopicRequest,
): { readonly replicationFactor: number; readonly assignments: Assignments } {
  const { state } = broker.cluster;
  checkAbsent(broker, topic);
  broker.checkMetadataCurrent();
  const replicationFactor = groupsTopicReplicationFactor(state);
  const isStandard =
    partitions === GROUPS_TOPIC_PARTITIONS &&
    (requested.replicationFactor ?? replicationFactor) === replicationFactor &&
    requested.assignments === undefined &&
    Object.keys(config).length === 0;
  if (!isStandard) throw internalTopicError(topic, 'create');
  const active = activeBrokers(state, broker.options.bootstrap);
  return { replicationFactor, assignments: placeGroupsTopic(state, active, (id) => broker.isAlive(id)) };
}

/** @throws BellwetherError TOPIC_ALREADY_EXISTS */
function checkAbsent(broker: TopicsBroker, topic: string): void {
  if (!broker.cluster.state.topics.has(topic)) return;
  throw new BellwetherError('TOPIC_ALREADY_EXISTS', `topic ${topic} already exists`, { metadata: { topic } });
}

export function defaultPartitions({ options }: TopicsBroker): number {
  return options.defaultPartitions ?? 1;
}

/**
 * Returns the description of the topic that a dry run would create.
 *
 * @throws BellwetherError TOPIC_ALREADY_EXISTS
 */
function plannedTopic(broker: TopicsBroker, topic: string, assignments: Assignments): TopicDescription {
  checkAbsent(broker, topic);
  const leaderless = { leader: '', term: 0, inSyncReplicas: [], offlineReplicas: [] };
  const partitions = assignments.map((replicas, partition) => ({
    partition,
    replicas: [...replicas],
    ...leaderless,
  }));
  return { topic, topicId: '', partitions };
}

/** Waits until this broker knows the leader of every partition of a topic, or until `timeoutMs` elapses. */
export async function waitForLeaders(
  { table, clock }: Pick<TopicsBroker, 'table' | 'clock'>,
  { partitions }: Pick<TopicState, 'partitions'>,
  timeoutMs: number,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  // Wait for the partitions sequentially, so that only one timer and one watcher exist at a time.
  for (const { group } of partitions) {
    const leftMs = deadlineMs - clock.monotonicMs();
    if (leftMs <= 0) return;
    if (table.leaderOf(group) === undefined) await table.waitFor(group, leftMs, () => true);
  }
}

export interface AddPartitionsRequest extends TopicRequest {
  /** Total number of partitions after the change. */
  readonly partitions: number;
  /** Manual replica assignment for the new partitions only. If omitted, replicas are assigned automatically. */
  readonly assignments?: Assignments | undefined;
  /** Whether to validate the request without adding partitions. */
  readonly isDryRun?: boolean | undefined;
}

/**
 * Increases the number of partitions of a topic. As in Kafka, this can change the partition that a key maps to.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, FEATURE_LEVEL_TOO_LOW, REASSIGNMENT_REFUSED, or any error of
 * `submitCommand`.
 */
export async function addPartitions(
  broker: TopicsBroker,
  { topic, partitions, assignments: chosen, isDryRun = false }: AddPartitionsRequest,
  { timeoutMs }: Call,
): Promise<void> {
  checkTopicName(topic);
  const { state } = broker.cluster;
  const known = knownTopic(broker, topic);
  if (isInternalTopic(topic)) throw internalTopicError(topic, 'addPartitions');
  const before = known.partitions.length;
  checkInt('partitions', partitions, before + 1, PARTITIONS_MAX);
  broker.metadataBarrier.checkFeature('addPartitions', 'to add partitions');
  if (chosen !== undefined) {
    checkAssignments(broker, chosen);
    const added = partitions - before;
    if (chosen.length !== added)
      throw invalid(
        'replicas',
        `must contain one assignment for each of the ${added} new partitions`,
        chosen.length,
      );
  }
  const active = activeBrokers(state);
  const replicationFactor = Math.min(known.replicationFactor, active.length);
  const assignments = chosen ?? assignReplicas(broker, active, partitions - before, replicationFactor);
  if (isDryRun) return;
  await submitCommand(broker, { kind: 'addPartitions', topic, before, assignments }, timeoutMs);
}

/**
 * Deletes a topic.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST for an internal topic, or any error of
 * `submitCommand`.
 */
export async function deleteTopic(
  broker: TopicsBroker,
  { topic }: TopicRequest,
  { timeoutMs }: Call,
): Promise<void> {
  checkTopicName(topic);
  if (isInternalTopic(topic)) {
    knownTopic(broker, topic);
    throw internalTopicError(topic, 'delete');
  }
  await submitCommand(broker, { kind: 'deleteTopic', topic }, timeoutMs);
}

export interface AlterTopicConfigRequest extends TopicConfigRequest {
  readonly set?: Settings | undefined;
  /** Names of the topic configs to reset to their defaults, or `others` for all that are not in `set`. */
  readonly reset?: readonly string[] | 'others' | undefined;
  /** Whether to validate the request without changing the topic config. */
  readonly isDryRun?: boolean | undefined;
}

/** Sets or resets topic configs, and returns all configs of the topic after the change. */
export async function alterTopicConfig(
  broker: TopicsBroker,
  request: AlterTopicConfigRequest,
  { timeoutMs }: Call,
): Promise<Setting[]> {
  const { topic } = request;
  checkTopicName(topic);
  const given = checkedSettings('set', request.set ?? {}, request.isKafka);
  const names =
    request.reset === 'others'
      ? OVERRIDE_NAMES.filter((name) => overrideName(name) === name && given[name] === undefined)
      : checkedNames('reset', request.reset ?? [], given);
  const set = storableOverrides(broker, given, request);
  const reset = names.filter((name) => !isKafkaConfigName(name) || !lacksTextConfigs(broker));
  if (reset.some(isKafkaConfigName))
    broker.metadataBarrier.checkFeature('textTopicConfigs', 'to reset this topic config');
  const { partitions = [], config = {} } = broker.cluster.state.topics.get(topic) ?? {};
  // Concurrent requests can leave conflicting lags. That must not block changes to other configs.
  if (set.min_compaction_lag_ms !== undefined || set['max.compaction.lag.ms'] !== undefined)
    checkCompactionLags('set', alterOverrides(config, set, reset));
  const replicaCounts = partitions.map(({ replicas, target = replicas }) => target.length);
  checkMinInSync('set', set, Math.min(...replicaCounts));
  if (request.isDryRun !== true) {
    await submitCommand(broker, { kind: 'alterTopicConfig', topic, set, reset }, timeoutMs);
  }
  return describeSettings(knownTopic(broker, topic).config);
}

/**
 * Returns a topic's partitions and configs.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, or NO_LEADER if this broker's metadata may be stale.
 */
export async function describeTopic(
  broker: TopicsBroker,
  { topic }: TopicRequest,
  { clientState, signal }: Call,
): Promise<{
  readonly topic: TopicDescription;
  readonly config: Setting[];
  readonly overrides: TopicOverrides;
}> {
  checkTopicName(topic);
  const known = knownTopic(broker, topic);
  return {
    topic: await new TopicDescriber(broker, clientState, signal).describe(known),
    config: describeSettings(known.config),
    overrides: known.config,
  };
}

export interface ListTopicsRequest {
  readonly pageSize?: number | undefined;
  /**
   * Name of the last topic on the previous page, or empty for the first page. The token stays valid when topics are
   * created or deleted.
   */
  readonly pageToken: string;
}

export interface TopicPage {
  readonly topics: readonly {
    readonly topic: string;
    readonly partitionCount: number;
    readonly replicationFactor: number;
  }[];
  /** Token for the next page, or empty if this is the last page. */
  readonly nextPageToken: string;
}

/**
 * Returns one page of topics, sorted by name.
 *
 * @throws BellwetherError NO_LEADER if this broker has no cluster metadata yet.
 */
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
      // The replication factor of an internal topic changes with the cluster.
      replicationFactor: isInternalTopic(topic)
        ? Math.min(...partitions.map(({ replicas }) => replicas.length))
        : replicationFactor,
    })),
    nextPageToken: rest.length > page.length ? (page.at(-1)?.topic ?? '') : '',
  };
}

/**
 * Returns all listed topics that the caller is authorized to describe, sorted by name.
 *
 * @throws BellwetherError NO_LEADER if this broker has no cluster metadata yet.
 */
export function sortedTopics(broker: TopicsBroker, access: Access): TopicState[] {
  const { clusterId, topics } = broker.cluster.state;
  if (clusterId === '') throw broker.notControllerError();
  const visible = [...topics.values()].filter(
    ({ topic, isUnlisted }) => isUnlisted !== true && access.may('describe', topic),
  );
  return visible.sort((a, b) => (a.topic < b.topic ? -1 : 1));
}

/**
 * Returns the metadata of an existing topic.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, or NO_LEADER if this broker's metadata may be stale.
 */
export function knownTopic(broker: TopicsBroker, topic: string): TopicState {
  const state = broker.cluster.state.topics.get(topic);
  if (state !== undefined) return state;
  broker.checkMetadataCurrent();
  throw unknownTopic(topic);
}

/** Returns the effective config of a topic, or the defaults if this broker does not know the topic. */
export function configOf(broker: TopicsBroker, topic: string): TopicConfig {
  return effectiveTopicConfig(broker.cluster.state.topics.get(topic)?.config ?? {});
}

/** Returns whether the cluster's feature level is known, and too low to store text configs. */
function lacksTextConfigs({ cluster, metadataBarrier }: TopicsBroker): boolean {
  return metadataBarrier.isPassed && !hasFeature(cluster.state, 'textTopicConfigs');
}

/**
 * Returns the overrides to store, after checking that the cluster's feature level supports them.
 *
 * @throws BellwetherError FEATURE_LEVEL_TOO_LOW
 */
function storableOverrides(
  broker: TopicsBroker,
  given: TopicOverrides,
  { isKafka }: TopicConfigRequest,
): TopicOverrides {
  const set = isKafka === true && lacksTextConfigs(broker) ? integerOverrides(given) : given;
  for (const feature of featuresOf(set))
    broker.metadataBarrier.checkFeature(feature, 'to set this topic config');
  return set;
}

/**
 * Rejects a `min_insync_replicas` value that exceeds the replication factor. Kafka accepts such a value and then
 * rejects every write with acks=all. A later reassignment may still reduce the replication factor below the value;
 * see `checkInSync`.
 *
 * @throws BellwetherError INVALID_REQUEST
 */
function checkMinInSync(field: string, set: TopicOverrides, replicaCount: number): void {
  const { min_insync_replicas: requested } = set;
  if (requested === undefined || requested <= replicaCount) return;
  const problem = `${String(requested)} exceeds the topic's replication factor of ${String(replicaCount)}`;
  throw invalid(`${field}.min_insync_replicas`, problem, requested);
}
