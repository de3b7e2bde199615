/**
 * The consumer group workload. Two groups, one for each membership protocol, consume the topic. Members join,
 * fetch, commit, leave and crash, and some send commits after they have been replaced.
 */

import { GroupGenerations } from '../checkers/group-generations.js';
import { GroupOffsets } from '../checkers/group-offsets.js';
import { GroupOwners } from '../checkers/group-owners.js';
import { holds } from '../checkers/violation.js';
import type { Clients } from '../clients.js';
import { TOPIC } from '../producers.js';
import { ClassicMember } from './classic-member.js';
import { ask, type GroupMember, type MemberContext, type Share } from './group-member.js';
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
const QUESTIONS_MAX = 20;

/** A position in a consumer group, which successive member processes occupy. */
interface Place extends MemberContext {
  readonly reader: number;
  readonly newMember: () => GroupMember;
  /** Assignment of the current member process. */
  share: Share | undefined;
}

/** A period during which members run: the fault phase or the final check. */
interface Season {
  /** Whether member crashes and hangs are disabled. */
  readonly isCalm: boolean;
  isOver: boolean;
}

/** One process of a group member. */
interface Life {
  readonly place: Place;
  readonly season: Season;
  readonly member: GroupMember;
  /** Sequence number of this process among all member processes. */
  readonly number: number;
  readonly endMs: number;
}

export type GroupOptions = Omit<MemberContext, 'group' | 'instanceId' | 'checks'> & {
  readonly partitions: number;
  readonly clients: Clients;
  readonly onDefect: (error: unknown) => void;
};

