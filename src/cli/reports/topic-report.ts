/** Table and JSON formats of topics and partitions, shared by the `topic` and `metadata` commands. */
import type { TopicConfigEntry, TopicInfo } from '../../client/index.js';
import { TOPIC_CHOICES } from '../../cluster/topic-config.js';
import type { Section } from '../base/output.js';

/** Converts a topic to its JSON format. */
export function topicDocument({ topic, partitions }: TopicInfo) {
  return {
    topic,
    partitions: partitions.map((partition) => ({
      partition: partition.partition,
      leader: partition.leader ?? null,
      term: partition.term,
      replicas: partition.replicas,
      in_sync_replicas: partition.inSyncReplicas,
      offline_replicas: partition.offlineReplicas,
    })),
  };
}

/** Converts a topic config to its JSON format. Enumerated values use Kafka's names, such as `compact`. */
export function configDocument({ name, value, source, unit }: TopicConfigEntry) {
  return { name, value: TOPIC_CHOICES[name]?.[value] ?? value, source, unit };
}

/** Returns a table with one row per integer config, followed by one row per text override. */
export function configSection(
  config: readonly TopicConfigEntry[],
  textConfig: Readonly<Record<string, string>> = {},
): Section {
  const rows = config.map((entry) => Object.values(configDocument(entry)));
  for (const [name, value] of Object.entries(textConfig)) rows.push([name, value, 'TOPIC', 'text']);
  return { name: 'config', head: ['name', 'value', 'source', 'unit'], rows };
}

/** Returns a table with one row per partition of `topics`. */
export function partitionSection(topics: readonly TopicInfo[]): Section {
  return {
    name: 'partition',
    head: ['topic', 'partition', 'leader', 'term', 'replicas', 'in_sync_replicas', 'offline_replicas'],
    rows: topics.flatMap(({ topic, partitions }) =>
      partitions.map((partition) => [
        topic,
        partition.partition,
        partition.leader,
        partition.term,
        partition.replicas,
        partition.inSyncReplicas,
        partition.offlineReplicas,
      ]),
    ),
  };
}
