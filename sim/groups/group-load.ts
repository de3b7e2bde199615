/**
 * The consumer group workload. Two groups, one for each membership protocol, consume the topic. Members join,
 * fetch, commit, leave and crash, and some send commits after they have been replaced.
 */

import { GroupGenerations } from '../checkers/group-generations.js';
import { GroupOffsets } from '../checkers/group-offsets.js';
import { GroupOwners } from '../checkers/group-owners.js';
import { assertInvariant } from '../checkers/violation.js';
import type { Clients } from '../clients.js';
import { TOPIC } from '../producers.js';
import { ClassicMember } from './classic-member.js';
import { tryCall, type GroupMember, type MemberContext, type MemberAssignment } from './group-member.js';
import { StreamMember } from './stream-member.js';

const MEMBERS_OF_GROUP = 3;
/** Mean interval between the operations of a member. */
const STEP_MS = 100;
/** Mean time until a member leaves or crashes. */
const LIFE_MS = 5_000;
const DEATH_CHANCE = 0.6;
/** Mean delay of the last commit from a member that has exited. */
const LATE_MS = 300;
/**
 * Probability that a member hangs between a fetch and its commit. Most hung members are replaced in the meantime.
 */
const HANG_CHANCE = 0.05;
const HANG_MS = 1_500;
/** Mean interval between coordinator moves. */
const MOVE_MS = 1_500;
/** Client number of the first member in the operation history. */
const FIRST_READER = 500;
/** Maximum time for all partitions to be assigned after the faults stop. */
const SETTLE_MS_MAX = 15_000;
/**
 * Maximum number of attempts to fetch a committed offset at the end of a run. Each attempt goes to a random broker,
 * and one broker may be permanently down.
 */
const OFFSET_FETCH_ATTEMPTS_MAX = 20;

/** A position in a consumer group, which successive member processes occupy. */
interface MemberSlot extends MemberContext {
  readonly reader: number;
  readonly newMember: () => GroupMember;
  /** Assignment of the current member process. */
  assignment: MemberAssignment | undefined;
}

/** A period during which members run: the fault phase or the final check. */
interface Phase {
  /** Whether member crashes and hangs are disabled. */
  readonly isCalm: boolean;
  isOver: boolean;
}

/** One process of a group member. */
interface MemberProcess {
  readonly slot: MemberSlot;
  readonly phase: Phase;
  readonly member: GroupMember;
  /** Sequence number of this process among all member processes. */
  readonly number: number;
  readonly endMs: number;
}

export type GroupOptions = Omit<MemberContext, 'group' | 'instanceId' | 'checks'> & {
  readonly partitions: number;
  readonly clients: Clients;
  readonly onInternalError: (error: unknown) => void;
};

export class GroupLoad {
  /** Number of acknowledged offset commits. */
  commits = 0;
  readonly #options: GroupOptions;
  readonly #slots: readonly MemberSlot[];
  #processCount = 0;
  #phase: Phase = { isCalm: true, isOver: true };

