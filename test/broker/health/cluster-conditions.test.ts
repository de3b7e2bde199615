import { expect, it } from 'vitest';
import { Workload } from '../../../src/broker/base/workload.js';
import { ClusterConditions } from '../../../src/broker/health/cluster-conditions.js';
import { DEFAULT_RAFT_TUNING } from '../../../src/raft/config.js';
import { ManualClock } from '../manual-clock.js';

const HEALTHY = { diskLatencyMs: 1, eventLoopLagMs: 0 };

class Rig {
  readonly clock = new ManualClock();
  readonly workload = new Workload(this.clock);
  readonly alive = new Set(['n2', 'n3']);
  hasBacklog = false;
  readonly conditions = new ClusterConditions({
    clock: this.clock,
    workload: this.workload,
    tuning: DEFAULT_RAFT_TUNING,
    diskLatencyMs: () => 1,
    hasBacklog: () => this.hasBacklog,
    isAlive: (peer) => this.alive.has(peer),
  });

  beat(count: number, { lagMs = 0, roundTripMs = 1, n2 = HEALTHY, n3 = HEALTHY } = {}): this {
    for (let i = 0; i < count; i++) {
      this.clock.advance(50 + lagMs);
      this.conditions.report('n2', roundTripMs, n2);
      this.conditions.report('n3', roundTripMs, n3);
      this.conditions.beat(lagMs);
    }
    return this;
  }
}

it('treats sustained local lag as load, but not a single pause', () => {
  const rig = new Rig().beat(1, { lagMs: 5_000 }).beat(5);
  expect(rig.workload.wasLaggingLately).toBe(false);
  expect(rig.beat(10, { lagMs: 20 }).workload.wasLaggingLately).toBe(true);
});

it('treats lag on two peers as load, but not lag on one, which must be replaced', () => {
  const lagging = { ...HEALTHY, eventLoopLagMs: 40 };
  const rig = new Rig().beat(10, { n2: lagging });
  expect(rig.workload.wasLaggingLately).toBe(false);
  expect(rig.beat(1, { n2: lagging, n3: lagging }).workload.wasLaggingLately).toBe(true);
});

it('declines to lead while its process is paused most of the time, unless the peers lag too', () => {
  const lagging = { ...HEALTHY, eventLoopLagMs: 40 };
  const rig = new Rig().beat(1, { lagMs: 60_000 });
  expect(rig.conditions.isStallingAlone).toBe(false);
  expect(rig.beat(12, { lagMs: 220 }).conditions.isStallingAlone).toBe(true);
  expect([...rig.conditions.degradations.keys()]).toEqual(['PROCESS_PAUSES']);
  expect(rig.beat(1, { lagMs: 220, n2: lagging }).conditions.isStallingAlone).toBe(false);
  expect(rig.beat(10).conditions.isStallingAlone).toBe(true);
  expect(rig.beat(50).conditions.isStallingAlone).toBe(false);
});

it('reports a lasting request backlog as an overload, until it ends', () => {
  const rig = new Rig().beat(1);
  rig.hasBacklog = true;
  expect([...rig.beat(10).conditions.degradations.keys()]).toEqual([]);
  expect([...rig.beat(60).conditions.degradations.keys()]).toEqual(['OVERLOADED']);
  rig.hasBacklog = false;
  expect(rig.beat(1).conditions.degradations.size).toBe(0);
});

it("finds the peers' disks faster only if two live peers are much faster", () => {
  const rig = new Rig().beat(1);
  expect(rig.conditions.arePeerDisksFaster(300)).toBe(true);
  expect(rig.beat(1, { n2: { ...HEALTHY, diskLatencyMs: 100 } }).conditions.arePeerDisksFaster(300)).toBe(
    false,
  );
  rig.beat(1).alive.delete('n3');
  expect(rig.conditions.arePeerDisksFaster(300)).toBe(false);
});

it('extends the Raft timeouts while a quorum is slow, but not for one slow peer', () => {
  const rig = new Rig().beat(50, { n2: { ...HEALTHY, diskLatencyMs: 2_000 } });
  expect(rig.conditions.tuning).toEqual(DEFAULT_RAFT_TUNING);
  expect(rig.beat(100, { roundTripMs: 500 }).conditions.tuning.electionTimeoutMsMin).toBeGreaterThan(1_000);
  expect(rig.beat(100).conditions.tuning).toEqual(DEFAULT_RAFT_TUNING);
});

it('keeps the base latency through a period of queueing, and adopts a lasting rise', () => {
  const rig = new Rig().beat(10).beat(400, { roundTripMs: 300 });
  expect(rig.conditions.baseLatencyMs('n2')).toBe(2);
  expect(rig.beat(1_200, { roundTripMs: 300 }).conditions.baseLatencyMs('n2')).toBe(301);
});
