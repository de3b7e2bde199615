/**
 * Maintains the leadership history. Measures each election that this broker wins, records the leader change in the
 * replicated history, and streams the history to watchers.
 */

import type { LeadershipReport } from '../../cluster/leadership-change.js';
import type { LeadershipHistoryView } from '../../cluster/leadership-history.js';
import type { RaftGroupId } from '../../raft/types.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { LeaderTable } from '../base/leader-table.js';
import { LeadershipRecorder, type RecorderContext } from './leadership-recorder.js';
import { LeadershipTimeline, type TimelineContext } from './leadership-timeline.js';
import { LeadershipWatches } from './leadership-watches.js';
import { LIMITS } from '../base/limits.js';
import type { LeaderAnnouncement } from '../base/peer-port.js';
import { appendCommand, type Submitter } from '../metadata/submit.js';

export interface LeadershipContext extends RecorderContext, Pick<TimelineContext, 'self' | 'raftOf'> {
  readonly table: LeaderTable;
  readonly metrics: BrokerMetrics;
  history(): LeadershipHistoryView;
}

/** The subset of `Broker` that the leadership history depends on. */
export interface LeadershipOwner extends Submitter {
  readonly isServing: boolean;
  raftGroup(id: RaftGroupId): RaftGroup | undefined;
  readonly metrics: BrokerMetrics;
  readonly log: RecorderContext['log'];
}

export function leadershipOf(broker: LeadershipOwner): Leadership {
  const { id: self, clock, table, log, metrics } = broker;
  return new Leadership({
    self,
    clock,
    table,
    log,
    metrics,
    history: () => broker.cluster.state.leadership,
    raftOf: (group) => broker.raftGroup(group)?.raft,
    isServing: () => broker.isServing,
    submit: async (command) => {
      await appendCommand(broker, command, LIMITS.defaultTimeoutMs);
    },
  });
}

export class Leadership {
  readonly timeline: LeadershipTimeline;
  readonly watches: LeadershipWatches;
  readonly #recorder: LeadershipRecorder;
  readonly #metrics: BrokerMetrics;

  constructor(context: LeadershipContext) {
    const { self, clock, table } = context;
    this.timeline = new LeadershipTimeline({
      self,
      clock,
      raftOf: (group) => context.raftOf(group),
      announced: (group) => table.lastLeaderOf(group),
      recorded: (group) => context.history().ofGroup(group)[0],
    });
    this.watches = new LeadershipWatches(() => context.history());
    this.#metrics = context.metrics;
    this.#recorder = new LeadershipRecorder(context);
  }

  /** Records a leader change. Called when this broker commits its first entry as the new leader of a Raft group. */
  began(group: RaftGroup): LeadershipReport {
    const report = this.timeline.began(group);
    this.#metrics.recordLeaderChange(report);
    this.#recorder.changed(report);
    return report;
  }

  /** Records an acknowledged client write, in order to measure the time to a new leader's first write. */
  acknowledged(group: RaftGroupId, term: number): void {
    const report = this.timeline.acknowledged(group, term);
    if (report !== undefined) this.#recorder.wroteFirst(report);
  }

  /** Records that a leader has stepped down voluntarily while its broker is still running. */
  resigned(group: RaftGroup, from: string, { term, resigned }: LeaderAnnouncement): void {
    if (resigned !== undefined) this.timeline.resigned(group, from, term, resigned);
  }
}
