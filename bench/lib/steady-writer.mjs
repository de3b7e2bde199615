/**
 * A client that continuously produces one record at a time. It stores the offset of every acknowledged record so
 * that the log can be verified afterwards.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BellwetherError } from '../../dist/src/client/index.js';
import { inTime } from './until.mjs';

/** Size of each record value in bytes. */
const VALUE_BYTES = 100;

/**
 * @typedef {object} Acknowledged
 * @property {number} number Sequence number contained in the record value.
 * @property {number} offset
 * @property {number} term
 * @property {number} atMs Time of the acknowledgement, from `performance.now()`.
 */

/**
 * @typedef {object} Failure
 * @property {number} atMs Time at which the call failed.
 * @property {string} reason
 * @property {string} outcome
 */

export class SteadyWriter {
  #client;
  #ref;
  /** @type {Acknowledged[]} */
  #acknowledged = [];
  /** @type {Failure[]} */
  #failures = [];
  /** @type {Set<number>} */
  #unknown = new Set();
  /** @type {Set<(acknowledged: Acknowledged) => void>} */
  #listeners = new Set();
  #stopped = false;
  /** @type {Promise<void>} */
  #running;

  /**
   * Starts producing.
   *
   * @param {import('../../dist/src/client/index.js').BellwetherClient} client
   * @param {import('../../dist/src/client/index.js').PartitionRef} ref The target partition. It must have no other
   * producers.
   */
  constructor(client, ref) {
    this.#client = client;
    this.#ref = ref;
    this.#running = this.#run();
    this.#running.catch(() => undefined); // `stop` and `next` report the rejection.
  }

  /**
   * The acknowledged records, oldest first.
   *
   * @returns {readonly Acknowledged[]}
   */
  get acknowledged() {
    return this.#acknowledged;
  }

  /**
   * The failed calls, oldest first.
   *
   * @returns {readonly Failure[]}
   */
  get failures() {
    return this.#failures;
  }

  /**
   * Resolves with the next acknowledgement for which `accept` returns true.
   *
   * @param {string} what
   * @param {(acknowledged: Acknowledged) => boolean} accept
   * @returns {Promise<Acknowledged>}
   */
  async next(what, accept) {
    /** @type {(acknowledged: Acknowledged) => void} */
    let look = () => undefined;
    /** @type {Promise<Acknowledged>} */
    const found = new Promise((resolve) => {
      look = (acknowledged) => {
        if (accept(acknowledged)) resolve(acknowledged);
      };
    });
    this.#listeners.add(look);
    try {
      return await inTime(what, Promise.race([found, this.#running.then(() => found)]));
    } finally {
      this.#listeners.delete(look);
    }
  }

  /**
   * Waits for `count` more acknowledgements.
   *
   * @param {number} count
   */
  async more(count) {
    const target = this.#acknowledged.length + count;
    await this.next(`${count} more records are acknowledged`, () => this.#acknowledged.length >= target);
  }

  async stop() {
    this.#stopped = true;
    await this.#running;
  }

  /**
   * Reads the whole partition and compares it with the acknowledged records. Call it after `stop`.
   *
   * @throws Error if an acknowledged record is not at its offset, or if the log contains a duplicate or unexpected
   * record.
   */
  async verify() {
    const found = await readAll(this.#client, this.#ref);
    const wrong = this.#acknowledged.filter(({ number, offset }) => found[offset] !== valueOf(number));
    if (wrong.length > 0) {
      const first = wrong[0];
      throw new Error(
        `${wrong.length} of ${this.#acknowledged.length} acknowledged records are not at their acknowledged ` +
          `offsets; the first is value ${first?.number} at offset ${first?.offset}`,
      );
    }
    const distinct = new Set(found);
    if (distinct.size !== found.length)
      throw new Error('the log contains a duplicate of a record that was sent only once');
    const unknownPresent = [...this.#unknown].filter((number) => distinct.has(valueOf(number))).length;
    const explained = this.#acknowledged.length + unknownPresent;
    if (found.length !== explained) {
      throw new Error(
        `the log contains ${found.length} records, but only ${explained} were acknowledged or had an unknown outcome`,
      );
    }
    return {
      acknowledged: this.#acknowledged.length,
      acknowledged_missing: 0,
      duplicates: 0,
      unknown_outcome: this.#unknown.size,
      unknown_outcome_present: unknownPresent,
    };
  }

  async #run() {
    for (let number = 0; !this.#stopped; number += 1) {
      const records = [{ value: Buffer.from(valueOf(number)) }];
      try {
        const { baseOffset, term } = await this.#client.produce(this.#ref, records);
        const acknowledged = { number, offset: baseOffset, term, atMs: performance.now() };
        this.#acknowledged.push(acknowledged);
        for (const listener of this.#listeners) listener(acknowledged);
      } catch (error) {
        // A write that is in flight during a fault fails. The error's outcome indicates whether it may have been
        // applied.
        if (!(error instanceof BellwetherError)) throw error;
        if (error.outcome !== 'NOT_APPLIED') this.#unknown.add(number);
        this.#failures.push({ atMs: performance.now(), reason: error.reason, outcome: error.outcome });
        await nextTurn(); // Yield to the event loop so that repeated failures cannot starve it.
      }
    }
  }
}

/** @param {number} number */
function valueOf(number) {
  return `value ${number} `.padEnd(VALUE_BYTES, '.');
}

/**
 * Returns all record values of the partition in offset order, and throws if the offsets have a gap.
 *
 * @param {import('../../dist/src/client/index.js').BellwetherClient} client
 * @param {import('../../dist/src/client/index.js').PartitionRef} ref
 */
async function readAll(client, ref) {
  const decoder = new TextDecoder();
  const values = [];
  for (;;) {
    const { records } = await client.fetch(ref, values.length, { maxRecords: 10_000 });
    if (records.length === 0) return values;
    for (const { offset, value } of records) {
      if (offset !== values.length)
        throw new Error(`offset gap: offset ${offset} follows ${values.length - 1}`);
      values.push(value === undefined ? '' : decoder.decode(value));
    }
  }
}
