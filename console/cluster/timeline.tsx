/** The leadership timeline: recent leader changes with their causes and phase durations, newest first. */
import { useMemo, useState } from 'preact/hooks';
import { causeText } from '../../src/cli/reports/leadership-text.js';
import type { LeadershipChange } from '../../src/client/types/leadership.js';
import { BrokerName } from '../parts/broker-name.js';
import { ago, clockTime, count, pluralize, dateTime, duration, capitalize } from '../base/format.js';
import {
  type Episode,
  episodesOf,
  medianTotalMs,
  newLeaders,
  type PhaseName,
  phasesOf,
  scaleOf,
  slowestFirst,
} from './episodes.js';

/** Number of episodes, and of bars per episode, that are shown until the user expands the list. */
const EPISODES_PER_PAGE = 12;
const INITIAL_BARS = 4;
const BARS_MAX = 300;

/** Topic name under which leader changes of the metadata group are reported. */
const METADATA_TOPIC = '__cluster';

/** Tick positions on the time axis. They match the grid lines behind the bars. */
const QUARTERS = [0, 0.25, 0.5, 0.75, 1];

const PHASES: Readonly<Record<PhaseName, string>> = {
  detect: 'Time to detect the failure of the previous leader',
  elect: 'Time to elect a new leader',
  commit: 'Time until the new leader commits its first entry and accepts writes',
  'first write': 'Time until the new leader acknowledges its first record',
};

interface TimelineProps {
  readonly changes: readonly LeadershipChange[];
  readonly brokers: readonly string[];
  /** Sequence numbers of the changes received while the page was open. */
  readonly fresh: ReadonlySet<number>;
  readonly onSelect: (topic: string, partition: number) => void;
}

export function Timeline({ changes, brokers, fresh, onSelect }: TimelineProps) {
  const [shown, setShown] = useState(EPISODES_PER_PAGE);
  const episodes = useMemo(() => episodesOf(changes), [changes]);
  const drawn = episodes.slice(0, shown);
  const scaleMs = scaleOf(drawn.flatMap((episode) => episode.changes));
  if (episodes.length === 0) {
    return (
      <p class="empty">
        No leader changes yet. When a broker fails, each resulting leader change appears here within
        milliseconds.
      </p>
    );
  }
  return (
    <>
      <Scale scaleMs={scaleMs} />
      <ol class="episodes">
        {drawn.map((episode) => (
          <EpisodeView key={episode.id} {...{ episode, brokers, fresh, scaleMs, onSelect }} />
        ))}
      </ol>
      {episodes.length > shown && (
        <button
          type="button"
          class="plain"
          onClick={() => {
            setShown(shown + EPISODES_PER_PAGE);
          }}
        >
          Show earlier changes
        </button>
      )}
    </>
  );
}

/** Renders the phase legend and the time axis that all bars share. */
function Scale({ scaleMs }: { readonly scaleMs: number }) {
  return (
    <div class="scale">
      <ul class="legend" aria-label="Phases of a leader change">
        {Object.entries(PHASES).map(([name, meaning]) => (
          <li key={name} title={meaning}>
            <i class={`swatch ${className(name)}`} />
            {name}
          </li>
        ))}
      </ul>
      <div class="ruler" aria-hidden="true">
        {QUARTERS.map((quarter) => (
          <span key={quarter} style={{ left: `${String(quarter * 100)}%` }}>
            {duration(scaleMs * quarter).replace('.0 ', ' ')}
          </span>
        ))}
      </div>
    </div>
  );
}

type EpisodeProps = Omit<TimelineProps, 'changes'> & { readonly episode: Episode; readonly scaleMs: number };

