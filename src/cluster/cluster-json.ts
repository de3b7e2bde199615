/** Converts the cluster metadata to and from JSON for snapshots of the metadata group. */

import { BrokerNumbers, type BrokerNumbersJson } from './broker-numbers.js';
import { FEATURE_LEVEL_FIRST } from '../base/feature-level.js';
import { invariant } from '../base/invariant.js';
import { asRaftGroupId, asLogIndex, type BrokerId } from '../raft/types.js';
import { ClusterTables } from './cluster-tables.js';
import {
  BROKER_STATUSES,
  type BrokerRegistration,
  type BrokerStatus,
  type PartitionAssignment,
  type ReportedMembership,
  type TopicState,
} from './cluster-types.js';
import { historyFromJson, historyToJson, type LeadershipHistoryJson } from './leadership-json.js';
import { isTopicOverrides, type TopicOverrides } from './topic-config.js';
import { isGrant, isPasswordRecord, isTokenRecord, type User } from './users.js';

/** Version of the JSON format. Increment the version when the layout changes. */
export const CLUSTER_JSON_VERSION = 1;

/** JSON representation of the cluster metadata. Arrays preserve the insertion order of `ClusterTables`. */
export interface ClusterStateJson {
  readonly version: typeof CLUSTER_JSON_VERSION;
  readonly clusterId: string;
  /** Omitted at feature level 1, to match the format of the first release. */
  readonly featureLevel?: number;
  readonly nextGroup: number;
  /** Omitted until the cluster's feature level supports preassigned initial leaders. */
  readonly firstFoundedGroup?: number;
  readonly nextProducerId: number;
  readonly clusterMembership: ReportedMembership;
  readonly brokers: readonly BrokerRegistration[];
  /** Omitted if no Kafka node IDs have been assigned. */
  readonly brokerNumbers?: BrokerNumbersJson;
  readonly topics: readonly TopicJson[];
  readonly leadership: LeadershipHistoryJson;
  /** Omitted if there are no users. */
  readonly users?: readonly User[];
  /** Omitted unless committed offsets are being migrated. */
  readonly unmigrated?: readonly number[];
}

interface TopicJson {
  readonly topic: string;
  readonly replicationFactor: number;
  /** Omitted if the topic has no config overrides. */
  readonly config?: TopicOverrides;
  readonly isUnlisted?: true;
  readonly partitions: readonly PartitionJson[];
}

/**
 * JSON representation of a partition. The topic name comes from the enclosing topic, and the partition number is
 * the array index.
 */
interface PartitionJson {
  readonly group: number;
  readonly initial: readonly BrokerId[];
  readonly replicas: readonly BrokerId[];
  /** Target replicas, or null if no reassignment is in progress. */
  readonly target: readonly BrokerId[] | null;
  readonly membership: ReportedMembership;
}

export function tablesToJson(tables: ClusterTables): ClusterStateJson {
  const { clusterId, featureLevel, nextGroup, firstFoundedGroup, nextProducerId, clusterMembership } = tables;
  return {
    version: CLUSTER_JSON_VERSION,
    clusterId,
    ...(featureLevel > FEATURE_LEVEL_FIRST && { featureLevel }),
    nextGroup,
    ...(firstFoundedGroup < Infinity && { firstFoundedGroup }),
    nextProducerId,
    clusterMembership,
    brokers: [...tables.brokers.values()],
    ...(!tables.brokerNumbers.isEmpty && { brokerNumbers: tables.brokerNumbers.toJson() }),
    topics: [...tables.topics.values()].map(
      ({ topic, replicationFactor, config, isUnlisted, partitions }) => ({
        topic,
        replicationFactor,
        ...(Object.keys(config).length > 0 && { config }),
        ...(isUnlisted && { isUnlisted }),
        partitions: partitions.map(({ group, initial, replicas, target, membership }) => ({
          group,
          initial,
          replicas,
          target: target ?? null,
          membership,
        })),
      }),
    ),
    leadership: historyToJson(tables.leadership),
    ...(tables.users.size > 0 && { users: [...tables.users] }),
    ...(tables.unmigrated.size > 0 && { unmigrated: [...tables.unmigrated] }),
  };
}

/**
 * Parses the output of `tablesToJson`. Malformed input is treated as an assertion failure, because the snapshot
 * checksum has already been verified.
 */
