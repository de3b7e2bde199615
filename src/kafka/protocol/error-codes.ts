/**
 * Maps Bellwether errors to Kafka error codes. Kafka clients treat an unexpected error code as fatal, so some APIs
 * are restricted to a list of codes that clients handle. The lists follow Apache Kafka's FetchCollector,
 * ConsumerCoordinator, AbstractCoordinator and OffsetFetcherUtils.
 */
import { type BellwetherError, type Reason, isGroupActive } from '../../errors/bellwether-error.js';
import type { GroupRejection } from '../../groups/membership.js';

export const KAFKA_ERROR = {
  UNKNOWN_SERVER_ERROR: -1,
  NONE: 0,
  OFFSET_OUT_OF_RANGE: 1,
  CORRUPT_MESSAGE: 2,
  UNKNOWN_TOPIC_OR_PARTITION: 3,
  LEADER_NOT_AVAILABLE: 5,
  NOT_LEADER_OR_FOLLOWER: 6,
  REQUEST_TIMED_OUT: 7,
  REPLICA_NOT_AVAILABLE: 9,
  MESSAGE_TOO_LARGE: 10,
  OFFSET_METADATA_TOO_LARGE: 12,
  COORDINATOR_LOAD_IN_PROGRESS: 14,
  COORDINATOR_NOT_AVAILABLE: 15,
  NOT_COORDINATOR: 16,
  INVALID_TOPIC_EXCEPTION: 17,
  NOT_ENOUGH_REPLICAS: 19,
  INVALID_REQUIRED_ACKS: 21,
  ILLEGAL_GENERATION: 22,
  INCONSISTENT_GROUP_PROTOCOL: 23,
  INVALID_GROUP_ID: 24,
  UNKNOWN_MEMBER_ID: 25,
  INVALID_SESSION_TIMEOUT: 26,
  REBALANCE_IN_PROGRESS: 27,
  INVALID_COMMIT_OFFSET_SIZE: 28,
  TOPIC_AUTHORIZATION_FAILED: 29,
  GROUP_AUTHORIZATION_FAILED: 30,
  CLUSTER_AUTHORIZATION_FAILED: 31,
  INVALID_TIMESTAMP: 32,
  UNSUPPORTED_SASL_MECHANISM: 33,
  ILLEGAL_SASL_STATE: 34,
  UNSUPPORTED_VERSION: 35,
  TOPIC_ALREADY_EXISTS: 36,
  INVALID_PARTITIONS: 37,
  INVALID_REPLICATION_FACTOR: 38,
  INVALID_REPLICA_ASSIGNMENT: 39,
  INVALID_CONFIG: 40,
  NOT_CONTROLLER: 41,
  INVALID_REQUEST: 42,
  UNSUPPORTED_FOR_MESSAGE_FORMAT: 43,
  POLICY_VIOLATION: 44,
  OUT_OF_ORDER_SEQUENCE_NUMBER: 45,
  INVALID_PRODUCER_EPOCH: 47,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: 53,
  SECURITY_DISABLED: 54,
  KAFKA_STORAGE_ERROR: 56,
  LOG_DIR_NOT_FOUND: 57,
  SASL_AUTHENTICATION_FAILED: 58,
  NON_EMPTY_GROUP: 68,
  GROUP_ID_NOT_FOUND: 69,
  FETCH_SESSION_ID_NOT_FOUND: 70,
  INVALID_FETCH_SESSION_EPOCH: 71,
  FENCED_LEADER_EPOCH: 74,
  UNKNOWN_LEADER_EPOCH: 75,
  UNSUPPORTED_COMPRESSION_TYPE: 76,
  MEMBER_ID_REQUIRED: 79,
  PREFERRED_LEADER_NOT_AVAILABLE: 80,
  GROUP_MAX_SIZE_REACHED: 81,
  FENCED_INSTANCE_ID: 82,
  ELECTION_NOT_NEEDED: 84,
  NO_REASSIGNMENT_IN_PROGRESS: 85,
  GROUP_SUBSCRIBED_TO_TOPIC: 86,
  INVALID_RECORD: 87,
  DUPLICATE_RESOURCE: 92,
  UNACCEPTABLE_CREDENTIAL: 93,
  RESOURCE_NOT_FOUND: 91,
  UNKNOWN_TOPIC_ID: 100,
  DUPLICATE_BROKER_REGISTRATION: 101,
  BROKER_ID_NOT_REGISTERED: 102,
  FENCED_MEMBER_EPOCH: 110,
  UNRELEASED_INSTANCE_ID: 111,
  UNSUPPORTED_ASSIGNOR: 112,
  STALE_MEMBER_EPOCH: 113,
  INVALID_REGULAR_EXPRESSION: 128,
} as const;

