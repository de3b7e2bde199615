/** What `health` and `broker list` tell of the release of each broker. */

export const RELEASE_HEAD = ['version', 'feature_level', 'cluster_feature_level'] as const;

interface Release {
  readonly version?: string | undefined;
  readonly featureLevel?: number | undefined;
  readonly clusterFeatureLevel?: number | undefined;
}

/** In the order of `RELEASE_HEAD`; null for what is not known. */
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
