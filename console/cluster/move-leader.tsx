/**
 * Button that transfers leadership to a replica. It shows the result of a dry run and asks for confirmation first.
 */
import type { PartitionRef } from '../../src/client/types/types-base.js';
import { call } from '../api/call.js';
import { Command } from '../parts/command.js';
import { Refusal } from '../parts/notices.js';
import { useAction } from '../base/polling.js';
import { useSession } from '../base/session.js';
import { commandLine } from '../base/shell.js';

interface MoveLeaderProps {
  readonly partition: PartitionRef;
  readonly leader: string;
  readonly term: number;
  readonly target: string;
  /**
   * Called after the transfer with the time for which writes were blocked. This component may already be unmounted,
   * because it is not rendered for the leader.
   */
  readonly onMoved: (refusedMs: number) => void;
}

export function MoveLeader({ partition: ref, leader, term, target, onMoved }: MoveLeaderProps) {
  const { mayManage } = useSession();
  const { topic, partition } = ref;
  const trial = useAction(() =>
    call('partitionFailover', { topic, partition, failedLeader: leader, target, dryRun: true }),
  );
  const move = useAction(async () => {
    // `expectedTerm` prevents the transfer if leadership has changed in the meantime.
    const moved = await call('transferLeadership', { topic, partition }, { target, expectedTerm: term });
    onMoved(moved.timeline?.blockedMs ?? moved.transferMs);
  });
  const error = move.error ?? trial.error;
  if (error !== undefined) return <Refusal error={error} change={move.error !== undefined} />;
  if (trial.result === undefined) {
    return (
      <button type="button" disabled={trial.busy} onClick={() => void trial.run()}>
        Transfer leadership
      </button>
    );
  }
  return (
    <div class="confirm" role="status">
      <p>
        {trial.result.newLeader} would replace {leader} as the leader. Writes are blocked for a few
        milliseconds, and no records are lost.
      </p>
      {mayManage ? (
        <p class="buttons">
          <button type="button" class="main" disabled={move.busy} onClick={() => void move.run()}>
            Transfer to {target}
          </button>
          <button type="button" class="plain" onClick={trial.reset}>
            Cancel
          </button>
        </p>
      ) : (
        <Command line={commandLine('transfer', topic, partition, '--to', target, '--expected-term', term)} />
      )}
    </div>
  );
}
