/**
 * Button that transfers leadership to a replica. It shows the result of a dry run and asks for confirmation first.
 */
import type { PartitionRef } from '../../src/client/types/base.js';
import { call } from '../api/call.js';
import { Command } from '../parts/command.js';
import { ErrorNotice } from '../parts/notices.js';
import { useAction } from '../base/polling.js';
import { useSession } from '../base/session.js';
import { commandLine } from '../base/shell.js';

interface TransferLeadershipProps {
  readonly partition: PartitionRef;
  readonly leader: string;
  readonly term: number;
  readonly target: string;
  /**
   * Called after the transfer with the time for which writes were blocked. This component may already be unmounted,
   * because it is not rendered for the leader.
   */
  readonly onMoved: (blockedMs: number) => void;
}

export function TransferLeadership({
  partition: ref,
  leader,
  term,
  target,
  onMoved,
}: TransferLeadershipProps) {
  const { mayManage } = useSession();
  const { topic, partition } = ref;
  const dryRun = useAction(() =>
    call('partitionFailover', { topic, partition, failedLeader: leader, target, dryRun: true }),
  );
  const transfer = useAction(async () => {
    // `expectedTerm` prevents the transfer if leadership has changed in the meantime.
    const moved = await call('transferLeadership', { topic, partition }, { target, expectedTerm: term });
    onMoved(moved.timeline?.blockedMs ?? moved.transferMs);
  });
  const error = transfer.error ?? dryRun.error;
  if (error !== undefined) return <ErrorNotice error={error} change={transfer.error !== undefined} />;
  if (dryRun.result === undefined) {
    return (
      <button type="button" disabled={dryRun.busy} onClick={() => void dryRun.run()}>
        Transfer leadership
      </button>
    );
  }
  return (
    <div class="confirm" role="status">
      <p>
        {dryRun.result.newLeader} would replace {leader} as the leader. Writes are blocked for a few
        milliseconds, and no records are lost.
      </p>
      {mayManage ? (
        <p class="buttons">
          <button type="button" class="main" disabled={transfer.busy} onClick={() => void transfer.run()}>
            Transfer to {target}
          </button>
          <button type="button" class="plain" onClick={dryRun.reset}>
            Cancel
          </button>
        </p>
      ) : (
        <Command line={commandLine('transfer', topic, partition, '--to', target, '--expected-term', term)} />
      )}
    </div>
  );
}
