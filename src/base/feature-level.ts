/**
 * Feature levels version the storage, log and inter-broker formats, like Kafka's `metadata.version`.
 *
 * The cluster metadata stores the active feature level. The controller raises the level only after every broker
 * supports the next level (broker/metadata/feature-levels.ts). Brokers do not write or send a new format until its
 * level is active. This allows rolling upgrades between consecutive releases. A broker can be downgraded until the
 * level is raised.
 */

/** Feature level of the first release. Assumed for brokers that do not report a level. */
export const FEATURE_LEVEL_FIRST = 1;

/** Version of the first release. Assumed for brokers that do not report a version. */
export const VERSION_FIRST = '0.1.0';

/**
 * Highest feature level that this release supports. All lower levels are also supported. Increment it when a
 * release adds a format.
 */
export const FEATURE_LEVEL = 2;