export function tablesFromJson(json: unknown): ClusterTables {
  const { version, ...rest } = fields(json);
  invariant(version === CLUSTER_JSON_VERSION, 'cluster metadata must have a supported version', { version });
  const tables = new ClusterTables();
  tables.clusterId = text(rest['clusterId']);
  tables.featureLevel = number(rest['featureLevel'] ?? FEATURE_LEVEL_FIRST);
  tables.nextGroup = asRaftGroupId(number(rest['nextGroup']));
  tables.firstFoundedGroup = number(rest['firstFoundedGroup'] ?? Infinity);
  tables.nextProducerId = number(rest['nextProducerId']);
  tables.clusterMembership = membership(rest['clusterMembership']);
  for (const each of list(rest['brokers'])) tables.putBroker(broker(each));
  if (rest['brokerNumbers'] !== undefined) tables.brokerNumbers = brokerNumbers(rest['brokerNumbers']);
  for (const each of list(rest['topics'])) tables.addTopic(topicState(each));
  // This field is missing from snapshots written by releases without leadership history.
  if (rest['leadership'] !== undefined) tables.leadership = historyFromJson(rest['leadership']);
  for (const each of list(rest['users'] ?? [])) tables.users.put(user(each));
  for (const each of list(rest['unmigrated'] ?? [])) tables.unmigrated.add(asRaftGroupId(number(each)));
  for (const group of tables.byGroup.keys()) {
    invariant(group < tables.nextGroup, 'Raft group IDs must not be reused', { group });
  }
  return tables;
}

function brokerNumbers(json: unknown): BrokerNumbers {
  const { next, of } = fields(json);
  const numbers = list(of).map((each) => {
    const [id, value] = list(each);
    return [text(id), number(value)] as const;
  });
  return BrokerNumbers.fromJson({ next: number(next), of: numbers });
}

function broker(json: unknown): BrokerRegistration {
  const { id, incarnation, address, peerAddress, rack, status } = fields(json);
  const known = BROKER_STATUSES.find((each) => each === status);
  invariant(known !== undefined, 'a broker must have a known status', { status });
  return {
    id: text(id),
    incarnation: text(incarnation),
    address: text(address),
    peerAddress: text(peerAddress),
    rack: text(rack),
    status: known satisfies BrokerStatus,
  };
}

function user(json: unknown): User {
  const { user: name, grants, tokens, passwords, bytesPerSecond } = fields(json);
  invariant(list(passwords ?? []).every(isPasswordRecord), "a user's password records must be valid", {
    name,
  });
  invariant(list(grants).every(isGrant), "a user's grants must be valid", { name });
  invariant(list(tokens).every(isTokenRecord), "a user's token records must be valid", { name });
  return {
    user: text(name),
    grants: list(grants).filter(isGrant),
    tokens: list(tokens).filter(isTokenRecord),
    bytesPerSecond: number(bytesPerSecond),
    ...(passwords !== undefined && { passwords: list(passwords).filter(isPasswordRecord) }),
  };
}

function topicState(json: unknown): TopicState {
  const { topic, replicationFactor, config = {}, isUnlisted, partitions } = fields(json);
  invariant(isTopicOverrides(config), 'a topic config must be valid', { topic });
  return {
    topic: text(topic),
    replicationFactor: number(replicationFactor),
    config,
    ...(isUnlisted === true && { isUnlisted }),
    partitions: list(partitions).map((each, i) => partition(text(topic), i, each)),
  };
}

function partition(topic: string, position: number, json: unknown): PartitionAssignment {
  const { group, initial, replicas, target, membership: members } = fields(json);
  return {
    topic,
    partition: position,
    group: asRaftGroupId(number(group)),
    initial: list(initial).map(text),
    replicas: list(replicas).map(text),
    target: target === null ? undefined : list(target).map(text),
    membership: membership(members),
  };
}

function membership(json: unknown): ReportedMembership {
  const { index, voters, learners } = fields(json);
  return {
    index: asLogIndex(number(index)),
    voters: list(voters).map(text),
    learners: list(learners).map(text),
  };
}

function fields(json: unknown): Readonly<Record<string, unknown>> {
  invariant(typeof json === 'object' && json !== null, 'expected an object in the cluster metadata', {
    found: typeof json,
  });
  return json as Readonly<Record<string, unknown>>;
}

function list(json: unknown): readonly unknown[] {
  invariant(Array.isArray(json), 'expected an array in the cluster metadata', { found: typeof json });
  return json;
}

function text(json: unknown): string {
  invariant(typeof json === 'string', 'expected a string in the cluster metadata', { found: typeof json });
  return json;
}

function number(json: unknown): number {
  invariant(typeof json === 'number', 'expected a number in the cluster metadata', { found: typeof json });
  return json;
}
