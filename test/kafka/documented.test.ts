import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { API_HANDLERS } from '../../src/kafka/api-handlers.js';

/** API names by API key, as the Kafka protocol defines them. */
const API_NAMES: Readonly<Record<number, string>> = {
  0: 'Produce',
  1: 'Fetch',
  2: 'ListOffsets',
  3: 'Metadata',
  8: 'OffsetCommit',
  9: 'OffsetFetch',
  10: 'FindCoordinator',
  11: 'JoinGroup',
  12: 'Heartbeat',
  13: 'LeaveGroup',
  14: 'SyncGroup',
  15: 'DescribeGroups',
  16: 'ListGroups',
  17: 'SaslHandshake',
  18: 'ApiVersions',
  19: 'CreateTopics',
  20: 'DeleteTopics',
  21: 'DeleteRecords',
  22: 'InitProducerId',
  23: 'OffsetForLeaderEpoch',
  29: 'DescribeAcls',
  30: 'CreateAcls',
  31: 'DeleteAcls',
  32: 'DescribeConfigs',
  33: 'AlterConfigs',
  34: 'AlterReplicaLogDirs',
  35: 'DescribeLogDirs',
  36: 'SaslAuthenticate',
  37: 'CreatePartitions',
  42: 'DeleteGroups',
  43: 'ElectLeaders',
  44: 'IncrementalAlterConfigs',
  45: 'AlterPartitionReassignments',
  46: 'ListPartitionReassignments',
  47: 'OffsetDelete',
  48: 'DescribeClientQuotas',
  49: 'AlterClientQuotas',
  50: 'DescribeUserScramCredentials',
  51: 'AlterUserScramCredentials',
  55: 'DescribeQuorum',
  60: 'DescribeCluster',
  68: 'ConsumerGroupHeartbeat',
  69: 'ConsumerGroupDescribe',
  75: 'DescribeTopicPartitions',
};

it('docs/KAFKA.md lists every supported API by name, with its version range', () => {
  const rows = [...readFileSync('docs/KAFKA.md', 'utf8').matchAll(/^\| ([A-Z]\w+) +\| (\d+)(?:–(\d+))? /gm)];
  const documented = rows.map(([, name, first, last = first]) => `${name}: ${first} to ${last}`);
  const served = [...API_HANDLERS.values()].map(
    ({ api: { key, versions } }) => `${API_NAMES[key] ?? `API key ${key}`}: ${versions[0]} to ${versions[1]}`,
  );
  expect(documented.sort()).toEqual(served.sort());
});
