/**
 * Runs a cluster under one condition and no other fault, then kills a leader's broker and restarts it. Writes must make
 * progress (L10), leaders must stay in place (L11), and the killed leader must be replaced and catch up (L12).
 */

import type { BrokerId } from '../../src/raft/types.js';
import { CHECK_INTERVAL_MS } from '../checkers/periodic-checks.js';
import { assertInvariant } from '../checkers/violation.js';
import type { Clients } from '../clients.js';
import type { Machine } from '../machine.js';
import type { Random } from '../runtime/random.js';
import type { World } from '../world.js';
import { type Condition, setCondition, stepMsOf } from './condition.js';
import { SteadyWriters } from './steady-writers.js';

/** Time after the start of a condition in which elections are allowed, because the timeouts have yet to adapt. */
export const ADAPTATION_MS = 5_000;
/** Maximum time under load before the condition starts. The adaptive timeouts shrink during this time. */
const WARM_UP_MS_MAX = 8_000;
/** Time limits, each a constant plus a number of fsyncs or round trips. */
const WRITE_GAP = { ms: 2_000, steps: 6 };
const FAILOVER = { ms: 2_000, steps: 12 };
const RESTART = { ms: 3_000, steps: 30 };
/** Data that a broker misses on a limited link. It exceeds the replication window of each of its peers. */
const BACKLOG = { bytes: 6 * 1_048_576, paddingBytes: 65_536 };
/** Ratio of the time allowed for transferring the backlog to the time that one link needs for it. */
const TRANSFER_SLACK = 1.5;

export class ConditionPhase {
  readonly #world: World;
  readonly #condition: Condition;
  readonly #random: Random;
  readonly #writers: SteadyWriters;
  /** The term of each Raft group at the time from which its leader must stay in place. */
  readonly #terms = new Map<number, number>();
  readonly #backlogMs: number;

  constructor(world: World, clients: Clients, condition: Condition, random: Random) {
    this.#world = world;
    this.#condition = condition;
    this.#random = random;
    this.#writers = new SteadyWriters(world, clients);
    const bytesPerSecond = condition.kind === 'limitedBandwidth' ? condition.bytesPerSecond : Infinity;
    this.#backlogMs = (TRANSFER_SLACK * 1_000 * BACKLOG.bytes) / bytesPerSecond;
  }

