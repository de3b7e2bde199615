/**
 * Reads end offsets and committed offsets, and checks that the results reflect all earlier acknowledged writes
 * (I18).
 */

import { BellwetherError } from '../src/errors/bellwether-error.js';
import type { BrokerId } from '../src/raft/types.js';
import type { ClientSafety } from './checkers/client-safety.js';
import { CONSUMER_GROUP } from './checkers/log-matching.js';
import type { ClientPort, Serve } from './client-port.js';

const READ_TIMEOUT_MS = 500;

export class Reader {
  readonly #port: ClientPort;
  readonly #safety: ClientSafety;
  readonly #topic: string;

  constructor(port: ClientPort, safety: ClientSafety, topic: string) {
    this.#port = port;
    this.#safety = safety;
    this.#topic = topic;
  }

  /** Requests a partition's latest offset from a broker, and checks that the result is linearizable. */
  async latest(via: BrokerId, partition: number): Promise<void> {
    const before = this.#safety.knownEnd(partition);
    const request = { topic: this.#topic, partition, at: 'latest' } as const;
    const listed = await this.#tryCall(via, (service, caller, options) =>
      service.listOffset(caller, request, options),
    );
    if (listed !== undefined) this.#safety.listed(partition, before, listed.offset, listed.term);
  }

  /** Fetches and checks a partition's committed offset. Resolves with undefined if the request fails. */
  async committed(via: BrokerId, partition: number): Promise<{ offset: number | undefined } | undefined> {
    const before = this.#safety.committedOffset(partition);
    const partitions = [{ topic: this.#topic, partition }];
    const found = await this.#tryCall(via, (service, caller, options) =>
      service.fetchOffsets(caller, { group: CONSUMER_GROUP, partitions }, options),
    );
    if (found === undefined) return undefined;
    const offset = found[0]?.offset;
    this.#safety.offsetFetched(partition, before, offset);
    return { offset };
  }

  async #tryCall<T>(via: BrokerId, serve: Serve<T>): Promise<T | undefined> {
    try {
      return await this.#port.call(via, READ_TIMEOUT_MS, serve);
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      return undefined;
    }
  }
}
