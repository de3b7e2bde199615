/**
 * What Bellwether takes at most: each number once, for brokers, the SDK and the command line. Pure.
 *
 * The paces and inner bounds of a broker are in broker/limits.ts, the settings of a topic in cluster/topic-config.ts.
 */

export const INT32_MAX = 2_147_483_647;

/**
 * Brokers of a cluster, and so replicas of a partition. Every broker votes on the cluster metadata, keeps a link to every
 * other one, and hears of every partition.
 */
export const BROKERS_MAX = 7;

/** Partitions of a topic. */
export const PARTITIONS_MAX = 10_000;

/** As in Kafka. */
export const TOPIC_NAME_CHARACTERS_MAX = 249;

/** Of a consumer group, and of a broker as others name it. */
export const NAME_CHARACTERS_MAX = 249;

/** One record batch, as a client may send it. */
export const BATCH_BYTES_MAX = 1_048_576;
/** More than these bytes can hold, but for compressed ones. */
export const BATCH_RECORDS_MAX = 2 ** 19;

/** Records that the SDK puts into one batch, and that a request may list one by one. */
export const LISTED_RECORDS_MAX = 10_000;

/** Records that one fetch returns. */
export const FETCH_RECORDS_MAX = 10_000;

/** Longest time for which a failover may block writes. */
export const BLOCK_MS_MAX = 10_000;

/** Longest time for which the leader balance may leave a broker alone. */
export const COOL_DOWN_MS_MAX = 3_600_000;

/** Users of a cluster, and what each may have: every broker keeps all of them in memory. */
export const USERS_MAX = 1_000;
export const GRANTS_MAX = 100;
/** Two are enough to change one for another while programs run. */
export const TOKENS_MAX = 8;
/** The least that a user may be slowed down to: the largest batch takes 8 s then. */
export const BYTES_PER_SECOND_MIN = BATCH_BYTES_MAX / 8;
