/** A simulated cluster: its machines, disks and broker processes, with a shared network and scheduler. */

import { UNLIMITED } from '../src/cluster/topic-config.js';
import type { Broker } from '../src/broker/broker.js';
import type { SnapshotPolicy } from '../src/cluster/cluster-log.js';
import type { BellwetherError } from '../src/errors/bellwether-error.js';
import { FEATURE_LEVEL, FEATURE_LEVEL_FIRST } from '../src/base/feature-level.js';
import type { BrokerId } from '../src/raft/types.js';
import { ClientSafety } from './checkers/client-safety.js';
import { Observer } from './checkers/observer.js';
import { SoleFaultTracker } from './checkers/sole-fault.js';
import { assertInvariant, Violation } from './checkers/violation.js';
import { PeriodicChecks, CHECK_INTERVAL_MS } from './checkers/periodic-checks.js';
import { ClientPort } from './client-port.js';
import { TOPIC } from './producers.js';
import { SimDisk } from './runtime/disk.js';
import { canLoseDisk, type Machine, newMachine } from './machine.js';
import { Network } from './runtime/network.js';
import type { InjectedBug, Releases } from './runtime/injected-bug.js';
import { SimProcess } from './runtime/process.js';
import { Random } from './runtime/random.js';
import { OUTSIDE, Scheduler } from './runtime/scheduler.js';
import { Trace } from './runtime/trace.js';
import {
  FAILURE_TIMEOUTS_DEFAULT,
  type FailureTimeouts,
  type LeaderBalance,
} from '../src/broker/base/broker-options.js';

/** Maximum time for the cluster to start, in simulated time. */
const START_MS_MAX = 10_000;
/** Delay before a broker that was rejected as too old is restarted with the newer release. */
const UPGRADE_MS = 200;
/** Offset added to the run's seed to seed the generator that selects releases. */
const RELEASES_SEED = 0x5eed;

export interface WorldOptions {
  readonly seed: number;
  readonly brokers: number;
  readonly partitions: number;
  /** Defaults to `current`. In a run with mixed releases, each restart may change a broker's release. */
  readonly releases?: Releases | undefined;
  readonly snapshotSpacing?: SnapshotPolicy | undefined;
  readonly leaderBalance?: LeaderBalance | undefined;
  /** Bounds of the failure detection timeouts. Undefined selects the production defaults. */
  readonly failureTimeouts?: FailureTimeouts | undefined;
  readonly bug?: InjectedBug | undefined;
  readonly print?: ((line: string) => void) | undefined;
}

export class World {
  readonly random: Random;
  readonly scheduler = new Scheduler((owner) => {
    if (owner instanceof SimProcess) this.guard(() => this.observer.inspect(owner));
  });
  readonly trace: Trace;
  readonly network: Network;
  readonly port: ClientPort;
  readonly observer = new Observer(
    () => this.scheduler.nowMs,
    () => this.initialBrokers,
    (process, view) => {
      this.trace.line(() => `${process.id} g${String(view.group)} is ${view.role} in t${String(view.term)}`);
    },
  );
  readonly safety = new ClientSafety(
    this.observer.committed,
    (partition) => this.groupOf(partition),
    () => this.scheduler.nowMs,
  );
  readonly periodicChecks: PeriodicChecks;
  readonly soleFault: SoleFaultTracker;
  readonly machines: Machine[];
  /** Broker IDs of the machines that have not been removed. */
  readonly ids: BrokerId[] = [];
  /** IDs of the brokers that bootstrapped the cluster. */
  readonly initialBrokers: readonly BrokerId[];
  readonly options: WorldOptions;
  /** First invariant violation or unexpected error in the run. */
  violation: Error | undefined;
  /** Lowest feature level of a broker that starts from now on. The rolling upgrade raises it. */
  featureLevelMin = FEATURE_LEVEL_FIRST;
  readonly #failureTimeouts: FailureTimeouts;
  readonly #groups: number[] = [];
  /**
   * Generator used only to select releases, so that mixing releases does not change the seed's other random
   * choices.
   */
  readonly #releases: Random;

