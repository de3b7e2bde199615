/**
 * Limits shared by the broker, the SDK and the CLI.
 *
 * Internal broker intervals and limits are in broker/base/limits.ts. Topic configs are in cluster/topic-config.ts.
 */

export const INT32_MAX = 2_147_483_647;

/**
 * Maximum number of brokers in a cluster, which is also the maximum replication factor. The limit is low because
 * every broker is a voter in the metadata group, connects to every other broker, and receives updates for every
 * partition.
 */
export const BROKERS_MAX = 7;

/** Maximum number of partitions per topic. */
export const PARTITIONS_MAX = 10_000;

/** Maximum length of a topic name. Kafka has the same limit. */
export const TOPIC_NAME_CHARACTERS_MAX = 249;

/** Maximum length of a consumer group ID or broker ID in a request. */
export const NAME_CHARACTERS_MAX = 249;

/** Maximum size of a record batch that a client can produce. */
export const BATCH_BYTES_MAX = 1_048_576;
/** Maximum number of records per batch. Only a compressed batch can reach this limit within `BATCH_BYTES_MAX`. */
export const BATCH_RECORDS_MAX = 2 ** 19;

/**
 * Maximum number of records in a batch that the SDK builds. The limit also applies to requests that contain a list
 * of records instead of an encoded batch.
 */
export const LISTED_RECORDS_MAX = 10_000;

/** Maximum number of records returned by one fetch. */
export const FETCH_RECORDS_MAX = 10_000;

/** Maximum configurable time that a failover may block writes. */
export const BLOCK_MS_MAX = 10_000;

/**
 * Maximum configurable cool-down for leader balancing. The cool-down delays moving leadership back to a preferred
 * leader.
 */
export const COOL_DOWN_MS_MAX = 3_600_000;

/**
 * Maximum number of users in a cluster. Users and their grants are limited because every broker holds them in
 * memory.
 */
export const USERS_MAX = 1_000;
export const GRANTS_MAX = 100;
/** Maximum number of tokens per user. Rotating a token without downtime requires two tokens. */
export const TOKENS_MAX = 8;
/** Minimum byte-rate quota for a user. At this rate, sending a maximum-size batch takes 8 s. */
export const BYTES_PER_SECOND_MIN = BATCH_BYTES_MAX / 8;

/** Maximum size of a password in UTF-8. */
export const PASSWORD_BYTES_MAX = 1_024;
