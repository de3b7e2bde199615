/**
 * Probes other brokers for a new leader when a partition's leader is unresponsive or has lost its quorum, and
 * aborts attempts that are still waiting for the old leader.
 */
import type { LeaderHint } from '../../errors/bellwether-error.js';
import type { Attempt } from '../network/attempt.js';
import type { BrokerDirectory } from './broker-directory.js';
import type { PartitionLeader } from '../types/leadership-types.js';
import { partitionName } from './metadata-cache.js';
import type { MetadataCache } from './metadata-cache.js';
import { LAST_WORD_MS, PROBE_TIMEOUT_MS } from './probe-policy.js';
import type { BrokerInfo } from '../types/types-cluster.js';
import type { PartitionRef } from '../types/types.js';

/** Client state and requests that a leader probe uses. */
export interface ProbeContext {
  readonly directory: BrokerDirectory;
  readonly cache: MetadataCache;
  /** Looks up a partition's leader on one broker, without retries. */
  askLeader(ref: PartitionRef, address: string, timeoutMs: number): Promise<PartitionLeader>;
  /** Fetches the broker list, with liveness, from one broker, without retries. */
  askBrokers(address: string, timeoutMs: number): Promise<readonly BrokerInfo[]>;
}

/** The leader that a probe found, and the address of the broker that reported it. */
interface News {
  readonly leader: LeaderHint;
  readonly by: string;
}

/** Runs a client's leader probes, with at most one in flight per partition. */
export class LeaderProbe {
  readonly #context: ProbeContext;
  readonly #asking = new Map<string, Promise<News | undefined>>();
  readonly #askingBrokers = new Map<string, Promise<readonly BrokerInfo[]>>();
  /**
   * Round-robin counter. Each probe goes to a different broker, because the previous one may also be unreachable.
   */
  #turn = 0;

  constructor(context: ProbeContext) {
    this.#context = context;
  }

  /**
   * Looks up the leader on a broker other than `avoid`, and caches it if its term is newer. Resolves with undefined
   * if the lookup fails or there is no other broker. Never rejects.
   */
  ask(ref: PartitionRef, avoid: string, timeoutMs = PROBE_TIMEOUT_MS): Promise<News | undefined> {
    const name = partitionName(ref);
    const underWay = this.#asking.get(name);
    if (underWay !== undefined) return underWay;
    const asked = this.#ask(ref, avoid, Math.min(timeoutMs, PROBE_TIMEOUT_MS)).finally(() =>
      this.#asking.delete(name),
    );
    this.#asking.set(name, asked);
    return asked;
  }

  /**
   * Probes the leader of a partition and aborts the overdue attempts that it supersedes. `overdue` is evaluated
   * again after the probe returns. Never rejects.
   */
  async about(ref: PartitionRef, overdue: () => readonly Attempt[]): Promise<void> {
    const avoid = newestOf(overdue())?.asked.address;
    if (avoid === undefined) return;
    const news = await this.ask(ref, avoid);
    if (news === undefined) return;
    const outdated = overdue().filter((attempt) => attempt.isOutdatedBy(news.leader));
    const writes = outdated.filter(({ effect }) => effect === 'write');
    for (const attempt of outdated) if (attempt.effect !== 'write') this.#giveUp(attempt, news);
    if (writes.length === 0) return;
    const brokers = await this.#brokersBy(news.by);
    for (const write of writes) if (isInVain(write, brokers)) this.#giveUp(write, news);
  }

  async #ask(ref: PartitionRef, avoid: string, timeoutMs: number): Promise<News | undefined> {
    const { directory, cache } = this.#context;
    const by = directory.other(avoid, this.#turn);
    this.#turn += 1;
    if (by === undefined) return undefined;
    try {
      const { leader, leaderAddress, term } = await this.#context.askLeader(ref, by, timeoutMs);
      if (leaderAddress === '') return undefined;
      const hint = { leader, address: leaderAddress, term };
      cache.adopt(ref, hint);
      return { leader: hint, by };
    } catch {
      return undefined; // The next probe tries another broker.
    }
  }

  /**
   * Fetches the broker list from `address`. Concurrent probes share one request, however many partitions lost their
   * leader.
   */
  #brokersBy(address: string): Promise<readonly BrokerInfo[]> {
    const underWay = this.#askingBrokers.get(address);
    if (underWay !== undefined) return underWay;
    const asked = this.#context
      .askBrokers(address, PROBE_TIMEOUT_MS)
      .catch((): readonly BrokerInfo[] => [])
      .finally(() => this.#askingBrokers.delete(address));
    this.#askingBrokers.set(address, asked);
    return asked;
  }

  /**
   * Aborts an attempt and evicts its broker from the leader cache, so that other partitions do not wait for that
   * broker too.
   */
  #giveUp(attempt: Attempt, { leader }: News): void {
    const { directory, cache } = this.#context;
    const { address, term } = attempt.asked;
    directory.failed(address);
    if (term !== undefined) cache.forgetBroker(address);
    attempt.giveUp(leader);
  }
}

/** Returns the attempt with the highest leader term, which already supersedes the others. */
function newestOf(attempts: readonly Attempt[]): Attempt | undefined {
  const terms = attempts.map(({ asked }) => asked.term ?? 0);
  return attempts[terms.indexOf(Math.max(...terms))];
}

/**
 * Returns whether to abort a write to a superseded leader. Aborting makes the outcome unknown, so the old leader
 * gets a grace period to respond as long as other brokers consider it alive.
 */
function isInVain(write: Attempt, brokers: readonly BrokerInfo[]): boolean {
  const nowMs = performance.now();
  write.newerSinceMs ??= nowMs;
  if (nowMs - write.newerSinceMs >= LAST_WORD_MS) return true;
  return brokers.some(({ address, alive }) => address === write.asked.address && !alive);
}