  constructor(options: WorldOptions) {
    this.options = options;
    this.random = new Random(options.seed);
    this.#releases = new Random(options.seed + RELEASES_SEED);
    this.trace = new Trace(() => this.scheduler.nowMs, options.print);
    this.network = new Network(
      this.scheduler,
      this.random.fork(),
      this.trace,
      (from, _to, group, message) => {
        const sender = this.machine(from.id).process;
        if (sender === from) this.guard(() => this.observer.sent(sender, group, message));
      },
    );
    this.#failureTimeouts = options.failureTimeouts ?? FAILURE_TIMEOUTS_DEFAULT;
    this.soleFault = new SoleFaultTracker(this.network, () => this.machines);
    this.periodicChecks = new PeriodicChecks(this.observer, this.network, this.#failureTimeouts);
    // An injected bug can cause an election that has no legitimate cause. It must be detected by its own invariant.
    this.observer.leadershipHistory.requiresCause = options.bug === undefined;
    this.port = new ClientPort(this.scheduler, this.random.fork(), (id) => this.machine(id).process);
    this.machines = [];
    for (let i = 0; i < options.brokers; i++) this.#newMachine(false);
    this.initialBrokers = [...this.ids];
  }

  #newMachine(joins: boolean): Machine {
    const id = `n${String(this.machines.length + 1)}`;
    const disk = this.#newDisk();
    const machine = newMachine(id, disk, this.random.between(1_000, 1_000_000), joins);
    this.machines.push(machine);
    this.ids.push(machine.id);
    return machine;
  }

  /** Adds a machine without starting it. Its broker joins the existing cluster when it starts. */
  addMachine(): Machine {
    return this.#newMachine(true);
  }

  /**
   * Marks a machine whose broker was removed from the cluster.
   * @param keepsRunning Whether the removed broker keeps running, which must not affect the cluster.
   */
  retire(machine: Machine, keepsRunning: boolean): void {
    machine.removed = true;
    machine.leaving = false;
    this.ids.splice(this.ids.indexOf(machine.id), 1);
    if (!keepsRunning) this.kill(machine, false);
  }

  /** The live broker with the most recent cluster metadata. */
  get newestBroker(): Broker | undefined {
    return this.live
      .filter(({ id }) => !this.machine(id).removed)
      .map(({ broker }) => broker)
      .filter((broker) => broker !== undefined)
      .sort((a, b) => b.cluster.appliedIndex - a.cluster.appliedIndex)[0];
  }

  canLoseDisk(machine: Machine): boolean {
    const state = this.newestBroker?.cluster.state;
    return state !== undefined && canLoseDisk(machine, this.machines, state);
  }

  machine(id: BrokerId): Machine {
    const machine = this.machines.find((each) => each.id === id);
    if (machine === undefined) throw new Error(`unknown machine ${id}`);
    return machine;
  }

  /** Running or paused processes whose broker has started. */
  get live(): SimProcess[] {
    return this.machines
      .map(({ process }) => process)
      .filter((process) => process?.broker !== undefined && process.isUp)
      .filter((process) => process !== undefined);
  }

  groupOf(partition: number): number {
    return this.#groups[partition] ?? -1;
  }

  /** Returns the partition of the main topic that has a Raft group ID, or -1. */
  partitionOf(group: number): number {
    return this.#groups.indexOf(group);
  }

  guard(act: () => void): void {
    try {
      act();
    } catch (error) {
      this.fail(error);
    }
  }

  fail(error: unknown): void {
    if (this.violation !== undefined) return;
    this.violation = error instanceof Error ? error : new Error(String(error));
    this.trace.line(() => `VIOLATION ${error instanceof Error ? error.message : String(error)}`);
  }

  /**
   * Advances simulated time by `ms`, or until `isDone` returns true. Throws the first violation that a checker
   * reports.
   */
  async run(ms: number, isDone: () => boolean = () => false): Promise<void> {
    const endMs = this.scheduler.nowMs + ms;
    await this.scheduler.runUntil(endMs, () => this.violation !== undefined || isDone());
    if (this.violation !== undefined) throw this.violation;
  }

