/**
 * Feature levels: which forms a release can read and write, on disk, in logs and between brokers.
 *
 * A cluster has one level in force, kept in its metadata. It rises once every broker knows the next one
 * (broker/feature-levels.ts), and only then does anybody write or send a form of that level. So brokers of two
 * neighbouring releases work together, and one may go back until the level has risen.
 */

/** Level of the first release, which does not say that it has one. */
export const FEATURE_LEVEL_FIRST = 1;

/** The first release does not say either which one it is. */
export const VERSION_FIRST = '0.1.0';

/** Highest level that this release knows; it knows all below it. A release with a new form has the next one. */
export const FEATURE_LEVEL = 2;
