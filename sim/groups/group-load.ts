/**
 * The consumer group workload. Three groups consume the topic through all membership protocols. Members join, fetch,
 * commit, leave and crash, and some send commits after they have been replaced.
 */

import { hasFeature } from '../../src/base/feature-level.js';
import { GroupGenerations } from '../checkers/group-generations.js';
import { GroupOffsets, type MemberCommit } from '../checkers/group-offsets.js';
import { GroupOwners } from '../checkers/group-owners.js';
import { assertInvariant } from '../checkers/violation.js';
import type { Clients } from '../clients.js';
import { TOPIC } from '../producers.js';
import type { Random } from '../runtime/random.js';
import type { World } from '../world.js';
import { ClassicMember } from './classic-member.js';
import {
  commitWithGeneration,
  type GroupChecks,
  type GroupContext,
  type GroupMember,
  type MemberAssignment,
  type MemberContext,
  tryCall,
} from './group-member.js';
import { fetchCommitted } from './group-offset-reader.js';
import { HeartbeatMember } from './heartbeat-member.js';
import { StreamMember } from './stream-member.js';

interface MemberKind {
  readonly group: string;
  readonly protocol: 'classic' | 'stream' | 'consumer';
  readonly instanceId?: string;
}

const MEMBERS: readonly MemberKind[] = [
  { group: 'classic', protocol: 'classic', instanceId: 'static' },
  { group: 'classic', protocol: 'classic' },
  { group: 'classic', protocol: 'classic' },
  { group: 'streams', protocol: 'stream' },
  { group: 'streams', protocol: 'stream' },
  { group: 'streams', protocol: 'stream' },
  { group: 'shared', protocol: 'consumer', instanceId: 'static' },
  { group: 'shared', protocol: 'consumer' },
  { group: 'shared', protocol: 'consumer' },
  { group: 'shared', protocol: 'stream' },
];

/** A committed offset is the consumer's position times this factor, plus the sequence number of the commit. */
const OFFSET_FACTOR = 1_000_000;
/** The offsets of this many partitions of the `streams` group are reset, at this mean interval. */
const RESET_PARTITIONS = 2;
const RESET_MS = 3_000;
/** Probability that a member continues without waiting for a commit, which is then sent late. */
const ASYNC_COMMIT_CHANCE = 0.1;
/** Probability that a member fetches an offset immediately after it has committed it. */
const READ_BACK_CHANCE = 0.3;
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
/** Maximum time for all members to reach their target assignment after the faults stop. */
const SETTLE_MS_MAX = 15_000;
/**
 * Maximum number of attempts to fetch a committed offset at the end of a run. Each attempt goes to a random broker,
 * and one broker may be permanently down.
 */
const OFFSET_FETCH_ATTEMPTS_MAX = 20;

/** A position in a consumer group, which successive member processes occupy. */
interface MemberSlot extends GroupContext, MemberKind {
  readonly reader: number;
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

export class GroupLoad {
  /** Number of acknowledged offset commits. */
  commits = 0;
  readonly #world: World;
  readonly #clients: Clients;
  readonly #random: Random;
  readonly #slots: readonly MemberSlot[];
  #processCount = 0;
  #commitCount = 0;
  #phase: Phase = { isCalm: true, isOver: true };

