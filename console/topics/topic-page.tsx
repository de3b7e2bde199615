/** The page of one topic, with tabs for its partitions, records and settings. */
import type { PartitionInfo } from '../../src/client/types/base.js';
import type { LogSummary } from '../../src/client/types/cluster.js';
import type { TopicDescription } from '../../src/client/types/topic-config.js';
import { call } from '../api/call.js';
import { useLive } from '../base/live.js';
import { BrokerName } from '../parts/broker-name.js';
import { Command } from '../parts/command.js';
import { Loaded } from '../parts/notices.js';
import { type Column, Table } from '../parts/table.js';
import { Tabs } from '../parts/tabs.js';
import { usePolled } from '../base/polling.js';
import { urlOf } from '../base/router.js';
import { commandLine } from '../base/shell.js';
import { count, pluralize, size } from '../base/format.js';
import { RecordsView } from './records-view.js';
import { SettingsView } from './settings-view.js';

const VIEWS = { '': 'Partitions', records: 'Records', settings: 'Settings' } as const;

export function TopicPage({
  topic,
  view = '',
}: {
  readonly topic: string;
  readonly view: string | undefined;
}) {
  const description = usePolled(() => call('describeTopic', topic), topic);
  return (
    <>
      <p class="path">
        <a href={urlOf(['topics'])}>Topics</a>
      </p>
      <h1>{topic}</h1>
      <Tabs
        label={`Views of ${topic}`}
        tabs={Object.entries(VIEWS).map(([name, title]) => ({
          title,
          address: urlOf(['topics', topic, ...(name === '' ? [] : [name])]),
          isCurrent: name === view,
        }))}
      />
      <Loaded result={description}>
        {(described) => {
          if (view === 'records') return <RecordsView key={topic} topic={described} />;
          if (view === 'settings') return <SettingsView topic={described} onChanged={description.refresh} />;
          return <PartitionsView topic={described} />;
        }}
      </Loaded>
    </>
  );
}

interface PartitionRow extends PartitionInfo {
  readonly log: LogSummary | undefined;
}

function PartitionsView({ topic: { topic, partitions } }: { readonly topic: TopicDescription }) {
  const logs = usePolled(() => call('describeLogs', topic), topic);
  const brokers = useLive().map?.brokers ?? [];
  const byPartition = new Map(logs.data?.map((log) => [log.partition, log]));
  const rows = partitions.map((each) => ({ ...each, log: byPartition.get(each.partition) }));
  const bytes = logs.data?.reduce((sum, log) => sum + log.bytes, 0);
  const records = logs.data?.reduce((sum, log) => sum + log.highWatermark - log.logStartOffset, 0);
  return (
    <>
      <p class="soft">
        {pluralize(partitions.length, 'partition')}
        {records !== undefined &&
          bytes !== undefined &&
          `, ${pluralize(records, 'record')}, ${size(bytes)} before replication`}
      </p>
      <Table
        label={`Partitions of ${topic}`}
        columns={partitionColumns(topic, brokers)}
        rows={rows}
        keyOf={({ partition }) => String(partition)}
        empty="This topic has no partitions."
      />
      <Command line={commandLine('topic', 'describe', topic)} />
    </>
  );
}

function partitionColumns(topic: string, brokers: readonly string[]): readonly Column<PartitionRow>[] {
  return [
    {
      head: 'Partition',
      sortKey: ({ partition }) => partition,
      cell: ({ partition }) => partition,
    },
    {
      head: 'Leader',
      sortKey: ({ leader }) => leader ?? '',
      cell: ({ leader }) =>
        leader === undefined ? (
          <strong class="bad">none</strong>
        ) : (
          <BrokerName id={leader} brokers={brokers} />
        ),
    },
    { head: 'Replicas', cell: (row) => <Replicas partition={row} brokers={brokers} /> },
    {
      head: 'Records',
      kind: 'number',
      sortKey: ({ log }) => (log === undefined ? -1 : log.highWatermark - log.logStartOffset),
      cell: ({ log }) => (log === undefined ? '–' : count(log.highWatermark - log.logStartOffset)),
    },
    {
      head: 'Offsets',
      kind: 'number',
      cell: ({ log }) =>
        log === undefined ? '–' : `${count(log.logStartOffset)} to ${count(log.highWatermark)}`,
    },
    {
      head: 'Size',
      kind: 'number',
      sortKey: ({ log }) => log?.bytes ?? -1,
      cell: ({ log }) => (log === undefined ? '–' : size(log.bytes)),
    },
    {
      head: 'Actions',
      kind: 'actions',
      cell: ({ partition }) => (
        <>
          <a href={urlOf(['topics', topic, 'records'], { partition: String(partition) })}>Records</a>{' '}
          <a href={urlOf([], { topic, partition: String(partition) })}>Explain leader</a>
        </>
      ),
    },
  ];
}

/** Lists a partition's replicas and marks those that are offline or out of sync. */
function Replicas({
  partition,
  brokers,
}: {
  readonly partition: PartitionInfo;
  readonly brokers: readonly string[];
}) {
  const { replicas, inSyncReplicas, offlineReplicas } = partition;
  return (
    <span class="replica-list">
      {replicas.map((id) => (
        <span key={id}>
          <BrokerName id={id} brokers={brokers} />
          {offlineReplicas.includes(id) && <em class="bad"> offline</em>}
          {!offlineReplicas.includes(id) && !inSyncReplicas.includes(id) && (
            <em class="warn"> out of sync</em>
          )}
        </span>
      ))}
    </span>
  );
}