  constructor(options: GroupOptions) {
    this.#options = options;
    const { port, random, brokers, partitions } = options;
    const checks = {
      generations: new GroupGenerations(),
      owners: new GroupOwners(),
      offsets: new GroupOffsets(),
    };
    const contexts = Array.from({ length: 2 * MEMBERS_OF_GROUP }, (_, nth) => {
      const isClassic = nth < MEMBERS_OF_GROUP;
      // The first member uses static membership.
      const instanceId = nth === 0 ? 'static' : undefined;
      const group = isClassic ? 'classic' : 'streams';
      return { group, instanceId, port, random, brokers, checks, isClassic };
    });
    this.#slots = contexts.map((context, nth): MemberSlot => ({
      ...context,
      reader: FIRST_READER + nth,
      newMember: () =>
        context.isClassic ? new ClassicMember(context, partitions) : new StreamMember(context),
      assignment: undefined,
    }));
  }

  start(): void {
    this.#spawn(this.#moveCoordinators(this.#begin(false)));
  }

  stop(): void {
    this.#phase.isOver = true;
  }

  /**
   * Checks, after the faults stop, that new members are assigned all partitions (L3) and that no committed offset
   * was lost (I26).
   */
  async settle(run: (ms: number, isDone: () => boolean) => Promise<void>): Promise<void> {
    this.#begin(true);
    await run(SETTLE_MS_MAX, () => this.#unsettled === undefined);
    const group = this.#unsettled;
    const assignments = this.#slots.map((slot) => ({ group: slot.group, share: slot.assignment }));
    assertInvariant(group === undefined, 'L3', 'a consumer group must assign all partitions', {
      group,
      shares: assignments,
    });
    this.stop();
    let left = this.#slots.length;
    for (const slot of this.#slots) {
      this.#spawn(this.#checkCommitted(slot).then(() => void (left -= 1)));
    }
    await run(SETTLE_MS_MAX, () => left === 0);
    assertInvariant(left === 0, 'L3', "a consumer group's committed offsets must be readable", { left });
  }

  /** Name of a consumer group that has not yet assigned all partitions in one generation, if there is one. */
  get #unsettled(): string | undefined {
    const all = Array.from({ length: this.#options.partitions }, (_, partition) => partition);
    for (const { group } of this.#slots) {
      const assignments = this.#slots
        .filter((slot) => slot.group === group)
        .map(({ assignment }) => assignment);
      const isOneGeneration = assignments.every(
        (assignment) => assignment?.generation === assignments[0]?.generation,
      );
      const owned = assignments.flatMap((assignment) => assignment?.partitions ?? []).sort((a, b) => a - b);
      if (!isOneGeneration || owned.join() !== all.join()) return group;
    }
    return undefined;
  }

  #begin(isCalm: boolean): Phase {
    const phase = { isCalm, isOver: false };
    this.#phase = phase;
    for (const slot of this.#slots) this.#spawn(this.#occupy(slot, phase));
    return phase;
  }

  #spawn(loop: Promise<void>): void {
    loop.catch(this.#options.onInternalError);
  }

  #pause(meanMs: number): Promise<void> {
    const { port, random } = this.#options;
    return port.sleep(random.exponential(meanMs));
  }

  async #occupy(slot: MemberSlot, phase: Phase): Promise<void> {
    while (!phase.isOver) {
      await this.#pause(STEP_MS);
      await this.#runMember(slot, phase);
    }
  }

  async #runMember(slot: MemberSlot, phase: Phase): Promise<void> {
    const { port, random } = this.#options;
    const member = slot.newMember();
    this.#processCount += 1;
    const endMs = port.nowMs + random.exponential(LIFE_MS);
    const memberProcess: MemberProcess = { slot, phase, member, number: this.#processCount, endMs };
    while (this.#isRunning(memberProcess)) {
      const assignment = await member.join();
      if (assignment === undefined) {
        await this.#pause(STEP_MS);
        continue;
      }
      slot.assignment = assignment;
      await this.#work(memberProcess, assignment);
      if (slot.assignment === assignment) slot.assignment = undefined;
    }
    if (random.chance(DEATH_CHANCE)) member.die();
    else await member.leave();
  }

  #isRunning({ phase, endMs }: MemberProcess): boolean {
    return !phase.isOver && (phase.isCalm || this.#options.port.nowMs < endMs);
  }

  /** Consumes the assigned partitions until the member has to rejoin or exits. */
  async #work(memberProcess: MemberProcess, assignment: MemberAssignment): Promise<void> {
    const positions = new Map<number, number>();
    while (this.#isRunning(memberProcess)) {
      await this.#pause(STEP_MS);
      if (assignment.partitions.length > 0) await this.#handle(memberProcess, assignment, positions);
      if (!(await memberProcess.member.heartbeat())) return;
    }
  }

  /** Fetches the next records from one assigned partition and commits the new position. */
  async #handle(
    memberProcess: MemberProcess,
    assignment: MemberAssignment,
    positions: Map<number, number>,
  ): Promise<void> {
    const { clients, random } = this.#options;
    const { reader } = memberProcess.slot;
    const partition = random.pick(assignment.partitions);
    let from = positions.get(partition);
    if (from === undefined) {
      from = await this.#committed(memberProcess.slot, partition);
      if (from === undefined) return;
      clients.assign(reader, partition);
    }
    const next = await clients.poll(reader, partition, from);
    positions.set(partition, next);
    if (next === from) return;
    if (!memberProcess.phase.isCalm && random.chance(HANG_CHANCE)) await this.#pause(HANG_MS);
    const commit = (): Promise<void> => this.#commit(memberProcess, assignment, partition, next);
    // Delay the last commit of an exiting process, so that it can arrive after the process has been replaced.
    if (this.#isRunning(memberProcess)) await commit();
    else this.#spawn(this.#pause(LATE_MS).then(commit));
  }

  async #commit(
    { slot, member, number: process }: MemberProcess,
    assignment: MemberAssignment,
    partition: number,
    offset: number,
  ): Promise<void> {
    const { group, checks } = slot;
    const commit = { generation: assignment.generation, process, offset };
    const before = checks.offsets.newest(group, partition);
    const outcome = await member.commit(assignment, partition, offset);
    if (outcome === 'unsure') checks.offsets.unknownOutcome(group, partition, commit);
    if (outcome !== 'stored') return;
    checks.offsets.acknowledged(group, partition, before, commit);
    this.commits += 1;
  }

  /**
   * Fetches and checks the group's committed offset, which defaults to 0. Resolves with undefined if the request
   * fails.
   */
  async #committed(slot: MemberSlot, partition: number): Promise<number | undefined> {
    const { group, checks, random, brokers } = slot;
    const before = checks.offsets.newest(group, partition);
    const partitions = [{ topic: TOPIC, partition }];
    const found = await tryCall(slot, random.pick(brokers), (service, caller, options) =>
      service.fetchOffsets(caller, { group, partitions }, options),
    );
    if (found === undefined) return undefined;
    checks.offsets.read(group, partition, before, found[0]);
    return found[0]?.offset ?? 0;
  }

  async #checkCommitted(slot: MemberSlot): Promise<void> {
    for (let partition = 0; partition < this.#options.partitions; partition++) {
      let asked = 1;
      while ((await this.#committed(slot, partition)) === undefined) {
        const facts = { group: slot.group, partition };
        assertInvariant(
          asked < OFFSET_FETCH_ATTEMPTS_MAX,
          'L3',
          "a consumer group's committed offsets must be readable",
          facts,
        );
        asked += 1;
        await this.#pause(STEP_MS);
      }
    }
  }

  /**
   * Repeatedly moves a group's coordinator by leadership transfer, as a rolling restart or leader balancing would.
   */
  async #moveCoordinators(phase: Phase): Promise<void> {
    const { random, brokers } = this.#options;
    while (!phase.isOver) {
      await this.#pause(MOVE_MS);
      const slot = random.pick(this.#slots);
      const { group } = slot;
      await tryCall(slot, random.pick(brokers), async (service, caller, options) => {
        const { topic, partition } = await service.findGroup(caller, { group }, options);
        return service.transferLeadership(caller, { topic, partition }, options);
      });
    }
  }
}
