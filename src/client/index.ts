/** Entry point of `bellwether/client`. */
// This import must come first.
import '../wire/bundling/load-grpc.js';

export { BellwetherError, isReason } from '../errors/bellwether-error.js';
export type { Outcome, RetryClass } from '../errors/error-row.js';
export type { LeaderHint, Reason } from '../errors/bellwether-error.js';
export { partitionForKey } from '../records/murmur2.js';
export { connect } from './connect.js';
export type {
  FailoverFilter,
  FailoverResult,
  LeaderExplanation,
  LeadershipCause,
  LeadershipChange,
  LeadershipObstacle,
  LeadershipTimeline,
  PartitionLeader,
  ReplicaStanding,
  TransferResult,
  WatchLeadershipOptions,
} from './types/leadership.js';
export type {
  Acks,
  Admin,
  BellwetherClient,
  CallOptions,
  ClusterMetadata,
  CommittedOffset,
  ConnectOptions,
  TlsOptions,
  ConsumedRecord,
  FailoverRequest,
  FetchOptions,
  FetchResult,
  ListedOffset,
  OffsetPosition,
  OutgoingHeader,
  OutgoingHeaders,
  PartitionInfo,
  PartitionLeaderOptions,
  PartitionRef,
  Payload,
  ProduceOptions,
  ProducerRecord,
  ProduceResult,
  ReadableRecord,
  RecordHeader,
  RetryListener,
  TopicInfo,
  TopicSummary,
  TransferOptions,
} from './types/types.js';
export { TOPIC_CONFIG_NAMES } from './types/topic-config.js';
export type {
  KafkaTopicConfigName,
  TopicConfig,
  TopicConfigChange,
  TopicConfigEntry,
  TopicConfigName,
  TopicDescription,
} from './types/topic-config.js';
export type {
  CommitOptions,
  DeleteGroupOptions,
  DescribeGroupOptions,
  GroupDescription,
  GroupMember,
  GroupPartition,
  GroupState,
  GroupSummary,
  StoredOffset,
} from './types/offsets.js';
export type {
  BatchHandler,
  ConsumedBatch,
  ConsumedPartition,
  Consumer,
  ConsumerOptions,
  GroupConsumerOptions,
  HandlerOptions,
  MessageHandler,
  OffsetReset,
  PartitionRecord,
  StartPosition,
} from './types/consumer.js';
export type {
  AppendedRange,
  Compression,
  OutgoingRecord,
  Producer,
  ProducerIdentity,
  ProducerOptions,
  RecordPlace,
  SettledRange,
} from './types/producer.js';
export type { Grant, NewToken, Right, UserAdmin, UserDescription, UserList } from './types/users.js';
export type {
  BrokerDescription,
  BrokerStopCheck,
  BrokerHealth,
  BrokerInfo,
  BrokerLoad,
  BrokerStatus,
  ClusterDescription,
  LogSummary,
  Reassignment,
  Replication,
  ReplicationMember,
  UnreadyReason,
} from './types/cluster.js';