/**
 * Default Kafka error code for each error reason. A temporary condition must map to a code that Kafka defines as
 * retriable. `specificErrorCode` takes precedence.
 */
const CODES: Readonly<Record<Reason, number>> = {
  INVALID_REQUEST: KAFKA_ERROR.INVALID_REQUEST,
  RECORD_BATCH_TOO_LARGE: KAFKA_ERROR.MESSAGE_TOO_LARGE,
  UNSUPPORTED_RECORD_BATCH: KAFKA_ERROR.UNSUPPORTED_FOR_MESSAGE_FORMAT,
  UNKNOWN_TOPIC_OR_PARTITION: KAFKA_ERROR.UNKNOWN_TOPIC_OR_PARTITION,
  UNKNOWN_TOPIC_ID: KAFKA_ERROR.UNKNOWN_TOPIC_ID,
  TOPIC_ALREADY_EXISTS: KAFKA_ERROR.TOPIC_ALREADY_EXISTS,
  INVALID_REPLICATION_FACTOR: KAFKA_ERROR.INVALID_REPLICATION_FACTOR,
  NOT_LEADER: KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER,
  NO_LEADER: KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER,
  NOT_ENOUGH_REPLICAS: KAFKA_ERROR.NOT_ENOUGH_REPLICAS,
  // The batch may have been written. Do not use NOT_LEADER_OR_FOLLOWER, because librdkafka would then assume that
  // the batch was not written.
  LEADERSHIP_LOST: KAFKA_ERROR.REQUEST_TIMED_OUT,
  CONNECTION_LOST: KAFKA_ERROR.REQUEST_TIMED_OUT,
  COMMIT_TIMEOUT: KAFKA_ERROR.REQUEST_TIMED_OUT,
  REQUEST_TIMEOUT: KAFKA_ERROR.REQUEST_TIMED_OUT,
  UNCOMMITTED_BYTES_EXCEEDED: KAFKA_ERROR.REQUEST_TIMED_OUT,
  BROKER_WRITE_BUFFER_FULL: KAFKA_ERROR.REQUEST_TIMED_OUT,
  UNANSWERED_BYTES_EXCEEDED: KAFKA_ERROR.REQUEST_TIMED_OUT,
  TOO_MANY_READS: KAFKA_ERROR.REQUEST_TIMED_OUT,
  TOO_MANY_STREAMS: KAFKA_ERROR.REQUEST_TIMED_OUT,
  OFFSET_OUT_OF_RANGE: KAFKA_ERROR.OFFSET_OUT_OF_RANGE,
  OUT_OF_ORDER_SEQUENCE: KAFKA_ERROR.OUT_OF_ORDER_SEQUENCE_NUMBER,
  FENCED_PRODUCER: KAFKA_ERROR.INVALID_PRODUCER_EPOCH,
  FENCED_GENERATION: KAFKA_ERROR.ILLEGAL_GENERATION,
  TOO_MANY_CONSUMER_GROUPS: KAFKA_ERROR.INVALID_COMMIT_OFFSET_SIZE,
  SHUTTING_DOWN: KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER,
  // The feature level rises when a rolling upgrade completes, so use a retriable code.
  FEATURE_LEVEL_TOO_LOW: KAFKA_ERROR.REQUEST_TIMED_OUT,
  STORAGE_FAILED: KAFKA_ERROR.KAFKA_STORAGE_ERROR,
  DISK_FULL: KAFKA_ERROR.KAFKA_STORAGE_ERROR,
  STORAGE_CORRUPT: KAFKA_ERROR.KAFKA_STORAGE_ERROR,
  UNAUTHENTICATED: KAFKA_ERROR.CLUSTER_AUTHORIZATION_FAILED,
  PERMISSION_DENIED: KAFKA_ERROR.CLUSTER_AUTHORIZATION_FAILED,
  CORRUPT_RECORD_BATCH: KAFKA_ERROR.INVALID_RECORD,
  FENCED_TERM: KAFKA_ERROR.FENCED_LEADER_EPOCH,
  USER_NOT_FOUND: KAFKA_ERROR.RESOURCE_NOT_FOUND,
  USER_CHANGE_REFUSED: KAFKA_ERROR.POLICY_VIOLATION,
  BROKER_CHANGE_REFUSED: KAFKA_ERROR.POLICY_VIOLATION,
  GROUP_NOT_FOUND: KAFKA_ERROR.GROUP_ID_NOT_FOUND,
  BROKER_NOT_FOUND: KAFKA_ERROR.BROKER_ID_NOT_REGISTERED,
  BROKER_ALREADY_EXISTS: KAFKA_ERROR.DUPLICATE_BROKER_REGISTRATION,
  REASSIGNMENT_REFUSED: KAFKA_ERROR.INVALID_REPLICA_ASSIGNMENT,
  NO_REASSIGNMENT: KAFKA_ERROR.NO_REASSIGNMENT_IN_PROGRESS,
  TARGET_NOT_ELIGIBLE: KAFKA_ERROR.PREFERRED_LEADER_NOT_AVAILABLE,
  TRANSFER_ABORTED: KAFKA_ERROR.PREFERRED_LEADER_NOT_AVAILABLE,
  // A request that this broker forwarded did not reach the other broker.
  CONNECTION_FAILED: KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER,
  CERTIFICATE_REFUSED: KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER,
  CLUSTER_MISMATCH: KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER,
  CLIENT_CLOSED: KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER,
  // No Kafka request causes the following errors, other than INTERNAL.
  SEND_BUFFER_FULL: KAFKA_ERROR.REQUEST_TIMED_OUT,
  SEND_TIMEOUT: KAFKA_ERROR.REQUEST_TIMED_OUT,
  TOO_MANY_WATCHES: KAFKA_ERROR.REQUEST_TIMED_OUT,
  HISTORY_TRIMMED: KAFKA_ERROR.UNKNOWN_SERVER_ERROR,
  WATCH_TOO_SLOW: KAFKA_ERROR.UNKNOWN_SERVER_ERROR,
  DATA_DIRECTORY_UNUSABLE: KAFKA_ERROR.UNKNOWN_SERVER_ERROR,
  DATA_DIRECTORY_IN_USE: KAFKA_ERROR.UNKNOWN_SERVER_ERROR,
  DATA_DIRECTORY_MISMATCH: KAFKA_ERROR.UNKNOWN_SERVER_ERROR,
  ADDRESS_UNAVAILABLE: KAFKA_ERROR.UNKNOWN_SERVER_ERROR,
  TLS_FILES_UNUSABLE: KAFKA_ERROR.UNKNOWN_SERVER_ERROR,
  INTERNAL: KAFKA_ERROR.UNKNOWN_SERVER_ERROR,
};

