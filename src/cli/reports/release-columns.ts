/** The version and feature level columns that `health` and `broker list` show for each broker. */

export const RELEASE_HEAD = ['version', 'feature_level', 'cluster_feature_level'] as const;

interface Release {
  readonly version?: string | undefined;
  readonly featureLevel?: number | undefined;
  readonly clusterFeatureLevel?: number | undefined;
}

/** Returns a broker's values in the order of `RELEASE_HEAD`, with null for unknown values. */
export function releaseColumns({
  version,
  featureLevel,
  clusterFeatureLevel,
}: Release): Readonly<Record<(typeof RELEASE_HEAD)[number], string | number | null>> {
  return {
    version: version ?? null,
    feature_level: featureLevel ?? null,
    cluster_feature_level: clusterFeatureLevel ?? null,
  };
}
