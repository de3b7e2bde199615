/**
 * A consumer as a member of its group: finds what the group has committed, stores what it has handled, and where it
 * was told to takes the group over from whoever read before.
 */
import { fromServiceError } from '../../wire/status.js';
import { checkedOption } from '../base/checked-option.js';
import { invalid } from './partition-state.js';
import type { PartitionState } from './partition-state.js';
import type { Lifetime } from '../base/lifetime.js';
import { listOffsets } from '../calls/list-offsets.js';
import { partitionName } from '../routing/metadata-cache.js';
import { commitOffsets, fetchOffsets } from '../calls/offsets.js';
import { backoffMs } from '../network/retry-policy.js';
import type { Session } from '../routing/session.js';
import type { ConsumerOptions } from '../types/consumer.js';
import type { CommittedOffset } from '../types/base.js';
import type { StoredOffset } from '../types/offsets.js';
import { INT32_MAX } from '../../base/limits.js';

/** Attempts to take a group over: others may do so at the same time, and one of them wins each partition. */
const CLAIMS_MAX = 5;

/** Partitions that are asked at the same time for where they begin or end. */
const CONCURRENT_LOOKUPS_MAX = 32;

export class GroupMember {
  readonly #session: Session;
  readonly #group: string;
  readonly #partitions: ReadonlyMap<string, PartitionState>;
  readonly #fallback: 'earliest' | 'latest';
  readonly #timeoutMs: number;
  /** The group is still to be taken over. */
  #claims: boolean;
  #generation: number | undefined;

  /** @throws BellwetherError INVALID_REQUEST when the generation is out of its bounds. */
  constructor(
    session: Session,
    group: string,
    tracks: ReadonlyMap<string, PartitionState>,
    options: Pick<ConsumerOptions, 'generation' | 'fallback'> & { readonly timeoutMs: number },
  ) {
    const { generation, fallback = 'earliest', timeoutMs } = options;
    this.#session = session;
    this.#group = group;
    this.#partitions = tracks;
    this.#fallback = fallback;
    this.#timeoutMs = timeoutMs;
    this.#claims = generation === 'claim';
    this.#generation = generation === 'claim' ? undefined : checkedGeneration(generation);
  }

  /** Undefined for a group that counts none, and until it has been claimed. */
  get generation(): number | undefined {
    return this.#generation;
  }

  /** Learns where the group goes on, and takes it over if it is to be. To be called before anything is read. */
  async join(lifetime: Lifetime): Promise<void> {
    if (this.#claims) await this.#claim(lifetime);
    const unknown = [...this.#partitions.values()].filter(
      ({ from, position }) => from === 'committed' && position === undefined,
    );
    if (unknown.length === 0) return;
    for (const { topic, partition, offset } of await this.#fetch(lifetime, unknown)) {
      const track = this.#partitions.get(partitionName({ topic, partition }));
      if (track !== undefined) Object.assign(track, { committed: offset, from: offset });
    }
  }

  /** @throws BellwetherError FENCED_GENERATION when a later generation reads by now. */
  async store(offsets: readonly CommittedOffset[], timeoutMs: number | undefined): Promise<void> {
    if (this.#claims)
      throw invalid(
        'cannot commit offsets before the consumer has a group generation: start iterating over the consumer first',
        'generation',
      );
    if (offsets.length === 0) return;
    const ofTopics = offsets.map((each) => {
      return { ...each, topicId: this.#partitions.get(partitionName(each))?.topicId };
    });
    await commitOffsets(this.#session, this.#group, ofTopics, {
      ...(timeoutMs !== undefined && { timeoutMs }),
      generation: this.#generation,
    });
    this.#stored(offsets);
  }

  /**
   * Takes every partition with the next generation, at the offset that it has. When another member does the same, or
   * it is unknown whether it was done, it is done again with the generation after that: the last one reads on.
   */
  async #claim(lifetime: Lifetime): Promise<void> {
    for (let claims = 1; ; claims += 1) {
      lifetime.check();
      const stored = await this.#fetch(lifetime, [...this.#partitions.values()]);
      const generation = stored.reduce((highest, each) => Math.max(highest, each.generation ?? -1), -1) + 1;
      const known = new Map(stored.map((each) => [partitionName(each), each.offset]));
      const offsets = await this.#claimOffsets(lifetime, known);
      try {
        const options = { timeoutMs: this.#timeoutMs, generation, claim: true };
        await lifetime.whileOpen(commitOffsets(this.#session, this.#group, offsets, options));
        this.#claims = false;
        this.#generation = generation;
        this.#stored(offsets);
        this.#beginAt(offsets, known);
        return;
      } catch (error) {
        const { reason, outcome } = fromServiceError(error);
        if (claims === CLAIMS_MAX || (reason !== 'FENCED_GENERATION' && outcome !== 'UNKNOWN')) throw error;
      }
      await lifetime.sleep(backoffMs(claims - 1, Math.random()));
    }
  }

  /** For each partition what is stored, or else where this consumer begins. */
  async #claimOffsets(lifetime: Lifetime, known: ReadonlyMap<string, number>): Promise<CommittedOffset[]> {
    const places: CommittedOffset[] = [];
    const tracks = [...this.#partitions.values()];
    for (let start = 0; start < tracks.length; start += CONCURRENT_LOOKUPS_MAX) {
      const some = tracks.slice(start, start + CONCURRENT_LOOKUPS_MAX).map(async (track) => {
        const offset = known.get(partitionName(track.ref)) ?? (await this.#startOffsetOf(lifetime, track));
        return { ...track.ref, offset };
      });
      places.push(...(await Promise.all(some)));
    }
    return places;
  }

  /** What was looked up for the claim is where the reading begins, too. */
  #beginAt(places: readonly CommittedOffset[], known: ReadonlyMap<string, number>): void {
    for (const place of places) {
      const track = this.#partitions.get(partitionName(place));
      const isAsked = track?.from !== 'committed' && known.has(partitionName(place));
      if (track !== undefined && !isAsked) track.from = place.offset;
    }
  }

  /** Where a partition of which nothing is stored is read from. */
  async #startOffsetOf(lifetime: Lifetime, track: PartitionState): Promise<number> {
    const from = track.position ?? (track.from === 'committed' ? this.#fallback : track.from);
    if (typeof from === 'number') return from;
    const options = { timeoutMs: this.#timeoutMs };
    return (await lifetime.whileOpen(listOffsets(this.#session, track.ref, from, options))).offset;
  }

  #fetch(lifetime: Lifetime, tracks: readonly PartitionState[]): Promise<StoredOffset[]> {
    const refs = tracks.map(({ ref }) => ref);
    return lifetime.whileOpen(fetchOffsets(this.#session, this.#group, refs, { timeoutMs: this.#timeoutMs }));
  }

  #stored(offsets: readonly CommittedOffset[]): void {
    for (const { offset, ...ref } of offsets) {
      const track = this.#partitions.get(partitionName(ref));
      if (track !== undefined) track.committed = offset;
    }
  }
}

function checkedGeneration(generation: number | undefined): number | undefined {
  if (generation === undefined) return undefined;
  return checkedOption('generation', generation, 0, INT32_MAX);
}