  /** Starts the periodic checks. */
  startPeriodicChecks(): void {
    this.scheduler.after(CHECK_INTERVAL_MS, OUTSIDE, () => {
      this.guard(() => {
        this.soleFault.update();
        this.periodicChecks.check(
          this.live,
          this.options.bug === undefined ? this.soleFault.current : undefined,
        );
        this.port.checkTimeouts();
      });
      this.startPeriodicChecks();
    });
  }

  /** Starts all brokers, waits until they are registered and creates the topic. No faults are active yet. */
  async start(): Promise<void> {
    for (const machine of this.machines) this.boot(machine);
    await this.run(
      START_MS_MAX,
      () => this.live.length === this.machines.length && this.live.every((one) => this.#isRegistered(one)),
    );
    assertInvariant(
      this.live.every((one) => this.#isRegistered(one)),
      'L1',
      'all brokers must register when no faults are active',
    );
    let isCreated = false;
    // Disable the default retention of seven days, so that records are deleted only in ways that the checkers
    // track.
    const config = { retention_ms: UNLIMITED };
    const { partitions } = this.options;
    const request = { topic: TOPIC, partitions, replicationFactor: undefined, config };
    this.port
      .call('n1', 5_000, (service, caller, options) => service.createTopic(caller, request, options))
      .then(
        () => {
          isCreated = true;
        },
        (error: unknown) => this.fail(error),
      );
    await this.run(START_MS_MAX, () => isCreated);
    const topic = this.live[0]?.broker?.cluster.state.topics.get(TOPIC);
    for (const { group } of topic?.partitions ?? []) this.#groups.push(group);
    if (!isCreated) throw new Violation('L1', 'topic creation must succeed when no faults are active');
    for (const { disk } of this.machines) disk.bug = this.options.bug?.diskBug;
  }

  #isRegistered({ broker }: SimProcess): boolean {
    const state = broker?.cluster.state;
    return (
      state !== undefined &&
      state.clusterId !== '' &&
      this.ids.every((id) => state.brokers.has(id) && broker?.isAlive(id))
    );
  }

  boot(machine: Machine): void {
    const { id, disk } = machine;
    const { failSync, failWrite, fullUntilMs } = disk.behavior;
    machine.mayFail = failSync !== undefined || failWrite !== undefined || fullUntilMs > 0;
    machine.bootCount += 1;
    this.network.powerOn(id);
    this.network.improved(...this.ids);
    this.trace.line(() => `${id} starts (boot ${String(machine.bootCount)})`);
    const random = this.random.fork();
    const process = new SimProcess({
      id,
      brokers: this.ids,
      bootstrap: machine.joins ? [] : this.initialBrokers,
      snapshotSpacing: this.options.snapshotSpacing,
      leaderBalance: this.options.leaderBalance,
      failureTimeouts: this.#failureTimeouts,
      bootCount: machine.bootCount,
      featureLevel: this.#drawFeatureLevel(machine),
      disk,
      network: this.network,
      scheduler: this.scheduler,
      random,
      clockAheadMs: machine.clockAheadMs,
      newUuid: () => {
        const keeps = this.options.bug?.keepsIncarnation;
        const uuid = (keeps === true ? machine.incarnation : undefined) ?? random.uuid();
        machine.incarnation = uuid;
        return uuid;
      },
      bug: this.options.bug,
      onRecovered: (at, groups) =>
        this.guard(() => {
          assertInvariant(machine.lost !== 'damaged', 'I23', 'a broker must not start from a corrupt disk', {
            broker: id,
          });
          this.observer.recovered(at, groups);
        }),
      onFatal: (at, error) => this.#onFatal(machine, at, error),
    });
    machine.process = process;
    process.boot().catch((error: unknown) => this.fail(error));
  }

  /**
   * Selects the release for a new process, as in a rolling upgrade or rollback. It always supports the active
   * feature level. Until the rolling upgrade starts, the first broker runs an old release, so the level stays below 3.
   */
  #drawFeatureLevel({ id, featureLevelMin }: Machine): number {
    if ((this.options.releases ?? 'current') === 'current') return FEATURE_LEVEL;
    const active = this.newestBroker?.cluster.state.featureLevel ?? FEATURE_LEVEL_FIRST;
    const lowest = Math.max(active, featureLevelMin, this.featureLevelMin);
    const highest = Math.max(lowest, id === this.ids[0] ? FEATURE_LEVEL - 1 : FEATURE_LEVEL);
    return lowest + this.#releases.below(highest - lowest + 1);
  }

