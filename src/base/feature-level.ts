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
export const FEATURE_LEVEL = 3;

/** The feature level at which each feature becomes available. */
const FEATURE_LEVELS = {
  addPartitions: 2,
  /** Kafka node IDs are stored in the metadata. */
  brokerNumbers: 2,
  /** New Raft groups have an initial leader. */
  initialLeaders: 2,
  /** Completed journal files are reused as segments. */
  journalFileReuse: 2,
  offsetDeletion: 2,
  offsetMetadata: 2,
  /** The ReadEntries call between brokers. */
  segmentRepair: 2,
  snappyAndLz4: 2,
  /** The topic configs that release 0.2.0 added. */
  extendedTopicConfigs: 2,
  users: 2,
  /** The group coordinator stores groups, members and offsets. */
  groupCoordinator: 3,
  /** Topic configs are stored as text if an integer config cannot represent them. */
  textTopicConfigs: 3,
  /** A new broker can get Kafka node ID 0. */
  nodeIdZero: 3,
  /** Passwords, and SCRAM-SHA-512 keys for tokens. */
  scramCredentials: 3,
} as const;

export type Feature = keyof typeof FEATURE_LEVELS;

export function levelOfFeature(feature: Feature): number {
  return FEATURE_LEVELS[feature];
}

/** Returns whether a feature is available at the level of a cluster or a broker. */
export function hasFeature({ featureLevel }: { readonly featureLevel: number }, feature: Feature): boolean {
  return featureLevel >= FEATURE_LEVELS[feature];
}