  /** Runs the phase. The condition still applies afterwards. */
  async run(): Promise<void> {
    const world = this.#world;
    this.#writers.start();
    await world.run(this.#random.between(1_000, WARM_UP_MS_MAX));
    setCondition(world, this.#condition);
    await world.run(ADAPTATION_MS);
    this.#recordTerms();
    await this.#runStable(Math.max(ADAPTATION_MS, this.#limitMs(WRITE_GAP)));
    const machine = this.#random.pick(this.#groups.map((group) => world.machine(this.#leaderOf(group))));
    await this.#kill(machine);
    await this.#writeBacklog();
    await this.#restart(machine);
    await this.#writers.stop();
  }

  async #kill(machine: Machine): Promise<void> {
    const world = this.#world;
    const { id: broker } = machine;
    const killedAtMs = world.scheduler.nowMs;
    for (const group of this.#groups) if (this.#leaderOf(group) === broker) this.#terms.delete(group);
    world.kill(machine, this.#random.chance(0.5));
    world.port.reset(broker);
    const leaderless = (): number[] =>
      this.#groups.filter(
        (group) =>
          !world.observer
            .replicasOf(group)
            .some((view) => view.broker !== broker && view.host.raft.leadsWithCommit),
      );
    const limitMs = this.#limitMs(FAILOVER);
    await this.#runUntil(limitMs, () => {
      this.#checkLeaders();
      return leaderless().length === 0;
    });
    const groups = leaderless();
    const facts = { broker, groups, limitMs };
    assertInvariant(groups.length === 0, 'L12', 'a killed leader must be replaced', facts);
    const replacedAtMs = world.scheduler.nowMs;
    world.trace.line(
      () => `CONDITION ${broker} was replaced in ${(replacedAtMs - killedAtMs).toFixed(0)} ms`,
    );
    this.#recordTerms();
    await this.#runUntil(Infinity, () => {
      this.#checkLeaders();
      this.#writers.checkProgress(replacedAtMs - killedAtMs + 2 * this.#limitMs(WRITE_GAP));
      return this.#writers.haveWrittenSince(replacedAtMs);
    });
  }

  /** Saturates a limited link with records that the killed broker misses. */
  async #writeBacklog(): Promise<void> {
    if (this.#backlogMs === 0) return;
    this.#writers.backlog = { ...BACKLOG };
    await this.#runStable(Infinity, () => this.#writers.backlog.bytes <= 0);
  }

  async #restart(machine: Machine): Promise<void> {
    const world = this.#world;
    const { id: broker } = machine;
    const startedAtMs = world.scheduler.nowMs;
    const missed = this.#groups.flatMap((group) => {
      const replicas = world.observer.replicasOf(group);
      const index = Math.max(...replicas.map(({ host }) => host.raft.commitIndex));
      return replicas.some((view) => view.broker === broker) ? [{ group, index }] : [];
    });
    const behind = (): number[] => {
      const views = machine.process?.broker === undefined ? [] : [...world.observer.viewsOf(broker)];
      const committed = new Map(views.map(({ group, host }) => [Number(group), host.raft.commitIndex]));
      return missed
        .filter(({ group, index }) => (committed.get(group) ?? 0) < index)
        .map(({ group }) => group);
    };
    world.boot(machine);
    const limitMs = this.#limitMs(RESTART) + this.#backlogMs;
    await this.#runStable(limitMs, () => behind().length === 0, broker);
    const groups = behind();
    assertInvariant(groups.length === 0, 'L12', 'a restarted broker must catch up', {
      broker,
      groups,
      limitMs,
    });
    world.trace.line(
      () => `CONDITION ${broker} caught up in ${(world.scheduler.nowMs - startedAtMs).toFixed(0)} ms`,
    );
    await this.#runStable(this.#limitMs(WRITE_GAP), () => false, broker);
  }

  /** Runs with the checks for L10 and L11. Leader balancing may move each Raft group to `returned` once. */
  async #runStable(ms: number, isDone = (): boolean => false, returned?: BrokerId): Promise<void> {
    const balances = returned !== undefined && this.#world.options.leaderBalance !== undefined;
    const gapMsMax = this.#limitMs(WRITE_GAP) + (balances ? this.#limitMs(FAILOVER) : 0);
    await this.#runUntil(ms, () => {
      this.#checkLeaders(balances ? returned : undefined);
      this.#writers.checkProgress(gapMsMax);
      return isDone();
    });
  }

  async #runUntil(ms: number, isDone: () => boolean): Promise<void> {
    const { scheduler } = this.#world;
    const endMs = scheduler.nowMs + ms;
    while (!isDone() && scheduler.nowMs < endMs) await this.#world.run(CHECK_INTERVAL_MS);
  }

  #recordTerms(): void {
    for (const group of this.#groups) this.#terms.set(group, this.#termOf(group));
  }

  /** Checks that no replica has started an election (L11). */
  #checkLeaders(balancedTo?: BrokerId): void {
    for (const [group, expected] of this.#terms) {
      const term = this.#termOf(group);
      const isBalanced =
        term === expected + 1 && this.#world.observer.transferTargetOf(group, expected) === balancedTo;
      assertInvariant(
        term === expected || (isBalanced && balancedTo !== undefined),
        'L11',
        'leaders must stay in place while all brokers are slow',
        { group, expected, term },
      );
    }
  }

  #termOf(group: number): number {
    return Math.max(...this.#world.observer.replicasOf(group).map(({ term }) => term));
  }

  #leaderOf(group: number): BrokerId {
    return this.#world.observer.elections.latestLeaderOf(group);
  }

  /** The metadata group and the partitions of the main topic. */
  get #groups(): number[] {
    const world = this.#world;
    return [
      0,
      ...Array.from({ length: world.options.partitions }, (_, partition) => world.groupOf(partition)),
    ];
  }

  #limitMs({ ms, steps }: { readonly ms: number; readonly steps: number }): number {
    return ms + steps * stepMsOf(this.#condition);
  }
}