export class GroupLoad {
  /** Number of acknowledged offset commits. */
  commits = 0;
  readonly #options: GroupOptions;
  readonly #places: readonly Place[];
  #lives = 0;
  #season: Season = { isCalm: true, isOver: true };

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
    this.#places = contexts.map((context, nth): Place => ({
      ...context,
      reader: FIRST_READER + nth,
      newMember: () =>
        context.isClassic ? new ClassicMember(context, partitions) : new StreamMember(context),
      share: undefined,
    }));
  }

  start(): void {
    this.#spawn(this.#moveCoordinators(this.#begin(false)));
  }

  stop(): void {
    this.#season.isOver = true;
  }

  /**
   * Checks, after the faults stop, that new members are assigned all partitions (L3) and that no committed offset
   * was lost (I26).
   */
  async settle(run: (ms: number, isDone: () => boolean) => Promise<void>): Promise<void> {
    this.#begin(true);
    await run(SETTLE_MS_MAX, () => this.#unsettled === undefined);
    const group = this.#unsettled;
    const shares = this.#places.map((place) => ({ group: place.group, share: place.share }));
    holds(group === undefined, 'L3', 'a consumer group must assign all partitions', { group, shares });
    this.stop();
    let left = this.#places.length;
    for (const place of this.#places) {
      this.#spawn(this.#checkCommitted(place).then(() => void (left -= 1)));
    }
    await run(SETTLE_MS_MAX, () => left === 0);
    holds(left === 0, 'L3', "a consumer group's committed offsets must be readable", { left });
  }

  /** Name of a consumer group that has not yet assigned all partitions in one generation, if there is one. */
  get #unsettled(): string | undefined {
    const all = Array.from({ length: this.#options.partitions }, (_, partition) => partition);
    for (const { group } of this.#places) {
      const shares = this.#places.filter((place) => place.group === group).map(({ share }) => share);
      const isOneGeneration = shares.every((share) => share?.generation === shares[0]?.generation);
      const owned = shares.flatMap((share) => share?.partitions ?? []).sort((a, b) => a - b);
      if (!isOneGeneration || owned.join() !== all.join()) return group;
    }
    return undefined;
  }

  #begin(isCalm: boolean): Season {
    const season = { isCalm, isOver: false };
    this.#season = season;
    for (const place of this.#places) this.#spawn(this.#occupy(place, season));
    return season;
  }

  #spawn(loop: Promise<void>): void {
    loop.catch(this.#options.onDefect);
  }

  #pause(meanMs: number): Promise<void> {
    const { port, random } = this.#options;
    return port.sleep(random.exponential(meanMs));
  }

  async #occupy(place: Place, season: Season): Promise<void> {
    while (!season.isOver) {
      await this.#pause(STEP_MS);
      await this.#live(place, season);
    }
  }

  async #live(place: Place, season: Season): Promise<void> {
    const { port, random } = this.#options;
    const member = place.newMember();
    this.#lives += 1;
    const endMs = port.nowMs + random.exponential(LIFE_MS);
    const life: Life = { place, season, member, number: this.#lives, endMs };
    while (this.#goesOn(life)) {
      const share = await member.join();
      if (share === undefined) {
        await this.#pause(STEP_MS);
        continue;
      }
      place.share = share;
      await this.#work(life, share);
      if (place.share === share) place.share = undefined;
    }
    if (random.chance(DEATH_CHANCE)) member.die();
    else await member.leave();
  }

  #goesOn({ season, endMs }: Life): boolean {
    return !season.isOver && (season.isCalm || this.#options.port.nowMs < endMs);
  }

  /** Consumes the assigned partitions until the member has to rejoin or exits. */
  async #work(life: Life, share: Share): Promise<void> {
    const positions = new Map<number, number>();
    while (this.#goesOn(life)) {
      await this.#pause(STEP_MS);
      if (share.partitions.length > 0) await this.#handle(life, share, positions);
      if (!(await life.member.stay())) return;
    }
  }

  /** Fetches the next records from one assigned partition and commits the new position. */
  async #handle(life: Life, share: Share, positions: Map<number, number>): Promise<void> {
    const { clients, random } = this.#options;
    const { reader } = life.place;
    const partition = random.pick(share.partitions);
    let from = positions.get(partition);
    if (from === undefined) {
      from = await this.#committed(life.place, partition);
      if (from === undefined) return;
      clients.assign(reader, partition);
    }
    const next = await clients.poll(reader, partition, from);
    positions.set(partition, next);
    if (next === from) return;
    if (!life.season.isCalm && random.chance(HANG_CHANCE)) await this.#pause(HANG_MS);
    const commit = (): Promise<void> => this.#commit(life, share, partition, next);
    // Delay the last commit of an exiting process, so that it can arrive after the process has been replaced.
    if (this.#goesOn(life)) await commit();
    else this.#spawn(this.#pause(LATE_MS).then(commit));
  }

  async #commit(
    { place, member, number: process }: Life,
    share: Share,
    partition: number,
    offset: number,
  ): Promise<void> {
    const { group, checks } = place;
    const commit = { generation: share.generation, process, offset };
    const before = checks.offsets.newest(group, partition);
    const fate = await member.commit(share, partition, offset);
    if (fate === 'unsure') checks.offsets.unsure(group, partition, commit);
    if (fate !== 'stored') return;
    checks.offsets.acknowledged(group, partition, before, commit);
    this.commits += 1;
  }

  /**
   * Fetches and checks the group's committed offset, which defaults to 0. Resolves with undefined if the request
   * fails.
   */
  async #committed(place: Place, partition: number): Promise<number | undefined> {
    const { group, checks, random, brokers } = place;
    const before = checks.offsets.newest(group, partition);
    const partitions = [{ topic: TOPIC, partition }];
    const found = await ask(place, random.pick(brokers), (service, caller, options) =>
      service.fetchOffsets(caller, { group, partitions }, options),
    );
    if (found === undefined) return undefined;
    checks.offsets.read(group, partition, before, found[0]);
    return found[0]?.offset ?? 0;
  }

  async #checkCommitted(place: Place): Promise<void> {
    for (let partition = 0; partition < this.#options.partitions; partition++) {
      let asked = 1;
      while ((await this.#committed(place, partition)) === undefined) {
        const facts = { group: place.group, partition };
        holds(asked < QUESTIONS_MAX, 'L3', "a consumer group's committed offsets must be readable", facts);
        asked += 1;
        await this.#pause(STEP_MS);
      }
    }
  }

  /**
   * Repeatedly moves a group's coordinator by leadership transfer, as a rolling restart or leader balancing would.
   */
  async #moveCoordinators(season: Season): Promise<void> {
    const { random, brokers } = this.#options;
    while (!season.isOver) {
      await this.#pause(MOVE_MS);
      const place = random.pick(this.#places);
      const { group } = place;
      await ask(place, random.pick(brokers), async (service, caller, options) => {
        const { topic, partition } = await service.findGroup(caller, { group }, options);
        return service.transferLeadership(caller, { topic, partition }, options);
      });
    }
  }
}
