/**
 * How this broker came to lead what it leads, told to the cluster: times each change, has it recorded in the
 * replicated history, and streams that history to whoever watches.
 */

import type { LeadershipReport } from '../../cluster/leadership-change.js';
import type { LeadershipHistoryView } from '../../cluster/leadership-history.js';
import type { GroupId } from '../../raft/types.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type { RaftGroup } from '../multiraft/raft-group.js';
import type { LeaderTable } from '../base/leader-table.js';
import { LeadershipRecorder, type RecorderContext } from './leadership-recorder.js';
import { LeadershipTimeline, type TimelineContext } from './leadership-timeline.js';
import { LeadershipWatches } from './leadership-watches.js';
import { LIMITS } from '../base/limits.js';
import type { LeaderAnnouncement } from '../base/peer-port.js';
import { appendCommand, type Submitter } from '../metadata/submit.js';

export interface LeadershipContext extends RecorderContext, Pick<TimelineContext, 'self'> {
  readonly table: LeaderTable;
  readonly metrics: BrokerMetrics;
  history(): LeadershipHistoryView;
}

/** What of a broker is needed here. */
export interface LeadershipOwner extends Submitter {
  readonly isServing: boolean;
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
      announced: (group) => table.lastLeaderOf(group),
      recorded: (group) => context.history().ofGroup(group)[0],
    });
    this.watches = new LeadershipWatches(() => context.history());
    this.#metrics = context.metrics;
    this.#recorder = new LeadershipRecorder(context);
  }

  /** This broker leads a group, and has committed in its term for the first time. */
  began(group: RaftGroup): LeadershipReport {
    const report = this.timeline.began(group);
    this.#metrics.ledBy(report);
    this.#recorder.changed(report);
    return report;
  }

  /** A record of a client was acknowledged. */
  acknowledged(group: GroupId, term: number): void {
    const report = this.timeline.acknowledged(group, term);
    if (report !== undefined) this.#recorder.wroteFirst(report);
  }

  /** A leader says that it leads no more, while its broker lives on. */
  resigned(group: RaftGroup, from: string, { term, resigned }: LeaderAnnouncement): void {
    if (resigned !== undefined) this.timeline.resigned(group, from, term, resigned);
  }
}
