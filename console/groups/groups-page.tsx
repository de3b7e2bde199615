/** All consumer groups, and how far each is behind. */
import type { GroupSummary } from '../../src/client/types/types-offsets.js';
import { call } from '../api/call.js';
import { Command } from '../parts/command.js';
import { Finder, useFound } from '../parts/finder.js';
import { Loaded } from '../parts/notices.js';
import { type Column, Table } from '../parts/table.js';
import { usePolled } from '../base/polling.js';
import { addressOf } from '../base/router.js';
import { commandLine } from '../base/shell.js';
import { ago, count } from '../base/words.js';

const COLUMNS: readonly Column<GroupSummary>[] = [
  {
    head: 'Group',
    by: ({ group }) => group,
    cell: ({ group }) => <a href={addressOf(['groups', group])}>{group}</a>,
  },
  { head: 'State', by: ({ state }) => state, cell: ({ state }) => stateText(state) },
  {
    head: 'Members',
    kind: 'number',
    by: ({ memberCount }) => memberCount,
    cell: ({ memberCount }) => count(memberCount),
  },
  {
    head: 'Lag in records',
    kind: 'number',
    by: ({ lag }) => lag,
    cell: ({ lag }) => count(lag),
  },
  {
    head: 'Last commit',
    kind: 'number',
    by: ({ committedAtMs }) => committedAtMs,
    cell: ({ committedAtMs }) => (committedAtMs === 0 ? 'none' : ago(committedAtMs, Date.now())),
  },
];

export function GroupsPage() {
  const groups = usePolled(() => call('listGroups'), 'groups');
  return (
    <>
      <h1>Consumer groups</h1>
      <Loaded answer={groups}>{(all) => <GroupTable groups={all} />}</Loaded>
      <Command line={commandLine('group', 'list')} />
    </>
  );
}

function GroupTable({ groups }: { readonly groups: readonly GroupSummary[] }) {
  const found = useFound(groups, ({ group }) => group);
  return (
    <>
      {groups.length > 0 && <Finder label="Find a group" />}
      <Table
        label="Consumer groups"
        columns={COLUMNS}
        rows={found}
        keyOf={({ group }) => group}
        empty={
          groups.length === 0
            ? 'There is no consumer group. One appears here once it has members, or has committed an offset.'
            : 'No group has this in its name.'
        }
      />
    </>
  );
}

/** The states of Kafka's protocol in words; one of a later release as it is. */
export function stateText(state: string): string {
  switch (state) {
    case 'Empty':
      return 'no members';
    case 'PreparingRebalance':
      return 'members join';
    case 'CompletingRebalance':
      return 'shares out partitions';
    case 'Stable':
      return 'reads';
    default:
      return state;
  }
}
