/** One peer, whose answers to heartbeats a test decides. */
import { FAILURE_TIMEOUTS_DEFAULT, type FailureTimeouts } from '../../src/broker/base/broker-options.js';
import { Liveness } from '../../src/broker/peers/liveness.js';
import { BrokerMetrics } from '../../src/metrics/broker-metrics.js';
import { ManualClock } from './manual-clock.js';

/** Observes peer n2. A second peer, n3, responds unless `otherAnswers` is false. */
export class Rig {
  readonly clock = new ManualClock();
  readonly ups: number[] = [];
  readonly downs: { readonly atMs: number; readonly cause: string }[] = [];
  readonly renewals: number[] = [];
  readonly sent: number[] = [];
  readonly workload = { wasHeavyLately: false, wasLaggingLately: false };
  answers = true;
  otherAnswers = true;
  delayMs = 1;
  idle = false;
  onDown: () => void = () => undefined;
  readonly metrics = new BrokerMetrics();
  readonly liveness: Liveness;

  constructor(bounds: Partial<FailureTimeouts> = {}) {
    const events: ConstructorParameters<typeof Liveness>[3] = {
      beat: () => undefined,
      measured: () => undefined,
      isIdle: () => this.idle,
      sendHeartbeat: (peer, sequence) => {
        if (peer === 'n2') this.sent.push(sequence);
        const answers = peer === 'n2' ? this.answers : this.otherAnswers;
        if (answers) this.clock.schedule(this.delayMs, () => this.liveness.confirmed(peer, sequence));
      },
      linkUp: (peer) => peer === 'n2' && this.ups.push(this.clock.monotonicMs()),
      linkDown: (peer, cause) => {
        if (peer !== 'n2') return;
        this.downs.push({ atMs: this.clock.monotonicMs(), cause });
        this.onDown();
      },
      linkReconnected: () => this.renewals.push(this.clock.monotonicMs()),
    };
    this.liveness = new Liveness(this.clock, this.workload, this.metrics, events, {
      ...FAILURE_TIMEOUTS_DEFAULT,
      ...bounds,
    });
    this.liveness.add('n2');
    this.liveness.add('n3');
  }

  get up(): boolean {
    return this.liveness.isUp('n2');
  }

  /** Opens both streams to both peers, and waits for the first responses. */
  connect(): this {
    this.liveness.start();
    for (const peer of ['n2', 'n3']) {
      this.liveness.dataStream(peer, true);
      this.liveness.heartbeatStream(peer, true);
    }
    this.clock.advance(this.delayMs);
    return this;
  }
}
