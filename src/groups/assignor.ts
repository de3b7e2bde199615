/** Shares partitions out among the members of a group that want their topics, as evenly as that can be. Pure. */

export interface Subscriber {
  readonly memberId: string;
  readonly topics: readonly string[];
}

/**
 * Returns each member's partitions, in the order of `partitions`. Each partition is assigned to the subscribed member
 * that has the fewest partitions.
 */
export function assign<Partition extends { readonly topic: string }>(
  members: readonly Subscriber[],
  partitions: readonly Partition[],
): ReadonlyMap<string, readonly Partition[]> {
  const assignments = new Map(members.map(({ memberId }) => [memberId, [] as Partition[]]));
  const subscriptions = members.map(({ memberId, topics }) => ({ memberId, topics: new Set(topics) }));
  for (const partition of partitions) {
    let least: Partition[] | undefined;
    for (const { memberId, topics } of subscriptions) {
      const assignment = assignments.get(memberId);
      if (assignment === undefined || !topics.has(partition.topic)) continue;
      if (least === undefined || assignment.length < least.length) least = assignment;
    }
    least?.push(partition);
  }
  return assignments;
}
