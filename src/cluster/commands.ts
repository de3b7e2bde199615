/**
 * Commands that change the cluster metadata, as stored in the log of the metadata group.
 *
 * The format is versioned JSON, because commands are infrequent and operators read them when troubleshooting.
 */

import { invariant } from '../base/invariant.js';
import type { BrokerId, RaftGroupId, LogIndex } from '../raft/types.js';
import { type UnsupportedFormat, checkFormatVersion } from '../raft/unsupported-format.js';
import { decodeUtf8, encodeUtf8 } from '../records/utf8.js';
import { fieldsOf, readJsonFields, versionOf } from './json-fields.js';
import {
  type FirstWriteReport,
  isFirstWriteReport,
  isLeadershipReport,
  type LeadershipReport,
} from './leadership-change.js';
import { isOverrideName, isTopicOverrides, type OverrideName, type TopicOverrides } from './topic-config.js';
import {
  type Grant,
  isGrant,
  isPasswordRecord,
  isScramMechanism,
  isTokenRecord,
  type PasswordRecord,
  type ScramMechanism,
  type TokenRecord,
} from './users.js';

/** Sets the cluster ID. Only the first such command has an effect. */
export interface InitCluster {
  readonly kind: 'initCluster';
  readonly clusterId: string;
}

/** Registers a broker, or updates its addresses and rack. */
export interface RegisterBroker {
  readonly kind: 'registerBroker';
  readonly id: BrokerId;
  /** UUID of the broker's data directory. Raft treats a broker with a different UUID as a different voter. */
  readonly incarnation: string;
  /** Advertised client address, as HOST:PORT. */
  readonly address: string;
  /** Inter-broker address, as HOST:PORT. */
  readonly peerAddress: string;
  readonly rack: string;
}

/** Adds a new broker to an existing cluster. */
export interface AddBroker {
  readonly kind: 'addBroker';
  readonly id: BrokerId;
  /** Inter-broker address, as HOST:PORT. */
  readonly peerAddress: string;
}

/** Marks a broker for removal. The broker is removed after it no longer hosts any partition. */
export interface RemoveBroker {
  readonly kind: 'removeBroker';
  readonly id: BrokerId;
}

/** Declares a broker's disk lost, so that the broker can rejoin with an empty data directory. */
export interface ReplaceBroker {
  readonly kind: 'replaceBroker';
  readonly id: BrokerId;
}

/** Creates a topic with the replica assignment computed by the controller. */
export interface CreateTopic {
  readonly kind: 'createTopic';
  readonly topic: string;
  readonly replicationFactor: number;
  /** The replicas of each partition, with the preferred leader first. */
  readonly assignments: readonly (readonly BrokerId[])[];
  /** Topic config overrides. Absent in commands written before topic configs were supported. */
  readonly config?: TopicOverrides;
  /** See `TopicState.isUnlisted`. Requires feature level 3. */
  readonly isUnlisted?: true;
}

/** Includes an unlisted topic in listings. Idempotent. Requires feature level 3. */
export interface ListTopic {
  readonly kind: 'listTopic';
  readonly topic: string;
}

/** Sets topic config overrides, or resets configs to their defaults. Idempotent. */
export interface AlterTopicConfig {
  readonly kind: 'alterTopicConfig';
  readonly topic: string;
  readonly set: TopicOverrides;
  /** Configs to reset to their defaults. Must not overlap with `set`. */
  readonly reset: readonly OverrideName[];
}

/**
 * Adds partitions to a topic that currently has `before` partitions. Each assignment lists the preferred leader
 * first.
 */
export interface AddPartitions {
  readonly kind: 'addPartitions';
  readonly topic: string;
  readonly before: number;
  readonly assignments: readonly (readonly BrokerId[])[];
}

export interface DeleteTopic {
  readonly kind: 'deleteTopic';
  readonly topic: string;
}

/** Starts reassigning a partition to the given replicas. */
export interface ReassignPartition {
  readonly kind: 'reassignPartition';
  readonly topic: string;
  readonly partition: number;
  /** The target replicas, with the preferred leader first. */
  readonly replicas: readonly BrokerId[];
}

/** Cancels a reassignment and moves the partition back to its original replicas. */
export interface CancelReassignment {
  readonly kind: 'cancelReassignment';
  readonly topic: string;
  readonly partition: number;
}

/** Reports the membership that a partition's Raft group has committed. */
export interface MembershipChanged {
  readonly kind: 'membershipChanged';
  readonly group: RaftGroupId;
  /** Index of the membership entry in the Raft group's log. */
  readonly index: LogIndex;
  readonly voters: readonly BrokerId[];
  readonly learners: readonly BrokerId[];
}