  constructor(world: World, clients: Clients, random: Random) {
    this.#world = world;
    this.#clients = clients;
    this.#random = random;
    const { port, ids: brokers, observer } = world;
    const checks = newChecks(world);
    const isMigrated = (): boolean => observer.migration.isMigrated;
    let id: string | undefined;
    const topicId = (): string => (id ??= observer.machines.cluster.topicId(TOPIC)) ?? '';
    const shared = { port, random, brokers, checks, isMigrated, topicId };
    this.#slots = MEMBERS.map((kind, nth): MemberSlot => {
      return { ...kind, ...shared, reader: FIRST_READER + nth, assignment: undefined };
    });
  }

  start(): void {
    const phase = this.#begin(false);
    this.#spawn(this.#moveCoordinators(phase));
    const streams = this.#slots.find(({ group }) => group === 'streams');
    if (streams !== undefined) this.#spawn(this.#resetOffsets(streams, phase));
  }

  stop(): void {
    this.#phase.isOver = true;
  }

  /**
   * Checks, after the faults stop, that new members reach their target assignment (L13) and that no committed offset
   * was lost (I26).
   */
  async settle(): Promise<void> {
    const world = this.#world;
    const groups = new Map(this.#slots.map((slot) => [slot.group, slot]));
    const unsettled = new Set(groups.keys());
    this.#begin(true);
    await world.run(SETTLE_MS_MAX, () => {
      for (const group of unsettled) if (this.#isSettled(group)) unsettled.delete(group);
      return unsettled.size === 0;
    });
    const members = this.#slots
      .filter(({ group }) => unsettled.has(group))
      .map(({ group, protocol, assignment }) => ({ group, protocol, assignment }));
    assertInvariant(unsettled.size === 0, 'L13', 'all members must reach their target assignment', {
      members,
    });
    this.stop();
    let left = groups.size;
    for (const slot of groups.values()) this.#spawn(this.#checkCommitted(slot).then(() => void (left -= 1)));
    await world.run(SETTLE_MS_MAX, () => left === 0);
    assertInvariant(left === 0, 'L3', "a consumer group's committed offsets must be readable", { left });
  }

  /**
   * Returns whether the members own every partition once, in equal shares, and the coordinator has no other members
   * and no rebalance in progress. Classic members must also have the same generation.
   */
  #isSettled(group: string): boolean {
    const slots = this.#slots.filter((slot) => slot.group === group && this.#canJoin(slot));
    const assignments = slots.flatMap(({ assignment }) => assignment ?? []);
    if (assignments.length < slots.length) return false;
    const generations = new Set(assignments.map(({ generation }) => generation));
    if (slots[0]?.protocol === 'classic' && generations.size > 1) return false;
    const count = this.#world.options.partitions;
    const owned = assignments.flatMap(({ partitions }) => partitions);
    const isEven = assignments.every(
      ({ partitions }) => Math.abs(partitions.length - count / slots.length) < 1,
    );
    if (!isEven || owned.length !== count || new Set(owned).size !== count) return false;
    return this.#world.live.some(({ broker }) => {
      const loaded = broker?.coordinator.shardOf(group)?.groups.get(group);
      return loaded?.state === 'Stable' && loaded.memberCount === slots.length;
    });
  }

  #canJoin({ protocol }: MemberSlot): boolean {
    return protocol !== 'consumer' || hasFeature(this.#world.observer.migration, 'groupCoordinator');
  }

  #newMember(slot: MemberSlot): GroupMember {
    const context: MemberContext = { ...slot, instanceId: slot.instanceId, process: this.#processCount };
    if (slot.protocol === 'classic') return new ClassicMember(context, this.#world.options.partitions);
    return slot.protocol === 'stream' ? new StreamMember(context) : new HeartbeatMember(context);
  }

  #begin(isCalm: boolean): Phase {
    const phase = { isCalm, isOver: false };
    this.#phase = phase;
    for (const slot of this.#slots) this.#spawn(this.#occupy(slot, phase));
    return phase;
  }

  #spawn(loop: Promise<void>): void {
    loop.catch((error: unknown) => this.#world.fail(error));
  }

  #pause(meanMs: number): Promise<void> {
    return this.#world.port.sleep(this.#random.exponential(meanMs));
  }

  async #occupy(slot: MemberSlot, phase: Phase): Promise<void> {
    while (!phase.isOver) {
      await this.#pause(STEP_MS);
      if (this.#canJoin(slot)) await this.#runMember(slot, phase);
    }
  }

  async #runMember(slot: MemberSlot, phase: Phase): Promise<void> {
    const { port, random } = slot;
    this.#processCount += 1;
    const member = this.#newMember(slot);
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
    return !phase.isOver && (phase.isCalm || this.#world.port.nowMs < endMs);
  }

  /** Consumes the assigned partitions until the assignment ends or the member exits. */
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
    const clients = this.#clients;
    const { reader, random } = memberProcess.slot;
    const partition = random.pick(assignment.partitions);
    let from = positions.get(partition);
    if (from === undefined) {
      const fetched = await fetchCommitted(memberProcess.slot, partition);
      if (fetched === undefined) return;
      from = positionOf(fetched.committed?.offset);
      clients.assign(reader, partition);
    }
    const next = await clients.poll(reader, partition, from);
    positions.set(partition, next);
    if (!memberProcess.phase.isCalm && random.chance(HANG_CHANCE)) await this.#pause(HANG_MS);
    const commit = (): Promise<void> => this.#commit(memberProcess, assignment, partition, next);
    // Delay the last commit of an exiting process, so that it can arrive after the process has been replaced.
    if (this.#isRunning(memberProcess) && !random.chance(ASYNC_COMMIT_CHANCE)) await commit();
    else this.#spawn(this.#pause(LATE_MS).then(commit));
  }

  async #commit(
    { slot, member, number: process }: MemberProcess,
    assignment: MemberAssignment,
    partition: number,
    position: number,
  ): Promise<void> {
    const { group, checks, protocol } = slot;
    const offset = this.#uniqueOffset(position);
    const source = protocol === 'stream' ? 'stream' : 'kafka';
    const generation = assignment.generations?.get(partition) ?? assignment.generation;
    const commit: MemberCommit = { generation, process, offset, source };
    const settled = checks.offsets.sent(group, partition, commit);
    const outcome = await member.commit({ ...assignment, generation }, partition, offset);
    settled(outcome);
    if (outcome !== 'stored') return;
    this.commits += 1;
    if (slot.random.chance(READ_BACK_CHANCE)) await fetchCommitted(slot, partition);
  }

  #uniqueOffset(position: number): number {
    this.#commitCount += 1;
    return position * OFFSET_FACTOR + this.#commitCount;
  }

  /** Repeatedly rewinds an offset of an active group by claiming the next generation, as an administrator would. */
  async #resetOffsets(context: GroupContext, phase: Phase): Promise<void> {
    const { group, checks, random } = context;
    for (await this.#pause(RESET_MS); !phase.isOver; await this.#pause(RESET_MS)) {
      const partition = random.below(RESET_PARTITIONS);
      const { committed } = (await fetchCommitted(context, partition)) ?? {};
      if (committed === undefined) continue;
      const generation = (committed.generation ?? 0) + 1;
      const offset = this.#uniqueOffset(random.below(positionOf(committed.offset) + 1));
      const settled = checks.offsets.sent(group, partition, {
        generation,
        process: 0,
        offset,
        source: 'reset',
      });
      settled(await commitWithGeneration(context, { generation, claim: true }, { partition, offset }));
    }
  }

  async #checkCommitted(slot: MemberSlot): Promise<void> {
    for (let partition = 0; partition < this.#world.options.partitions; partition++) {
      let asked = 1;
      while ((await fetchCommitted(slot, partition)) === undefined) {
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
    const random = this.#random;
    while (!phase.isOver) {
      await this.#pause(MOVE_MS);
      const slot = random.pick(this.#slots);
      const { group, brokers } = slot;
      const via = random.pick(brokers);
      const shard = await tryCall(slot, via, (service, caller, options) =>
        service.findGroup(caller, { group }, options),
      );
      if (shard === undefined) continue;
      const { topic, partition } = shard;
      await tryCall(slot, via, (service, caller, options) =>
        service.transferLeadership(caller, { topic, partition }, options),
      );
    }
  }
}

function positionOf(offset = 0): number {
  return Math.floor(offset / OFFSET_FACTOR);
}

/** Creates the checkers, and connects them to the committed logs of the coordinator shards. */
function newChecks(world: World): GroupChecks {
  const owners = new GroupOwners((broker) => world.machine(broker).lastClockJumpMs);
  const offsets = new GroupOffsets(() => world.observer.migration.isMigrated);
  world.observer.shards.listener = {
    memberStored: (memberId) => owners.stored(memberId),
    memberRemoved: (removal) => owners.removed(removal),
    offsetStored: (group, id, offset, owner) => offsets.applied(group, world.partitionOf(id), offset, owner),
  };
  return { generations: new GroupGenerations(), owners, offsets };
}