  /**
   * Restarts a broker with a newer release, because the feature level was raised while the broker was down or
   * starting.
   */
  #upgrade(machine: Machine): void {
    machine.featureLevelMin = this.observer.migration.featureLevel;
    this.scheduler.after(UPGRADE_MS, OUTSIDE, () => {
      if (machine.process?.failure === undefined || machine.removed) return;
      this.kill(machine, false);
      this.boot(machine);
    });
  }

  #onFatal(machine: Machine, process: SimProcess, error: BellwetherError): void {
    this.trace.line(() => `${machine.id} has failed: ${error.reason} ${error.message}`);
    if (process.options.featureLevel < this.observer.migration.featureLevel && isTooOld(error)) {
      this.#upgrade(machine);
      return;
    }
    const isDiskError = error.reason === 'STORAGE_FAILED' || error.reason === 'DATA_DIRECTORY_UNUSABLE';
    const isCorruption = error.reason === 'STORAGE_CORRUPT' || error.reason.startsWith('DATA_DIRECTORY_');
    const expected =
      (isDiskError && machine.mayFail) ||
      (error.reason === 'CLUSTER_MISMATCH' &&
        (machine.lost === 'wiped' || machine.removed || machine.joining || machine.leaving)) ||
      (isCorruption && machine.lost === 'damaged');
    if (!expected) {
      this.fail(
        new Violation(
          /\((?<number>I\d+)\)/.exec(error.message)?.groups?.['number'] ?? 'I23',
          'a broker must not exit without an injected cause',
          {
            broker: process.id,
            reason: error.reason,
            error: error.message,
          },
        ),
      );
    }
  }

  /**
   * Kills the broker process.
   * @param crashesMachine Whether the machine also loses power, so that unsynced data may be lost.
   */
  kill(machine: Machine, crashesMachine: boolean): void {
    const { process, id } = machine;
    this.trace.line(() => `${id} ${crashesMachine ? 'loses power' : 'is killed'}`);
    this.soleFault.disturbed();
    if (crashesMachine) this.network.powerOff(id);
    if (process !== undefined && process.state !== 'dead') {
      this.guard(() => this.observer.died(process));
      machine.clockAheadMs = process.clockAheadMs;
      process.kill();
    }
    machine.process = undefined;
    if (crashesMachine) machine.disk.crash();
  }

  /** Replaces the machine's disk with an empty one. The process must already be dead. */
  wipe(machine: Machine): void {
    this.trace.line(() => `${machine.id} loses its disk`);
    machine.disk = this.#newDisk();
    machine.lost = 'wiped';
    // A broker whose bootstrap list names only itself would create a second cluster, so it must use --join.
    if (this.initialBrokers.length === 1) machine.joins = true;
    this.observer.lost(machine.id);
  }

  /** Marks the machine's disk as irreparably corrupt. The process must already be dead. */
  markCorrupt(machine: Machine): void {
    machine.lost = 'damaged';
    this.observer.lost(machine.id);
  }

  resume(process: SimProcess): void {
    process.resume();
    this.soleFault.disturbed();
    this.network.improved(...this.ids);
  }

  #newDisk(): SimDisk {
    return new SimDisk(this.scheduler, this.random.fork());
  }
}

/** Returns whether a broker failed only because its release is too old for its peers or for its data directory. */
function isTooOld({ reason, metadata }: BellwetherError): boolean {
  return (
    reason === 'DATA_DIRECTORY_UNUSABLE' ||
    (reason === 'CLUSTER_MISMATCH' && metadata['refusal'] === 'OLD_RELEASE')
  );
}