/**
 * The error codes that clients handle, per API. A code that is not in the list is replaced by the last code in the
 * list. An undefined list allows every code.
 */
export const HANDLED_CODES = {
  produce: undefined,
  fetch: [1, 3, 6, 29, 56, 74, 75, 100, 6],
  listOffsets: [3, 5, 6, 29, 43, 56, 74, 75, 5],
  metadata: [3, 5, 17, 29, 100, 5],
  createTopics: undefined,
  deleteTopics: undefined,
  createPartitions: undefined,
  // Kafka brokers return COORDINATOR_LOAD_IN_PROGRESS while they wait for producer IDs, so every client retries it.
  initProducerId: [31, 14],
  findCoordinator: [15, 17, 24, 30, 42, 15],
  offsetCommit: [1, 3, 7, 12, 14, 15, 16, 22, 24, 25, 27, 28, 29, 30, 7],
  offsetFetch: [29, 30, 14],
  deleteGroups: [14, 16, 24, 30, 68, 15],
  configs: undefined,
  partitions: undefined,
  offsetDelete: [3, 14, 16, 24, 29, 30, 68, 86, 15],
  consumerGroupHeartbeat: [14, 16, 29, 30, 35, 42, 128, 15],
  consumerGroupDescribe: [14, 16, 24, 29, 30, 15],
} as const satisfies Record<string, readonly number[] | undefined>;

