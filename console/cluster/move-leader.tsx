/** "Move the leader here": first a dry run that says what would happen, then the move. */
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
  /** Told even when this view is gone: the target leads, so it is offered no more. */
  readonly onMoved: (refusedMs: number) => void;
}

export function MoveLeader({ partition: ref, leader, term, target, onMoved }: MoveLeaderProps) {
  const { mayManage } = useSession();
  const { topic, partition } = ref;
  const trial = useAction(() =>
    call('partitionFailover', { topic, partition, failedLeader: leader, target, dryRun: true }),
  );
  const move = useAction(async () => {
    // In another term somebody else has moved it meanwhile, and nothing is done.
    const moved = await call('transferLeadership', { topic, partition }, { target, expectedTerm: term });
    onMoved(moved.timeline?.blockedMs ?? moved.transferMs);
  });
  const error = move.error ?? trial.error;
  if (error !== undefined) return <Refusal error={error} change={move.error !== undefined} />;
  if (trial.result === undefined) {
    return (
      <button type="button" disabled={trial.busy} onClick={() => void trial.run()}>
        Move the leader here
      </button>
    );
  }
  return (
    <div class="confirm" role="status">
      <p>
        {trial.result.newLeader} would lead instead of {leader}. Writes wait for some milliseconds; no record
        is lost.
      </p>
      {mayManage ? (
        <p class="buttons">
          <button type="button" class="main" disabled={move.busy} onClick={() => void move.run()}>
            Move to {target}
          </button>
          <button type="button" class="plain" onClick={trial.reset}>
            Leave it
          </button>
        </p>
      ) : (
        <Command line={commandLine('transfer', topic, partition, '--to', target, '--expected-term', term)} />
      )}
    </div>
  );
}
