/**
 * Tracks the brokers that a client knows, and selects one for requests that any broker can serve. The client keeps
 * using one broker until it fails and then moves to the next. Recently failed brokers are tried last.
 */
import { invariant } from '../../base/invariant.js';
import type { BrokerInfo } from '../types/types-cluster.js';

/** Maximum number of known addresses, including both bootstrap and discovered brokers. */
export const ADDRESSES_MAX = 256;

/** Time for which a failed broker is tried after all others, in milliseconds. */
export const FAILED_LAST_MS = 2000;

/** List of broker addresses: the bootstrap addresses first, then those discovered from cluster metadata. */
export class BrokerDirectory {
  readonly #given: readonly string[];
  #learned: readonly Pick<BrokerInfo, 'id' | 'address'>[] = [];
  #addresses: readonly string[];
  #current = 0;
  /** Time until which each recently failed broker is deprioritized, by address. */
  readonly #lastUntilMs = new Map<string, number>();
  readonly #nowMs: () => number;

  /** Creates a directory from a non-empty list of bootstrap addresses. `nowMs` must be a monotonic clock. */
  constructor(given: readonly string[], nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
    invariant(given.length > 0, 'a client has at least one bootstrap broker');
    this.#given = [...new Set(given)].slice(0, ADDRESSES_MAX);
    this.#addresses = this.#given;
  }

  get size(): number {
    return this.#addresses.length;
  }

  /** Broker addresses discovered from cluster metadata. */
  get learned(): string[] {
    return this.#learned.map(({ address }) => address);
  }

  /** Returns the address to use for the next request. Returns `avoid` only if no other broker is known. */
  pick(avoid?: string): string {
    const inTurn = this.#addresses.map((_, i) => this.#at(this.#current + i));
    const others = inTurn.filter((address) => address !== avoid);
    return others.find((address) => !this.#failedOfLate(address)) ?? others[0] ?? this.#at(this.#current);
  }

  /** Returns a broker other than `avoid`, chosen round-robin by `rotation`. Returns undefined if there is none. */
  other(avoid: string, turn: number): string | undefined {
    const others = this.#addresses.filter((address) => address !== avoid);
    const well = others.filter((address) => !this.#failedOfLate(address));
    const candidates = well.length > 0 ? well : others;
    return candidates[turn % candidates.length];
  }

  /** Deprioritizes a failed broker temporarily, and moves to the next broker if it was the current one. */
  failed(address: string): void {
    if (!this.#addresses.includes(address)) return;
    this.#lastUntilMs.set(address, this.#nowMs() + FAILED_LAST_MS);
    if (this.#at(this.#current) === address) this.#current = (this.#current + 1) % this.size;
  }

  /** Adds a broker or updates its address, for example from a leader hint. */
  heard(id: string, address: string): void {
    if (id === '' || address === '' || this.addressOf(id) === address) return;
    this.learn([{ id, address }, ...this.#learned.filter((broker) => broker.id !== id)]);
  }

  /** Replaces the discovered brokers. The bootstrap addresses are always retained. */
  learn(brokers: readonly Pick<BrokerInfo, 'id' | 'address'>[]): void {
    const current = this.#at(this.#current);
    this.#learned = brokers.filter(({ address }) => address !== '');
    const addresses = new Set([...this.#given, ...this.learned]);
    this.#addresses = [...addresses].slice(0, ADDRESSES_MAX);
    this.#current = Math.max(0, this.#addresses.indexOf(current));
    for (const address of this.#lastUntilMs.keys()) {
      if (!addresses.has(address)) this.#lastUntilMs.delete(address);
    }
  }

  /** Returns the address of a broker, or undefined if it has not been discovered. */
  addressOf(id: string): string | undefined {
    return this.#learned.find((broker) => broker.id === id)?.address;
  }

  #failedOfLate(address: string): boolean {
    return (this.#lastUntilMs.get(address) ?? Number.NEGATIVE_INFINITY) > this.#nowMs();
  }

  #at(position: number): string {
    const address = this.#addresses[position % this.size];
    invariant(address !== undefined, 'the position is within the broker list', { position, size: this.size });
    return address;
  }
}
