// Describes the cluster state that a later release must read from the data directories. Expected records come from
// the producer's input and are not read back from the cluster.

export async function describe(client, written) {
  const { clusterId, brokers, topics } = await client.metadata();
  const refs = topics.flatMap(({ topic, partitions }) =>
    partitions.map(({ partition }) => ({ topic, partition })),
  );
  const groups = ['billing', 'shipping', 'team'];
  return {
    clusterId,
    brokers: brokers.map(({ id }) => id),
    topics: await Promise.all(
      topics.map(async ({ topic }) => {
        const { partitions, config } = await client.admin.describeTopic(topic);
        return {
          topic,
          config: Object.fromEntries(config.map(({ name, value }) => [name, value])),
          partitions: await Promise.all(
            partitions.map((partition) => describePartition(client, topic, partition, written)),
          ),
        };
      }),
    ),
    offsets: Object.fromEntries(
      await Promise.all(groups.map(async (group) => [group, await client.fetchOffsets(group, refs)])),
    ),
    users: (await client.admin.listUsers()).users,
    failovers: (await client.listFailovers({ limit: 1000 })).reverse(),
  };
}

async function describePartition(client, topic, { partition, replicas, term }, written) {
  const { offset: start } = await client.listOffsets({ topic, partition }, 'earliest');
  const { offset: end } = await client.listOffsets({ topic, partition }, 'latest');
  const records = (written.get(`${topic}/${partition}`) ?? []).filter(({ offset }) => offset >= start);
  return { partition, replicas, term, start, end, records };
}