/** Adds the leader changes reported by new leaders to the leadership history. Idempotent. */
export interface RecordLeadership {
  readonly kind: 'recordLeadership';
  readonly changes: readonly LeadershipReport[];
  readonly firstWrites: readonly FirstWriteReport[];
}

/** Allocates a block of producer IDs to a broker. The broker then assigns the IDs to producers. */
export interface TakeProducerIds {
  readonly kind: 'takeProducerIds';
  readonly count: number;
}

/**
 * Raises the active feature level after every broker supports the new level. A request for a lower level is
 * ignored.
 */
export interface RaiseFeatureLevel {
  readonly kind: 'raiseFeatureLevel';
  readonly level: number;
  /**
   * Whether a registered broker without a stored Kafka node ID can get 0. Set only in a new cluster, because clients of
   * an upgraded cluster already know its node IDs. Requires the `nodeIdZero` feature at `level`.
   */
  readonly allowsNodeIdZero?: true;
}

/** Records that the group coordinator has imported the committed offsets of these partitions. Idempotent. */
export interface OffsetsMigrated {
  readonly kind: 'offsetsMigrated';
  readonly groups: readonly RaftGroupId[];
}

/** Creates a user or updates its quota. If `bytesPerSecond` is omitted, the quota is unchanged. */
export interface PutUser {
  readonly kind: 'putUser';
  readonly user: string;
  readonly bytesPerSecond?: number;
}

/** Deletes a user and its tokens and grants. */
export interface RemoveUser {
  readonly kind: 'removeUser';
  readonly user: string;
}

export interface AddToken {
  readonly kind: 'addToken';
  readonly user: string;
  readonly token: TokenRecord;
}

export interface RevokeToken {
  readonly kind: 'revokeToken';
  readonly user: string;
  readonly id: string;
}

export interface ChangeGrants {
  readonly kind: 'changeGrants';
  readonly user: string;
  readonly add: readonly Grant[];
  /** Grants to revoke. Must not overlap with `add`. */
  readonly remove: readonly Grant[];
}

/** Sets and deletes passwords. Setting a password creates the user if necessary. Requires feature level 3. */
export interface ChangePasswords {
  readonly kind: 'changePasswords';
  readonly user: string;
  readonly set: readonly PasswordRecord[];
  readonly remove: readonly ScramMechanism[];
}

export type ClusterCommand =
  | InitCluster
  | RegisterBroker
  | AddBroker
  | RemoveBroker
  | ReplaceBroker
  | CreateTopic
  | ListTopic
  | AlterTopicConfig
  | AddPartitions
  | DeleteTopic
  | ReassignPartition
  | CancelReassignment
  | MembershipChanged
  | RecordLeadership
  | TakeProducerIds
  | RaiseFeatureLevel
  | OffsetsMigrated
  | PutUser
  | RemoveUser
  | AddToken
  | RevokeToken
  | ChangePasswords
  | ChangeGrants;

/** Error reasons for a rejected metadata command. */
export type CommandErrorReason =
  | 'INVALID_REQUEST'
  | 'TOPIC_ALREADY_EXISTS'
  | 'UNKNOWN_TOPIC_OR_PARTITION'
  | 'CLUSTER_MISMATCH'
  | 'BROKER_NOT_FOUND'
  | 'BROKER_ALREADY_EXISTS'
  | 'BROKER_CHANGE_REFUSED'
  | 'REASSIGNMENT_REFUSED'
  | 'NO_REASSIGNMENT'
  | 'USER_NOT_FOUND'
  | 'USER_CHANGE_REFUSED';

/** The result of applying a command. Every broker computes the same result. */
export type CommandResult =
  /** Success. `firstProducerId` is set if the command allocated producer IDs. */
  | { readonly ok: true; readonly firstProducerId?: number }
  | {
      readonly ok: false;
      readonly reason: CommandErrorReason;
      readonly message: string;
      readonly metadata: Readonly<Record<string, string>>;
    };

const FORMAT_VERSION = 1;
/** Maximum length of an unrecognized name quoted in an error message. */
const NAME_CHARACTERS_MAX = 64;

export function encodeCommand(command: ClusterCommand): Uint8Array {
  return encodeUtf8(JSON.stringify({ version: FORMAT_VERSION, command }));
}

/**
 * Decodes the output of `encodeCommand`.
 *
 * @throws InvariantError or SyntaxError if the payload is malformed.
 */
export function decodeCommand(payload: Uint8Array): ClusterCommand {
  const { version, command } = JSON.parse(decodeUtf8(payload)) as { version: unknown; command: unknown };
  invariant(version === FORMAT_VERSION, 'a cluster command must have a supported version', { version });
  const unknown = checkCommandFields(command);
  invariant(unknown === undefined, 'a cluster command must match its schema', { command, ...unknown });
  return command as ClusterCommand;
}