/** Kafka error codes for group coordinator errors. */
const GROUP_ERROR_CODES: Readonly<Record<GroupRejection['refusal'], number>> = {
  notCoordinator: KAFKA_ERROR.NOT_COORDINATOR,
  notAvailable: KAFKA_ERROR.COORDINATOR_NOT_AVAILABLE,
  memberIdRequired: KAFKA_ERROR.MEMBER_ID_REQUIRED,
  unknownMember: KAFKA_ERROR.UNKNOWN_MEMBER_ID,
  wrongGeneration: KAFKA_ERROR.ILLEGAL_GENERATION,
  rebalancing: KAFKA_ERROR.REBALANCE_IN_PROGRESS,
  fencedInstance: KAFKA_ERROR.FENCED_INSTANCE_ID,
  unreleasedInstance: KAFKA_ERROR.UNRELEASED_INSTANCE_ID,
  fencedMemberEpoch: KAFKA_ERROR.FENCED_MEMBER_EPOCH,
  staleMemberEpoch: KAFKA_ERROR.STALE_MEMBER_EPOCH,
  unsupportedAssignor: KAFKA_ERROR.UNSUPPORTED_ASSIGNOR,
  inconsistentProtocol: KAFKA_ERROR.INCONSISTENT_GROUP_PROTOCOL,
  invalidSessionTimeout: KAFKA_ERROR.INVALID_SESSION_TIMEOUT,
  full: KAFKA_ERROR.GROUP_MAX_SIZE_REACHED,
  noGeneration: KAFKA_ERROR.INVALID_GROUP_ID,
  invalidGroup: KAFKA_ERROR.INVALID_GROUP_ID,
  nonEmpty: KAFKA_ERROR.NON_EMPTY_GROUP,
  denied: KAFKA_ERROR.GROUP_AUTHORIZATION_FAILED,
};

export function groupErrorCode({ refusal }: GroupRejection): number {
  return GROUP_ERROR_CODES[refusal];
}

export type KafkaOperation = keyof typeof HANDLED_CODES;

/** The operations that a client must send to the group coordinator. */
const COORDINATOR_OPERATIONS: ReadonlySet<KafkaOperation> = new Set([
  'offsetCommit',
  'offsetDelete',
  'deleteGroups',
  'consumerGroupHeartbeat',
  'consumerGroupDescribe',
]);

/** Error codes that replace `CODES` in `COORDINATOR_OPERATIONS`. */
const COORDINATOR_CODES: Partial<Record<Reason, number>> = {
  NOT_LEADER: KAFKA_ERROR.NOT_COORDINATOR,
  LEADERSHIP_LOST: KAFKA_ERROR.NOT_COORDINATOR,
  SHUTTING_DOWN: KAFKA_ERROR.NOT_COORDINATOR,
  STORAGE_FAILED: KAFKA_ERROR.NOT_COORDINATOR,
  NO_LEADER: KAFKA_ERROR.COORDINATOR_LOAD_IN_PROGRESS,
};

/** The operations that a Kafka controller performs. Admin clients retry them automatically after NOT_CONTROLLER. */
const CONTROLLER_OPERATIONS: ReadonlySet<KafkaOperation> = new Set([
  'createTopics',
  'deleteTopics',
  'createPartitions',
  'configs',
]);

/** Error codes that replace `CODES` in `CONTROLLER_OPERATIONS`. None of these errors leaves a change applied. */
const CONTROLLER_CODES: Partial<Record<Reason, number>> = {
  NOT_LEADER: KAFKA_ERROR.NOT_CONTROLLER,
  NO_LEADER: KAFKA_ERROR.NOT_CONTROLLER,
  NOT_ENOUGH_REPLICAS: KAFKA_ERROR.NOT_CONTROLLER,
  SHUTTING_DOWN: KAFKA_ERROR.NOT_CONTROLLER,
  CONNECTION_FAILED: KAFKA_ERROR.NOT_CONTROLLER,
  // A concurrent change invalidated the replica assignment that this broker computed.
  REASSIGNMENT_REFUSED: KAFKA_ERROR.NOT_CONTROLLER,
};