function EpisodeView({ episode: { changes }, brokers, fresh, scaleMs, onSelect }: EpisodeProps) {
  const [barsMax, setBarsMax] = useState(INITIAL_BARS);
  const [first] = changes;
  if (first === undefined) return null;
  const bars = slowestFirst(changes).slice(0, barsMax);
  return (
    <li class="episode">
      <header>
        <time dateTime={new Date(first.changedAtMs).toISOString()} title={dateTime(first.changedAtMs)}>
          {clockTime(first.changedAtMs)}
        </time>
        <h3>{headlineOf(first)}</h3>
        <p class="soft">
          <Summary changes={changes} brokers={brokers} />
        </p>
      </header>
      <ol class="bars">
        {bars.map((change) => (
          <Bar
            key={change.sequence}
            {...{ change, brokers, scaleMs, onSelect }}
            isFresh={fresh.has(change.sequence)}
          />
        ))}
      </ol>
      {changes.length > barsMax && barsMax < BARS_MAX && (
        <button
          type="button"
          class="plain"
          onClick={() => {
            setBarsMax(BARS_MAX);
          }}
        >
          {barsMax === INITIAL_BARS
            ? `Showing the slowest ${String(INITIAL_BARS)} of ${count(changes.length)}. `
            : ''}
          Show {changes.length > BARS_MAX ? `the slowest ${String(BARS_MAX)}` : 'all'}
        </button>
      )}
    </li>
  );
}

function headlineOf({ cause, leader, previousLeader = 'the previous leader' }: LeadershipChange): string {
  return capitalize(causeText(cause, leader, previousLeader), [leader, previousLeader]);
}

/** Summarizes an episode, such as "3 partitions moved to n2; median 41 ms". */
function Summary({ changes, brokers }: Pick<TimelineProps, 'changes' | 'brokers'>) {
  const median = medianTotalMs(changes);
  const leaders = newLeaders(changes);
  return (
    <>
      {pluralize(changes.length, 'partition')} moved to{' '}
      {leaders.map(([broker, partitions], index) => (
        <span key={broker}>
          {index > 0 && ', '}
          <BrokerName id={broker} brokers={brokers} />
          {leaders.length > 1 && ` (${count(partitions)})`}
        </span>
      ))}
      {changes.length > 1 && median !== undefined && `; median ${duration(median)}`}
    </>
  );
}

interface BarProps extends Pick<TimelineProps, 'brokers' | 'onSelect'> {
  readonly change: LeadershipChange;
  readonly scaleMs: number;
  readonly isFresh: boolean;
}

function Bar({ change, brokers, scaleMs, isFresh, onSelect }: BarProps) {
  const { topic, partition, leader, previousLeader, term, timeline } = change;
  const phases = timeline === undefined ? [] : phasesOf(timeline);
  const isMetadata = topic === METADATA_TOPIC;
  const phasesText = phases.map(({ name, ms }) => `${name} ${duration(ms)}`).join(', ');
  const name = isMetadata ? 'cluster metadata' : `${topic} / ${String(partition)}`;
  const percent = (ms: number): string => `${String(Math.min(100, (ms / scaleMs) * 100))}%`;
  return (
    <li class={isFresh ? 'bar fresh' : 'bar'}>
      <button
        type="button"
        class="plain partition"
        title={`Explain the leader of ${name}`}
        onClick={() => {
          onSelect(topic, partition);
        }}
      >
        <bdi>{isMetadata ? name : topic}</bdi>
        {!isMetadata && ` / ${String(partition)}`}
      </button>
      <span class="move">
        {previousLeader !== undefined && previousLeader !== leader && (
          <>
            <BrokerName id={previousLeader} brokers={brokers} />
            <span aria-label="to"> → </span>
          </>
        )}
        <BrokerName id={leader} brokers={brokers} />
      </span>
      <span class="track" title={`Term ${String(term)}: ${phasesText}`}>
        {phases.map(({ name: phase, fromMs, ms }) => (
          <i
            key={phase}
            class={fromMs + ms > scaleMs ? `${className(phase)} cut-off` : className(phase)}
            style={{ left: percent(fromMs), width: percent(Math.min(ms, Math.max(0, scaleMs - fromMs))) }}
          />
        ))}
        <span class="visually-hidden">{phasesText}</span>
      </span>
      <span class="figure">{downtimeText(change)}</span>
    </li>
  );
}

/**
 * Formats the time for which the partition was unavailable for writes. For a leadership transfer, this is the time
 * for which writes were blocked.
 */
function downtimeText({ timeline }: LeadershipChange): string {
  if (timeline === undefined) return '';
  return duration(timeline.blockedMs ?? timeline.totalMs);
}

function className(phase: string): string {
  return phase.replace(' ', '-');
}

/** Formats the age of the latest leader change for the heading above the timeline. */
export function lastChange(changes: readonly LeadershipChange[], nowMs: number): string {
  const last = changes.at(-1);
  return last === undefined ? '' : `latest: ${ago(last.changedAtMs, nowMs)}`;
}
