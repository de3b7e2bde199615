/**
 * The error table: the gRPC code, outcome, retry class and description of each error reason.
 *
 * docs/ERRORS.md lists the same rows. A test checks that the document matches this table.
 */

import type { ErrorRow } from './error-row.js';

/** gRPC status codes by name (google.rpc.Code), defined here to avoid a dependency on the gRPC library. */
export const GRPC_CODE = {
  CANCELLED: 1,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

/** Error definitions, keyed by reason. Applications should match on the reason, not on the message text. */
export const ERROR_TABLE = {
  INVALID_REQUEST: {
    code: GRPC_CODE.INVALID_ARGUMENT,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'A request field is missing or out of range. The name of the field is in metadata.field.',
    action: 'Correct the field and retry.',
  },
  UNAUTHENTICATED: {
    code: GRPC_CODE.UNAUTHENTICATED,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'Authentication failed. The client presented no token or certificate, or the token is invalid.',
    action: 'Provide a valid token (`bellwether token create`) or a client certificate.',
  },
  PERMISSION_DENIED: {
    code: GRPC_CODE.PERMISSION_DENIED,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The user does not have the required permission. The error metadata names the permission. This error does not reveal whether the resource exists.',
    action: 'Ask an administrator to grant the permission (`bellwether grant`).',
  },
  USER_NOT_FOUND: {
    code: GRPC_CODE.NOT_FOUND,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The user or token does not exist.',
    action: 'List the users and their tokens with `bellwether user list`.',
  },
  USER_CHANGE_REFUSED: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The maximum number of users, tokens or grants has been reached. The error message says which limit was reached.',
    action: 'Remove unused users, tokens or grants.',
  },
  RECORD_BATCH_TOO_LARGE: {
    code: GRPC_CODE.INVALID_ARGUMENT,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The record batch is larger than the topic or broker allows. The error metadata contains the batch size and the limit.',
    action: 'Send the records in smaller batches.',
  },
  CORRUPT_RECORD_BATCH: {
    code: GRPC_CODE.INVALID_ARGUMENT,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The data is not a valid Kafka v2 record batch: a length, count or checksum is wrong.',
    action: 'Encode the batch again, and check for corruption in transit.',
  },
  UNSUPPORTED_RECORD_BATCH: {
    code: GRPC_CODE.INVALID_ARGUMENT,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The record batch is valid but uses a feature that this release does not support.',
    action: 'Send non-transactional batches in message format v2.',
  },
  UNKNOWN_TOPIC_OR_PARTITION: {
    code: GRPC_CODE.NOT_FOUND,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The topic or partition does not exist.',
    action: 'Check the topic name and partition number with `bellwether metadata`, or create the topic.',
  },
  UNKNOWN_TOPIC_ID: {
    code: GRPC_CODE.NOT_FOUND,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The topic was deleted and recreated. The topic ID and offsets cached by the client are stale.',
    action: 'Consume the new topic from the beginning, or produce the records again to the new topic.',
  },
  GROUP_NOT_FOUND: {
    code: GRPC_CODE.NOT_FOUND,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The consumer group has no members and no committed offsets.',
    action: 'List the consumer groups with ListGroups (`bellwether group list`).',
  },
  TOPIC_ALREADY_EXISTS: {
    code: GRPC_CODE.ALREADY_EXISTS,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'A topic with this name already exists.',
    action: 'Use the existing topic, or choose another name.',
  },
  INVALID_REPLICATION_FACTOR: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The replication factor exceeds the number of available brokers. The error metadata lists any brokers that have not joined yet.',
    action: 'Lower the replication factor, or start more brokers.',
  },
  BROKER_NOT_FOUND: {
    code: GRPC_CODE.NOT_FOUND,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'No broker with this ID is registered in the cluster.',
    action: 'List the brokers with ListBrokers (`bellwether broker list`).',
  },
  BROKER_ALREADY_EXISTS: {
    code: GRPC_CODE.ALREADY_EXISTS,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'A broker with this ID already exists in the cluster.',
    action: 'Use the existing broker, or choose another ID.',
  },
  BROKER_CHANGE_REFUSED: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The broker cannot be added, removed or replaced in the current cluster state. The error message explains why.',
    action:
      'Resolve the problem that the error message describes, and then retry. For example, add another broker first.',
  },
  REASSIGNMENT_REFUSED: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The partition reassignment was rejected because a target broker is unknown, has not joined the cluster yet, or is being removed.',
    action: 'Specify only active brokers. ListBrokers shows the status of each broker.',
  },
  NO_REASSIGNMENT: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'No reassignment is in progress for the partition.',
    action: 'List the reassignments in progress with ListReassignments.',
  },
  NOT_LEADER: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'refresh_metadata',
    meaning: 'The broker is not the leader of the partition. The leader hint identifies the current leader.',
    action:
      'Retry on the broker named in the leader hint. Use the hint only if its term (leader epoch) is higher than the term in your cached metadata.',
  },
  NO_LEADER: {
    code: GRPC_CODE.UNAVAILABLE,
    outcome: 'NOT_APPLIED',
    retry: 'refresh_metadata',
    meaning:
      'The partition has no known leader: an election is in progress, or a quorum of replicas is unreachable.',
    action:
      'Retry. If the error persists, restart failed brokers until a majority of the replicas is available.',
  },
  NOT_ENOUGH_REPLICAS: {
    code: GRPC_CODE.UNAVAILABLE,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning:
      'There are fewer in-sync replicas than min_insync_replicas, or the leader cannot reach a quorum.',
    action:
      'Retry. If the error persists, restart failed brokers until a majority of the replicas is available.',
  },
  LEADERSHIP_LOST: {
    code: GRPC_CODE.ABORTED,
    outcome: 'UNKNOWN',
    retry: 'unknown_outcome',
    meaning:
      'The broker lost leadership while the request was in progress. The write may already have been appended.',
    action: 'Check whether the write was applied, or retry if a duplicate is acceptable.',
  },
  COMMIT_TIMEOUT: {
    code: GRPC_CODE.DEADLINE_EXCEEDED,
    outcome: 'UNKNOWN',
    retry: 'unknown_outcome',
    meaning:
      'The leader appended the write, but a quorum of replicas did not persist the write before the deadline.',
    action: 'Check whether the write was applied, or retry if a duplicate is acceptable.',
  },
  UNCOMMITTED_BYTES_EXCEEDED: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning: 'The partition has reached its size limit for writes that are not yet committed.',
    action: 'Retry after a backoff, and reduce the produce rate.',
  },
  BROKER_WRITE_BUFFER_FULL: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning: "The broker's disk write buffer is full. All partitions on the broker share this buffer.",
    action: 'Retry after a backoff, and reduce the produce rate.',
  },
  UNANSWERED_BYTES_EXCEEDED: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning: 'The produce memory budget is exhausted, or the batch timed out in the broker queue.',
    action: 'Retry after a backoff, and reduce the produce rate.',
  },
  TOO_MANY_STREAMS: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning: 'The broker has reached the maximum number of open gRPC streams of the requested type.',
    action: 'Close unused streams, and retry after a backoff.',
  },
  SEND_BUFFER_FULL: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning:
      'The producer buffer is full, and the maximum number of sends are already waiting for buffer space.',
    action: 'Await pending sends before sending more records, or increase bufferBytes.',
  },
  SEND_TIMEOUT: {
    code: GRPC_CODE.DEADLINE_EXCEEDED,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning: 'The record expired in the producer buffer before it could be sent.',
    action: 'Retry. If the error persists, reduce the produce rate or check that the partition has a leader.',
  },
  TOO_MANY_CONSUMER_GROUPS: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The partition already stores offsets for the maximum number of consumer groups.',
    action:
      'Delete unused consumer groups (`bellwether group delete`), or set offsets_retention_ms so that their committed offsets expire.',
  },
  TOO_MANY_READS: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning: 'The partition has reached the maximum number of pending linearizable reads.',
    action: 'Retry after a backoff, and reduce the request rate.',
  },
  OFFSET_OUT_OF_RANGE: {
    code: GRPC_CODE.OUT_OF_RANGE,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The offset is below the log start offset or above the log end offset. The error metadata contains the valid range and the high watermark.',
    action: 'Request an offset between the log start offset and the log end offset.',
  },
  OUT_OF_ORDER_SEQUENCE: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The batch has an out-of-order sequence number. The error metadata contains the expected sequence number.',
    action:
      'Send the earlier batches first. If the outcome of an earlier batch is unknown, bump the producer epoch and restart at sequence 0.',
  },
  FENCED_PRODUCER: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The producer epoch of the batch is stale. The error metadata contains the current epoch.',
    action:
      'Bump the producer epoch and restart at sequence 0, or call InitProducer to get a new producer ID.',
  },
  FENCED_TERM: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'refresh_metadata',
    meaning:
      'The term (leader epoch) in the request does not match the current term. The error metadata contains the current term.',
    action: 'Look up the current leader, and retry if the request is still needed.',
  },
  FENCED_GENERATION: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The consumer group generation in the request is stale. The error metadata contains the current generation for the partition.',
    action:
      'Stop consuming and rejoin the consumer group. The partition was assigned to another member, or an operator reset the committed offset.',
  },
  TARGET_NOT_ELIGIBLE: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The target broker cannot become the leader because it is not a voting replica, is unreachable, or is the leader that the failover replaces.',
    action: 'Choose another target broker, or omit the target to have one chosen automatically.',
  },
  HISTORY_TRIMMED: {
    code: GRPC_CODE.OUT_OF_RANGE,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The requested leader changes are no longer retained in the leadership history. The error metadata shows where the retained history starts.',
    action:
      'Restart the watch after the sequence number in the error metadata. Call ListFailovers to get any earlier leader changes that are still retained.',
  },
  WATCH_TOO_SLOW: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The client consumed the watch stream too slowly. The unread leader changes are no longer retained.',
    action:
      'Restart the watch after the sequence number in the error metadata. Consume the stream faster to avoid falling behind.',
  },
  TOO_MANY_WATCHES: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'refresh_metadata',
    meaning: 'The broker has reached the maximum number of open watch streams.',
    action: 'Open the watch stream on another broker, or close unused watch streams.',
  },
  TRANSFER_ABORTED: {
    code: GRPC_CODE.UNAVAILABLE,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning:
      'The leadership transfer was aborted because no follower caught up in time. The leader is unchanged.',
    action: 'Retry, increase the timeout, or choose another target broker.',
  },
  SHUTTING_DOWN: {
    code: GRPC_CODE.UNAVAILABLE,
    outcome: 'NOT_APPLIED',
    retry: 'refresh_metadata',
    meaning: 'The broker is shutting down.',
    action: 'Retry on another broker.',
  },
  STORAGE_FAILED: {
    code: GRPC_CODE.UNAVAILABLE,
    outcome: 'UNKNOWN',
    retry: 'unknown_outcome',
    meaning:
      "The broker's disk failed. The broker cannot vote in elections or lead partitions until it is restarted.",
    action: 'Use another broker. Check the disk before you restart the failed broker.',
  },
  DISK_FULL: {
    code: GRPC_CODE.RESOURCE_EXHAUSTED,
    outcome: 'NOT_APPLIED',
    retry: 'same_broker',
    meaning:
      "The broker's disk is full except for the reserved space. The broker rejects produce requests but still serves reads.",
    action:
      'Delete records or topics, lower retention, or free disk space. Writes then resume automatically.',
  },
  STORAGE_CORRUPT: {
    code: GRPC_CODE.DATA_LOSS,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The journal (write-ahead log) is corrupt and cannot be recovered automatically. The error message gives the file and byte position.',
    action:
      'Keep the damaged data directory and replace the broker (`bellwether broker replace ID`). Never restore an older copy of the directory: the copy lacks recent Raft votes and acknowledged writes.',
  },
  DATA_DIRECTORY_UNUSABLE: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The data directory is inaccessible, or its format is not supported by this release.',
    action:
      'Check the path, permissions and free space. If the format is unsupported, run the release that wrote the data, or a newer release.',
  },
  DATA_DIRECTORY_IN_USE: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'Another running broker is using the data directory.',
    action: 'Stop the other broker, or choose another data directory.',
  },
  DATA_DIRECTORY_MISMATCH: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The data directory belongs to another broker or another cluster.',
    action: "Set --data to this broker's own data directory or to an empty directory.",
  },
  ADDRESS_UNAVAILABLE: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The broker cannot listen on the address. The address is already in use or is not local to this host.',
    action: 'Stop the process that uses the port, or choose another address.',
  },
  TLS_FILES_UNUSABLE: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'A TLS certificate or private key file cannot be read, or the certificate does not match the private key or CA.',
    action: 'Correct the TLS file named in the error message.',
  },
  CERTIFICATE_REFUSED: {
    code: GRPC_CODE.UNAUTHENTICATED,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      "A peer broker rejected this broker's TLS certificate because the certificate does not identify this broker.",
    action:
      "Issue a certificate for this broker from the cluster's CA (`bellwether certs broker`). Verify the certificate with `bellwether certs check`.",
  },
  CLUSTER_MISMATCH: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The cluster rejected a broker. The broker may have a different cluster ID, an unexpected or duplicate broker ID, or an outdated release. It may also have lost its disk or been removed from the cluster.',
    action:
      'Check --peers and --data on both the rejected broker and the broker that rejected it. If a disk was lost, run `bellwether broker replace ID`.',
  },
  FEATURE_LEVEL_TOO_LOW: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning:
      'The request requires a higher cluster feature level. Some brokers may still be running an older release.',
    action: 'Upgrade all brokers, and retry after `bellwether health` shows the new feature level.',
  },
  CONNECTION_FAILED: {
    code: GRPC_CODE.UNAVAILABLE,
    outcome: 'NOT_APPLIED',
    retry: 'refresh_metadata',
    meaning: 'The client could not connect, or the broker rejected the request before processing it.',
    action: 'Check that the broker is running and that --bootstrap is correct.',
  },
  CONNECTION_LOST: {
    code: GRPC_CODE.UNAVAILABLE,
    outcome: 'UNKNOWN',
    retry: 'unknown_outcome',
    meaning: 'The connection was lost while the request was in flight.',
    action: 'Check whether the write was applied, or retry if a duplicate is acceptable.',
  },
  REQUEST_TIMEOUT: {
    code: GRPC_CODE.DEADLINE_EXCEEDED,
    outcome: 'UNKNOWN',
    retry: 'unknown_outcome',
    meaning: 'The request timed out before a response arrived.',
    action: 'Check whether the write was applied, or retry if a duplicate is acceptable.',
  },
  CLIENT_CLOSED: {
    code: GRPC_CODE.FAILED_PRECONDITION,
    outcome: 'NOT_APPLIED',
    retry: 'never',
    meaning: 'The client or producer was closed before the request was sent.',
    action:
      "Create a new client, or close the client only after all requests are sent. To wait for a producer's pending sends, await flush() or close().",
  },
  INTERNAL: {
    code: GRPC_CODE.INTERNAL,
    outcome: 'UNKNOWN',
    retry: 'unknown_outcome',
    meaning: 'An internal error occurred in Bellwether.',
    action: 'Report the bug and include the broker log.',
  },
} as const satisfies Record<string, ErrorRow>;
