/**
 * Counters and histograms that a broker updates as events occur. server/broker-gauges.ts registers the metrics that
 * are computed from broker state at scrape time.
 *
 * No metric has a partition label, because 10,000 partitions would create too many Prometheus series.
 */

import { LEADERSHIP_CAUSES, type LeadershipReport } from '../cluster/leadership-change.js';
import { PERMISSIONS } from '../cluster/users.js';
import { ERROR_TABLE } from '../errors/error-table.js';
import { type Counter, type Histogram, type Labelled, Registry } from './registry.js';
import { TopicTraffic } from './topic-traffic.js';
import { WritePhases } from './write-phases.js';

/** Phases of a failover. `blocked` applies only to a planned leadership transfer. */
const FAILOVER_PHASES = ['detect', 'elect', 'commit', 'blocked'] as const;

export class BrokerMetrics {
  readonly registry = new Registry();
  readonly topics = new TopicTraffic(this.registry);
  readonly writes = new WritePhases(this.registry);

  readonly calls: Labelled<'operation' | 'code', Counter> = this.registry.counters(
    'calls_total',
    'Client requests over all protocols, by operation and gRPC status code.',
  );
  readonly callSeconds: Histogram = this.registry.histogram(
    'call_seconds',
    'Request latency, excluding produce requests and long-polling requests.',
  );
  readonly requestErrors: Labelled<'reason', Counter> = this.registry.counters(
    'refusals_total',
    'Requests and writes that failed, by error reason.',
  );
  readonly denials: Labelled<'right', Counter> = this.registry.counters(
    'denials_total',
    'Requests that failed authorization, by missing permission.',
  );
  readonly loginFailures: Counter = this.registry.counter(
    'login_failures_total',
    'Authentication attempts with an invalid or revoked token.',
  );
  readonly internalErrors: Counter = this.registry.counter(
    'defects_total',
    'Internal errors. The broker log contains the stack traces.',
  );

  readonly leadershipChanges: Labelled<'cause', Counter> = this.registry.counters(
    'leadership_changes_total',
    'Number of times this broker became a leader, by cause.',
  );
  readonly failoverPhases: Labelled<'phase', Histogram> = this.registry.histograms(
    'failover_phase_seconds',
    'Duration of each phase of the leader changes in which this broker became the leader.',
  );

  readonly peerLosses: Labelled<'peer' | 'cause', Counter> = this.registry.counters(
    'peer_losses_total',
    'Number of times the connection to a peer broker was lost, by peer and cause.',
  );
  readonly peerRoundTrips: Labelled<'peer', Histogram> = this.registry.histograms(
    'peer_round_trip_seconds',
    'Heartbeat round-trip time to each peer broker.',
  );
  readonly snapshots: Labelled<'direction', Counter> = this.registry.counters(
    'snapshots_total',
    'Raft snapshots sent to lagging replicas or received from a leader, by direction.',
  );

  readonly journalWrites: Histogram = this.registry.histogram(
    'fsync_seconds',
    'Latency of journal writes, including fsync.',
  );
  readonly journalBytes: Counter = this.registry.counter(
    'journal_bytes_total',
    'Bytes written to the journal.',
  );

  /** Initializes the labelled series to zero, so that Prometheus sees the first event as an increase. */
  constructor() {
    for (const cause of LEADERSHIP_CAUSES) this.leadershipChanges.of({ cause });
    for (const reason of Object.keys(ERROR_TABLE)) this.requestErrors.of({ reason });
    for (const right of PERMISSIONS) this.denials.of({ right });
    for (const phase of FAILOVER_PHASES) this.failoverPhases.of({ phase });
    for (const direction of ['sent', 'received']) this.snapshots.of({ direction });
  }
  /** Records that this broker became the leader of a Raft group. */
  recordLeaderChange({ cause, detectUs, electUs, commitUs, blockedUs }: LeadershipReport): void {
    this.leadershipChanges.of({ cause }).add();
    const phases = { detect: detectUs, elect: electUs, commit: commitUs, blocked: blockedUs };
    for (const phase of FAILOVER_PHASES) {
      const us = phases[phase];
      if (us !== undefined) this.failoverPhases.of({ phase }).observe(us / 1_000);
    }
  }
}
