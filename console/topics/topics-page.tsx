/** The Topics page: the list of topics and a form that creates one. */
import { useState } from 'preact/hooks';
import type { TopicSummary } from '../../src/client/types/types.js';
import { call } from '../api/call.js';
import { NO_BROKER } from '../base/cluster-map.js';
import { useLive } from '../base/live.js';
import { Command } from '../parts/command.js';
import { Field, withValue } from '../parts/field.js';
import { NameFilter, useFiltered } from '../parts/name-filter.js';
import { Loaded, ErrorNotice } from '../parts/notices.js';
import { type Column, Table } from '../parts/table.js';
import { useAction, usePolled } from '../base/polling.js';
import { urlOf, navigate } from '../base/router.js';
import { useSession } from '../base/session.js';
import { commandLine } from '../base/shell.js';
import { count } from '../base/format.js';

export function TopicsPage() {
  const { mayManage } = useSession();
  const topics = usePolled(() => call('listTopics'), 'topics');
  return (
    <>
      <h1>Topics</h1>
      <Loaded result={topics}>{(all) => <TopicTable topics={all} />}</Loaded>
      {mayManage && <NewTopic />}
      <Command line={commandLine('topic', 'list')} />
    </>
  );
}

function TopicTable({ topics }: { readonly topics: readonly TopicSummary[] }) {
  const found = useFiltered(topics, ({ topic }) => topic);
  const { map } = useLive();
  const leaderless = new Map(
    map?.topics.map(({ name, leaders }) => [name, leaders.filter((leader) => leader === NO_BROKER).length]),
  );
  const columns: readonly Column<TopicSummary>[] = [
    {
      head: 'Topic',
      sortKey: ({ topic }) => topic,
      cell: ({ topic }) => <a href={urlOf(['topics', topic])}>{topic}</a>,
    },
    {
      head: 'Partitions',
      kind: 'number',
      sortKey: ({ partitionCount }) => partitionCount,
      cell: ({ partitionCount }) => count(partitionCount),
    },
    {
      head: 'Replication factor',
      kind: 'number',
      sortKey: ({ replicationFactor }) => replicationFactor,
      cell: ({ replicationFactor }) => replicationFactor,
    },
    {
      head: 'Leaderless partitions',
      kind: 'number',
      sortKey: ({ topic }) => leaderless.get(topic) ?? 0,
      cell: ({ topic }) => <Leaderless partitions={leaderless.get(topic) ?? 0} />,
    },
    {
      head: 'Records',
      cell: ({ topic }) => <a href={urlOf(['topics', topic, 'records'])}>Browse</a>,
    },
  ];
  return (
    <>
      {topics.length > 0 && <NameFilter label="Filter topics" />}
      <Table
        label="Topics"
        columns={columns}
        rows={found}
        keyOf={({ topic }) => topic}
        empty={topics.length === 0 ? 'No topics yet.' : 'No topics match the filter.'}
      />
    </>
  );
}

function Leaderless({ partitions }: { readonly partitions: number }) {
  return partitions === 0 ? <span class="soft">none</span> : <strong class="bad">{count(partitions)}</strong>;
}

function NewTopic() {
  const [name, setName] = useState('');
  const [partitions, setPartitions] = useState('3');
  const create = useAction(async () => {
    await call('createTopic', name, { partitions: Number(partitions) });
    navigate(urlOf(['topics', name]));
  });
  return (
    <details class="form">
      <summary>New topic</summary>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void create.run();
        }}
      >
        <Field label="Name" hint="Letters, digits, periods, underscores and hyphens">
          <input
            required
            maxLength={249}
            pattern="[a-zA-Z0-9._\-]+"
            value={name}
            onInput={withValue(setName)}
          />
        </Field>
        <Field label="Partitions">
          <input
            required
            type="number"
            min={1}
            max={10_000}
            value={partitions}
            onInput={withValue(setPartitions)}
          />
        </Field>
        <button class="main" disabled={create.busy}>
          Create
        </button>
      </form>
      {create.error && <ErrorNotice error={create.error} change />}
      <Command
        line={commandLine('topic', 'create', name === '' ? 'NAME' : name, '--partitions', partitions)}
      />
    </details>
  );
}
