/**
 * Allocates producer IDs for idempotent producers. An ID is never reused during the lifetime of the cluster.
 *
 * The controller allocates IDs in blocks, and each broker assigns the IDs of its block from memory. When a broker
 * stops, its unused IDs are discarded. This is harmless because 2^53 IDs are available.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import { invariant } from '../../base/invariant.js';
import { appendCommand, type Submitter } from '../../broker/metadata/submit.js';

/** Number of producer IDs that a broker requests from the controller at a time. */
const PRODUCER_ID_BLOCK_SIZE = 1_000;

/** A producer ID and its initial epoch. */
export interface ProducerIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export class ProducerIds {
  readonly #broker: Submitter;
  #next = 0;
  #end = 0;
  /** The in-flight request for a new block of IDs, shared by all waiting callers. */
  #refill: Promise<void> | undefined;

  constructor(broker: Submitter) {
    this.#broker = broker;
  }

  /**
   * Allocates a producer ID that is unique in the cluster.
   *
   * @throws BellwetherError NO_LEADER if there is no controller, COMMIT_TIMEOUT.
   */
  async allocate(timeoutMs: number): Promise<ProducerIdentity> {
    const { clock } = this.#broker;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (this.#next === this.#end) {
      const leftMs = deadlineMs - clock.monotonicMs();
      if (leftMs <= 0) throw allocationTimeout();
      if (this.#refill === undefined) {
        this.#refill = this.#allocateBlock(leftMs).finally(() => (this.#refill = undefined));
        await this.#refill;
      } else await this.#join(this.#refill, leftMs);
    }
    const producerId = this.#next;
    this.#next += 1;
    return { producerId, producerEpoch: 0 };
  }

  /** Waits for another caller's request, which may have a later deadline. */
  #join(refill: Promise<void>, timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const cancel = this.#broker.clock.schedule(timeoutMs, () => reject(allocationTimeout()));
      refill.finally(cancel).then(resolve, reject);
    });
  }

  /**
   * Requests a new block of producer IDs from the controller. If the allocation commits after the request has timed
   * out, the allocated block is never used.
   */
  async #allocateBlock(timeoutMs: number): Promise<void> {
    const count = PRODUCER_ID_BLOCK_SIZE;
    const { result } = await appendCommand(this.#broker, { kind: 'takeProducerIds', count }, timeoutMs);
    const { firstProducerId } = result;
    invariant(
      firstProducerId !== undefined,
      'the result of takeProducerIds must include the first producer ID',
    );
    this.#next = firstProducerId;
    this.#end = firstProducerId + count;
  }
}

function allocationTimeout(): BellwetherError {
  return new BellwetherError('COMMIT_TIMEOUT', 'timed out while allocating a producer ID');
}