export function codeOf(error: BellwetherError, operation: KafkaOperation): number {
  const code =
    specificErrorCode(error, operation) ??
    (COORDINATOR_OPERATIONS.has(operation) ? COORDINATOR_CODES[error.reason] : undefined) ??
    (CONTROLLER_OPERATIONS.has(operation) ? CONTROLLER_CODES[error.reason] : undefined) ??
    CODES[error.reason];
  const handled: readonly number[] | undefined = HANDLED_CODES[operation];
  return handled === undefined || handled.includes(code) ? code : (handled.at(-1) ?? code);
}

/** Kafka error codes for INVALID_REQUEST, keyed by the first segment of the invalid field's name. */
const FIELD_CODES: Readonly<Record<string, number>> = {
  topic: KAFKA_ERROR.INVALID_TOPIC_EXCEPTION,
  partitions: KAFKA_ERROR.INVALID_PARTITIONS,
  replication_factor: KAFKA_ERROR.INVALID_REPLICATION_FACTOR,
  replicas: KAFKA_ERROR.INVALID_REPLICA_ASSIGNMENT,
  config: KAFKA_ERROR.INVALID_CONFIG,
  cleanup_policy: KAFKA_ERROR.POLICY_VIOLATION,
  group: KAFKA_ERROR.INVALID_GROUP_ID,
  committed_offset: KAFKA_ERROR.OFFSET_OUT_OF_RANGE,
  note: KAFKA_ERROR.OFFSET_METADATA_TOO_LARGE,
  regex: KAFKA_ERROR.INVALID_REGULAR_EXPRESSION,
  set: KAFKA_ERROR.INVALID_CONFIG,
  reset: KAFKA_ERROR.INVALID_CONFIG,
};

/** Kafka error codes for authorization failures, keyed by resource type. */
const AUTHORIZATION_CODES: Readonly<Record<string, number>> = {
  topic: KAFKA_ERROR.TOPIC_AUTHORIZATION_FAILED,
  group: KAFKA_ERROR.GROUP_AUTHORIZATION_FAILED,
};

function specificErrorCode(error: BellwetherError, operation: KafkaOperation): number | undefined {
  const { reason, metadata } = error;
  if (isGroupActive(error))
    return metadata['topic'] === undefined
      ? KAFKA_ERROR.NON_EMPTY_GROUP
      : KAFKA_ERROR.GROUP_SUBSCRIBED_TO_TOPIC;
  if (reason === 'INVALID_REQUEST') return FIELD_CODES[metadata['field']?.split('.')[0] ?? ''];
  if (reason === 'PERMISSION_DENIED' || reason === 'UNAUTHENTICATED') {
    const isClusterOperation = operation === 'initProducerId';
    return (
      (isClusterOperation ? undefined : AUTHORIZATION_CODES[metadata['on'] ?? '']) ??
      KAFKA_ERROR.CLUSTER_AUTHORIZATION_FAILED
    );
  }
  if (reason === 'FENCED_TERM') {
    const isAhead = Number(metadata['expected_term']) > Number(metadata['term']);
    return isAhead ? KAFKA_ERROR.UNKNOWN_LEADER_EPOCH : KAFKA_ERROR.FENCED_LEADER_EPOCH;
  }
  if (reason === 'CORRUPT_RECORD_BATCH' && metadata['timestamp_ms'] !== undefined)
    return KAFKA_ERROR.INVALID_TIMESTAMP;
  // The network can cause a checksum mismatch, so return the retriable CORRUPT_MESSAGE for a mismatch. For a
  // malformed batch, return the non-retriable INVALID_RECORD, because clients would otherwise retry for minutes.
  if (reason === 'CORRUPT_RECORD_BATCH' && metadata['crc'] !== undefined) return KAFKA_ERROR.CORRUPT_MESSAGE;
  if (reason === 'UNSUPPORTED_RECORD_BATCH' && metadata['compression'] !== undefined)
    return KAFKA_ERROR.UNSUPPORTED_COMPRESSION_TYPE;
  if (reason === 'FEATURE_LEVEL_TOO_LOW' && operation === 'produce')
    return KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER;
  // Java and librdkafka consumers report this code as a fatal error, and franz-go falls back to the classic protocol.
  if (reason === 'FEATURE_LEVEL_TOO_LOW' && operation === 'consumerGroupHeartbeat')
    return KAFKA_ERROR.UNSUPPORTED_VERSION;
  if (reason === 'NO_LEADER' && operation === 'listOffsets') return KAFKA_ERROR.LEADER_NOT_AVAILABLE;
  return undefined;
}
