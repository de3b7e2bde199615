/** Side panel for one partition. It explains the current leader and offers a leadership transfer. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { describeReplica } from '../../src/cli/reports/leadership-text.js';
import type { LeaderExplanation, ReplicaStanding } from '../../src/client/types/leadership.js';
import type { PartitionRef } from '../../src/client/types/base.js';
import { call } from '../api/call.js';
import { BrokerName } from '../parts/broker-name.js';
import { Command } from '../parts/command.js';
import { Loaded } from '../parts/notices.js';
import { usePolled } from '../base/polling.js';
import { urlOf } from '../base/router.js';
import { commandLine } from '../base/shell.js';
import { duration, capitalize } from '../base/format.js';
import { TransferLeadership } from './transfer-leadership.js';

/** Polling interval for the leader explanation. It is short because replica lag and cool-downs change quickly. */
const POLL_INTERVAL_MS = 2_000;

interface PartitionPanelProps {
  readonly partition: PartitionRef;
  readonly brokers: readonly string[];
  /** Broker index of the leader in the cluster map. The explanation is reloaded when it changes. */
  readonly leader: number | undefined;
  readonly onClose: () => void;
}

export function PartitionPanel({ partition: ref, brokers, leader, onClose }: PartitionPanelProps) {
  const { topic, partition } = ref;
  const name = `${topic} ${String(partition)}`;
  const explanation = usePolled(() => call('explainLeader', { topic, partition }), name, POLL_INTERVAL_MS);
  const { refresh } = explanation;
  const [blockedMs, setBlockedMs] = useState<number | undefined>();
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(refresh, [leader]);
  useEffect(() => {
    heading.current?.focus({ preventScroll: true });
  }, [name]);
  return (
    <aside
      class="panel"
      aria-label={`Partition ${topic} / ${String(partition)}`}
      onKeyDown={(event) => {
        if (event.key === 'Escape') onClose();
      }}
    >
      <header>
        <h2 ref={heading} tabIndex={-1}>
          {topic === '__cluster' ? 'Cluster metadata' : `${topic} / ${String(partition)}`}
        </h2>
        <button type="button" class="plain" aria-label="Close" onClick={onClose}>
          ✕
        </button>
      </header>
      <Loaded result={explanation}>
        {(explained) => (
          <LeaderDetails
            {...{ explained, brokers }}
            partition={ref}
            onMoved={(ms) => {
              setBlockedMs(ms);
              refresh();
            }}
          />
        )}
      </Loaded>
      {blockedMs !== undefined && (
        <p role="status">Leadership transferred. Writes were blocked for {duration(blockedMs)}.</p>
      )}
      {topic !== '__cluster' && (
        <p>
          <a href={urlOf(['topics', topic, 'records'], { partition: String(partition) })}>Records</a>
          {' · '}
          <a href={urlOf(['topics', topic])}>All partitions of {topic}</a>
        </p>
      )}
      <Command line={commandLine('explain', topic, partition)} />
    </aside>
  );
}

interface LeaderDetailsProps {
  readonly explained: LeaderExplanation;
  readonly brokers: readonly string[];
  readonly partition: PartitionRef;
  readonly onMoved: (blockedMs: number) => void;
}

function LeaderDetails({ explained, brokers, partition, onMoved }: LeaderDetailsProps) {
  const { summary, replicas, preferredLeader, leader, term } = explained;
  return (
    <>
      <p class="summary" aria-live="polite">
        {capitalize(summary.replace(/^\S+: /, ''), brokers)}
      </p>
      <ol class="replicas" aria-label="Replicas, in order of preference">
        {replicas.map((replica) => (
          <li key={replica.broker}>
            <BrokerName id={replica.broker} brokers={brokers} />
            <span class="soft">{describeReplica(replica, preferredLeader)}</span>
            {mayLead(replica) && leader !== undefined && (
              <TransferLeadership
                partition={partition}
                leader={leader}
                term={term}
                target={replica.broker}
                onMoved={onMoved}
              />
            )}
          </li>
        ))}
      </ol>
    </>
  );
}

/** Returns whether to offer a leadership transfer to a replica. The dry run reports any remaining obstacles. */
function mayLead({ leads, obstacles }: ReplicaStanding): boolean {
  return !leads && !obstacles.includes('NOT_HEARD_FROM') && !obstacles.includes('LEARNER');
}
