/** Tests failure detection in the simulator, and that each of its checks fails if the brokers misbehave. */

import { afterEach, describe, expect, it, vi } from 'vitest';
import { FIXED_TIMEOUTS } from '../../sim/checkers/periodic-checks.js';
import { SOLE_FAULT_KINDS } from '../../sim/checkers/sole-fault.js';
import type { Condition } from '../../sim/conditions/condition.js';
import type { Detection } from '../../sim/conditions/detection.js';
import { drawLoad } from '../../sim/draw.js';
import { runSeed } from '../../sim/runner/swarm.js';
import { FAILURE_TIMEOUTS_DEFAULT } from '../../src/broker/base/broker-options.js';
import { DiskMonitor } from '../../src/broker/health/disk-monitor.js';
import { LeadershipTimeline } from '../../src/broker/leadership/leadership-timeline.js';
import { ReplicationFlow } from '../../src/broker/multiraft/replication-flow.js';
import { RaftGroupEvents } from '../../src/broker/raft-group-events.js';
import { Clients } from '../../sim/clients.js';
import { ConditionPhase } from '../../sim/conditions/condition-phase.js';
import { World } from '../../sim/world.js';

const SLOW_DISKS: Condition = { kind: 'slowDisks', syncMsMin: 700, syncMsMax: 700 };
const LONG_ROUND_TRIPS: Condition = { kind: 'longRoundTrips', roundTripMs: 600 };
const LIMITED_BANDWIDTH: Condition = { kind: 'limitedBandwidth', bytesPerSecond: 1.25e6, queueMs: 250 };
/** Guards against a hang. A run with limited bandwidth replicates several megabytes. */
const RUN_MS_MAX = 120_000;
const NO_FAULTS = { on: [], pauseMs: 0, durationMs: 0 };

async function failureOf(detection: Detection, seed = 2): Promise<string | undefined> {
  const { failure } = await runSeed({ seed, detection, plan: NO_FAULTS, faultPhaseMs: 0, compacted: false });
  return failure?.message;
}

afterEach(() => {
  vi.restoreAllMocks();
});

describe('a condition on all brokers', { timeout: RUN_MS_MAX }, () => {
  it.each([SLOW_DISKS, LONG_ROUND_TRIPS, LIMITED_BANDWIDTH])(
    'keeps leaders in place, and a killed leader is replaced: $kind',
    async (condition) => {
      expect(await failureOf({ condition })).toBeUndefined();
    },
  );

  // These seeds use a short cool-down for leader balancing.
  it.each([6, 9])('causes no failed election during leader balancing: seed %i', async (seed) => {
    const condition = { ...SLOW_DISKS, syncMsMin: 210 };
    expect(await failureOf({ condition }, seed)).toBeUndefined();
  });

  it.each([SLOW_DISKS, LONG_ROUND_TRIPS])('fails with fixed timeouts: $kind', async (condition) => {
    const failureTimeouts =
      condition.kind === 'slowDisks' ? FIXED_TIMEOUTS : { ...FIXED_TIMEOUTS, heartbeatMsMax: 150 };
    expect(await failureOf({ condition, failureTimeouts })).toMatch(/^L1[01]:/);
  });

  it('violates L10 if writes stop although the leaders stay', async () => {
    vi.spyOn(ReplicationFlow.prototype, 'controlFor').mockImplementation(() => ({
      permit: () => (world.network.addedDelayMs > 0 ? undefined : { bytesMax: Infinity }),
      sent: () => undefined,
    }));
    const world = new World({ seed: 1, brokers: 3, partitions: 8 });
    const load = drawLoad(world.random, 8, true);
    const clients = new Clients(load, world.port, world.random, world.ids, world.safety, (error) =>
      world.fail(error),
    );
    await world.start();
    await expect(new ConditionPhase(world, clients, LONG_ROUND_TRIPS, world.random).run()).rejects.toThrow(
      /^L10:/,
    );
  });

  it('violates L12 if brokers ignore a lost leader', async () => {
    vi.spyOn(RaftGroupEvents.prototype, 'linkDown').mockReturnValue();
    expect(await failureOf({ condition: LONG_ROUND_TRIPS })).toMatch(/^L12:/);
  });
});

describe('a single faulty leader', () => {
  it.each(SOLE_FAULT_KINDS)('is replaced promptly: %s', async (soleFault) => {
    expect(await failureOf({ soleFault })).toBeUndefined();
  });

  it.each(SOLE_FAULT_KINDS)('violates L5 or L9 if the minimum timeouts are long: %s', async (soleFault) => {
    const failureTimeouts = { ...FAILURE_TIMEOUTS_DEFAULT, heartbeatMsMin: 2_500, diskMsMin: 1_000 };
    const expected = soleFault === 'stalledDisk' ? /^L5:/ : /^L9:/;
    expect(await failureOf({ soleFault, failureTimeouts })).toMatch(expected);
  });
});

describe('the maximum disk timeout', () => {
  const detection = {
    condition: SLOW_DISKS,
    failureTimeouts: { ...FIXED_TIMEOUTS, diskMsMin: 300, diskMsMax: 300 },
  };

  it('violates L5 if a leader ignores it while all disks are slow', async () => {
    vi.spyOn(DiskMonitor.prototype, 'beat').mockReturnValue();
    expect(await failureOf(detection)).toMatch(/^L5:/);
  });
});

it('a leader change without a cause violates I28', async () => {
  const { began } = LeadershipTimeline.prototype;
  vi.spyOn(LeadershipTimeline.prototype, 'began').mockImplementation(function (
    this: LeadershipTimeline,
    group,
  ) {
    return { ...began.call(this, group), cause: 'UNKNOWN' };
  });
  expect(await failureOf({})).toMatch(/^I28:/);
});

it('a replication window that is not released violates I16', async () => {
  vi.spyOn(ReplicationFlow.prototype, 'groupAdvanced').mockReturnValue();
  expect(await failureOf({})).toMatch(/^I16:/);
});
