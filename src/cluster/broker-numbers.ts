/** Maps string broker IDs to the numeric node IDs that Kafka clients require. */

import type { BrokerId } from '../raft/types.js';

/** Matches the trailing digits of a broker ID, if the digits can be used as a Kafka node ID. */
const ENDING_DIGITS = /[1-9]\d{0,5}$/;

/** Returns whether the trailing number of a broker ID is 0, as in `bellwether-0` but not in `n10`. */
export function endsInZero(id: BrokerId): boolean {
  return /(?<!\d)0+$/.test(id);
}

export class BrokerNumbers {
  readonly #of = new Map<BrokerId, number>();
  /** One more than the highest node ID ever assigned. */
  #next = 1;

  get isEmpty(): boolean {
    return this.#next === 1 && this.#of.size === 0;
  }

  get(id: BrokerId): number | undefined {
    return this.#of.get(id);
  }

  /**
   * Assigns a Kafka node ID to a broker. Uses the trailing number of the broker ID if that number is free (n2 gets
   * 2). Otherwise uses the next unused number. The number 0 is used only if `allowsZero` is true, because
   * earlier releases never assign it.
   */
  add(id: BrokerId, allowsZero: boolean): void {
    if (this.#of.has(id)) return;
    const digits = allowsZero && endsInZero(id) ? '0' : ENDING_DIGITS.exec(id)?.[0];
    const isFree = digits !== undefined && ![...this.#of.values()].includes(Number(digits));
    this.#set(id, isFree ? Number(digits) : this.#next);
  }

  delete(id: BrokerId): void {
    this.#of.delete(id);
  }

  toJson(): BrokerNumbersJson {
    return { next: this.#next, of: [...this.#of] };
  }

  static fromJson({ next, of }: BrokerNumbersJson): BrokerNumbers {
    const numbers = new BrokerNumbers();
    for (const [id, number] of of) numbers.#set(id, number);
    numbers.#next = next;
    return numbers;
  }

  #set(id: BrokerId, number: number): void {
    this.#of.set(id, number);
    this.#next = Math.max(this.#next, number + 1);
  }
}

export interface BrokerNumbersJson {
  readonly next: number;
  readonly of: readonly (readonly [BrokerId, number])[];
}
