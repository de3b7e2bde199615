/** The Cluster page: the brokers, the leader of every partition and the leadership history. */
import { useState } from 'preact/hooks';
import { type LiveState, useLive } from '../base/live.js';
import { Command } from '../parts/command.js';
import { Loading } from '../parts/notices.js';
import { urlOf, navigate, useRoute } from '../base/router.js';
import { commandLine } from '../base/shell.js';
import { pluralize, joinList } from '../base/format.js';
import { BrokerStrip } from './broker-strip.js';
import { type ClusterMap, type LeaderCounts, countLeaders } from '../base/cluster-map.js';
import { gridSummary, PartitionGrid } from './partition-grid.js';
import { PartitionPanel } from './partition-panel.js';
import { lastChange, Timeline } from './timeline.js';

export function ClusterPage() {
  const live = useLive();
  if (live.map === undefined) return <Loading />;
  return <Cluster live={live} map={live.map} />;
}

function Cluster({ live, map }: { readonly live: LiveState; readonly map: ClusterMap }) {
  const [highlighted, setHighlighted] = useState<number | undefined>();
  const tally = countLeaders(map);
  const { topic, partition } = useRoute().query;
  const chosen = topic === undefined ? undefined : { topic, partition: Number(partition ?? 0) };
  const index = map.topics.findIndex(({ name }) => name === topic);
  const select = (name: string, number: number): void => {
    navigate(urlOf([], { topic: name, partition: String(number) }), { replace: chosen !== undefined });
  };
  return (
    <>
      <h1>{headlineOf(map, tally)}</h1>
      <BrokerStrip {...{ map, tally, highlighted }} onHighlight={setHighlighted} />
      <div class={chosen === undefined ? 'picture' : 'picture with-panel'}>
        <section aria-labelledby="partitions">
          <h2 id="partitions">
            Partitions <span class="soft">{gridSummary(map, tally.partitions)}</span>
          </h2>
          {tally.partitions === 0 ? (
            <NoTopics />
          ) : (
            <PartitionGrid
              map={map}
              highlighted={highlighted}
              selected={chosen && index >= 0 ? { topic: index, partition: chosen.partition } : undefined}
              onSelect={(cell) => {
                select(map.topics[cell.topic]?.name ?? '', cell.partition);
              }}
            />
          )}
          {tally.notPreferred > 0 && (
            <p class="soft">
              Clipped corner: not led by the preferred leader ({pluralize(tally.notPreferred, 'partition')}).
            </p>
          )}
        </section>
        {chosen !== undefined && (
          <PartitionPanel
            key={JSON.stringify(chosen)}
            partition={chosen}
            brokers={map.brokers}
            leader={map.topics[index]?.leaders[chosen.partition]}
            onClose={() => {
              navigate(urlOf([]), { replace: true });
              // Return the keyboard focus to the grid.
              document.querySelector<HTMLElement>('.grid')?.focus({ preventScroll: true });
            }}
          />
        )}
      </div>
      <section aria-labelledby="timeline">
        <h2 id="timeline">
          Leader changes <span class="soft">{lastChange(live.changes ?? [], Date.now())}</span>
        </h2>
        {live.changes === undefined ? (
          <Loading />
        ) : (
          <Timeline changes={live.changes} brokers={map.brokers} fresh={live.fresh} onSelect={select} />
        )}
      </section>
      <Command line={commandLine('watch')} />
    </>
  );
}

function NoTopics() {
  return (
    <p class="empty">
      No topics yet. <a href={urlOf(['topics'])}>Create a topic</a>, or produce a record to create one
      automatically.
    </p>
  );
}

/** Summarizes the health of the cluster for the page heading. */
function headlineOf({ brokers, alive }: ClusterMap, { leaderless, partitions }: LeaderCounts): string {
  const down = brokers.filter((_, index) => alive[index] !== true);
  const brokersDown = `${joinList(down)} ${down.length === 1 ? 'is' : 'are'} unreachable`;
  if (leaderless > 0) {
    const without = `${pluralize(leaderless, 'partition')} ${leaderless === 1 ? 'has' : 'have'} no leader`;
    return down.length === 0 ? `${without}.` : `${without}: ${brokersDown}.`;
  }
  if (down.length > 0) return `${brokersDown}. Every partition has a leader.`;
  return partitions === 0
    ? 'All brokers are online.'
    : 'All brokers are online. Every partition has a leader.';
}