/**
 * Checks a command's version, kind and fields. Returns the unsupported format, or undefined if this release can
 * apply it.
 */
export function checkCommandFormat(payload: Uint8Array): UnsupportedFormat | undefined {
  const json = readJsonFields(payload);
  const unknown = checkFormatVersion('a cluster command', versionOf(json), FORMAT_VERSION);
  return unknown ?? checkCommandFields(json['command']);
}

/** Field validators for each command kind. */
const FIELDS: {
  readonly [K in ClusterCommand['kind']]: Readonly<Record<string, (value: unknown) => boolean>>;
} = {
  initCluster: { clusterId: isString },
  registerBroker: {
    id: isString,
    incarnation: isString,
    address: isString,
    peerAddress: isString,
    rack: isString,
  },
  addBroker: { id: isString, peerAddress: isString },
  removeBroker: { id: isString },
  replaceBroker: { id: isString },
  createTopic: {
    topic: isString,
    replicationFactor: isCount,
    assignments: isAssignments,
    config: (value) => value === undefined || isTopicOverrides(value),
    isUnlisted: (value) => value === undefined || value === true,
  },
  listTopic: { topic: isString },
  alterTopicConfig: {
    topic: isString,
    set: isTopicOverrides,
    reset: (value) => Array.isArray(value) && value.every(isOverrideName),
  },
  addPartitions: { topic: isString, before: isCount, assignments: isAssignments },
  deleteTopic: { topic: isString },
  reassignPartition: { topic: isString, partition: isCount, replicas: isStringArray },
  cancelReassignment: { topic: isString, partition: isCount },
  membershipChanged: { group: isCount, index: isCount, voters: isStringArray, learners: isStringArray },
  recordLeadership: {
    changes: (value) => Array.isArray(value) && value.every(isLeadershipReport),
    firstWrites: (value) => Array.isArray(value) && value.every(isFirstWriteReport),
  },
  takeProducerIds: { count: isCount },
  raiseFeatureLevel: { level: isCount, allowsNodeIdZero: (value) => value === undefined || value === true },
  offsetsMigrated: { groups: (value) => Array.isArray(value) && value.every(isCount) },
  putUser: { user: isString, bytesPerSecond: (value) => value === undefined || isCount(value) },
  removeUser: { user: isString },
  addToken: { user: isString, token: isTokenRecord },
  revokeToken: { user: isString, id: isString },
  changePasswords: {
    user: isString,
    set: (value) => Array.isArray(value) && value.every(isPasswordRecord),
    remove: (value) => Array.isArray(value) && value.every(isScramMechanism),
  },
  changeGrants: { user: isString, add: isGrants, remove: isGrants },
};

/**
 * Validates a command against `FIELDS`. Unknown fields are rejected, because ignoring them would make the metadata
 * diverge between brokers.
 */
function checkCommandFields(command: unknown): UnsupportedFormat | undefined {
  const { kind, ...fields } = fieldsOf(command);
  const kinds = Object.keys(FIELDS);
  if (typeof kind !== 'string' || !kinds.includes(kind)) {
    return { what: 'a cluster command', found: `kind ${nameOf(kind)}`, known: kinds.join(', ') };
  }
  const what = `a cluster command ${kind}`;
  const known = FIELDS[kind as ClusterCommand['kind']];
  const names = Object.keys(known);
  const other = Object.keys(fields).find((name) => !names.includes(name));
  if (other !== undefined) return { what, found: `a field ${nameOf(other)}`, known: names.join(', ') };
  const odd = Object.entries(known).find(([name, ok]) => !ok(fields[name]))?.[0];
  return odd === undefined
    ? undefined
    : { what, found: `an unsupported value for ${nameOf(odd)}`, known: names.join(', ') };
}

/** Formats an unrecognized name as truncated JSON for an error message. */
function nameOf(value: unknown): string {
  return (JSON.stringify(value) ?? 'none').slice(0, NAME_CHARACTERS_MAX);
}

function isString(value: unknown): value is string {
  return typeof value === 'string';
}

function isCount(value: unknown): boolean {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function isAssignments(value: unknown): boolean {
  return Array.isArray(value) && value.every(isStringArray);
}

function isGrants(value: unknown): boolean {
  return Array.isArray(value) && value.every(isGrant);
}

function isStringArray(value: unknown): value is string[] {
  return Array.isArray(value) && value.every(isString);
}

export function encodeResult(result: CommandResult): Uint8Array {
  return encodeUtf8(JSON.stringify(result));
}

export function decodeResult(bytes: Uint8Array): CommandResult {
  return JSON.parse(decodeUtf8(bytes)) as CommandResult;
}
