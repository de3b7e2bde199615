/**
 * A simulated operator that reassigns partitions, deletes records, changes retention, and adds, removes and
 * replaces brokers. It retries each broker change until the change completes, regardless of other faults.
 */

import type { ClusterState } from '../src/cluster/cluster-state.js';
import type { BrokerRegistration } from '../src/cluster/cluster-types.js';
import { BellwetherError } from '../src/errors/bellwether-error.js';
import type { BrokerId } from '../src/raft/types.js';
import type { Serve } from './client-port.js';
import { TOPIC } from './producers.js';
import type { Random } from './runtime/random.js';
import { alterRetention } from './alter-retention.js';
import type { Machine } from './machine.js';
import type { World } from './world.js';

/** Administrative operations that a run can enable. */
export const ADMIN_OPERATIONS = [
  'reassign',
  'cancelReassign',
  'deleteRecords',
  'alterRetention',
  'replaceBroker',
  'addBroker',
  'removeBroker',
] as const;

export type AdminOperation = (typeof ADMIN_OPERATIONS)[number];

/** Maximum number of brokers, including those being added. It is below the cluster limit in cluster-brokers.ts. */
const BROKERS_MAX = 6;
const REPLICAS_MAX = 5;
const TIMEOUT_MS = 2_000;
/** Interval between the operator's polls and retries. */
const PAUSE_MS = 150;
const ATTEMPTS_MAX = 4;

export class Operator {
  readonly #world: World;
  readonly #random: Random;
  /** Minimum number of replicas in a reassignment, so that a partition survives the disk losses of the run. */
  readonly #replicasMin: number;
  /** Number of broker changes in progress. */
  #busy = 0;

  constructor(world: World, replicasMin: number) {
    this.#world = world;
    this.#random = world.random.fork();
    this.#replicasMin = replicasMin;
  }

  get busy(): number {
    return this.#busy;
  }

  /** Starts an operation. Returns false if the operation does not apply in the current state. */
  begin(operation: AdminOperation): boolean {
    switch (operation) {
      case 'reassign':
        return this.#reassign();
      case 'cancelReassign':
        return this.#cancel();
      case 'deleteRecords':
        return this.#delete();
      case 'alterRetention':
        this.#trace('alter retention');
        this.#background(alterRetention(this.#world, this.#random));
        return true;
      case 'addBroker':
        return this.#add();
      case 'removeBroker':
        return this.#remove();
      case 'replaceBroker':
        return this.#replace();
    }
  }

  #reassign(): boolean {
    const brokers = this.#members().map(({ id }) => id);
    const most = Math.min(REPLICAS_MAX, brokers.length);
    if (most < this.#replicasMin) return false;
    const count = this.#random.between(this.#replicasMin, most + 1);
    const replicas: BrokerId[] = [];
    while (replicas.length < Math.floor(count)) {
      replicas.push(this.#random.pick(brokers.filter((id) => !replicas.includes(id))));
    }
    const partition = this.#random.below(this.#world.options.partitions);
    this.#trace(`reassign partition ${String(partition)} to ${replicas.join()}`);
    this.#background(
      this.#tryCall((service, caller, options) =>
        service.reassignPartition(caller, { topic: TOPIC, partition, replicas }, options),
      ),
    );
    return true;
  }

  #cancel(): boolean {
    const moving = [...this.#state().byGroup.values()].filter(({ target }) => target !== undefined);
    if (moving.length === 0) return false;
    const { topic, partition } = this.#random.pick(moving);
    this.#trace(`cancel the reassignment of ${topic}/${String(partition)}`);
    this.#background(
      this.#tryCall((service, caller, options) =>
        service.cancelReassignment(caller, { topic, partition }, options),
      ),
    );
    return true;
  }

  #delete(): boolean {
    const partition = this.#random.below(this.#world.options.partitions);
    const before = this.#random.below(this.#world.safety.knownEnd(partition).end + 1);
    this.#trace(`delete records of partition ${String(partition)} below offset ${String(before)}`);
    this.#background(this.#deleteBelow(partition, before));
    return true;
  }

  async #deleteBelow(partition: number, before: number): Promise<void> {
    const { safety, port } = this.#world;
    let via = this.#random.pick(this.#world.ids);
    safety.deletion(partition, before, false);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      try {
        await port.call(via, TIMEOUT_MS, (service, caller, options) =>
          service.deleteRecords(caller, { topic: TOPIC, partition, before }, options),
        );
        safety.deletion(partition, before, true);
        return;
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        via = error.leaderHint?.leader ?? this.#random.pick(this.#world.ids);
      }
    }
  }

  #add(): boolean {
    if (this.#world.ids.length >= BROKERS_MAX) return false;
    const machine = this.#world.addMachine();
    this.#trace(`add broker ${machine.id}`);
    if (this.#random.chance(0.3)) this.#world.boot(machine);
    this.#trackBrokerChange(this.#admit(machine));
    return true;
  }

  async #admit(machine: Machine): Promise<void> {
    const { id } = machine;
    for (;;) {
      const errorReason = await this.#tryCall((service, caller, options) =>
        service.addBroker(caller, { broker: id, peerAddress: `${id}:2` }, options),
      );
      if (errorReason === undefined || errorReason === 'BROKER_ALREADY_EXISTS') break;
      await this.#pause();
    }
    await this.#joined(machine);
    machine.joining = false;
  }

  /** Restarts the machine's broker as needed until it is running and registered with its current incarnation. */
  async #joined(machine: Machine): Promise<void> {
    for (;;) {
      const known = this.#registration(machine.id);
      const { incarnation, process } = machine;
      const isDown = process === undefined || process.failure !== undefined;
      const isKnown = known?.status === 'ACTIVE' && known.incarnation === incarnation;
      if (isKnown && !isDown) return;
      if (isDown && (isKnown || known?.status === 'JOINING')) {
        this.#world.kill(machine, false);
        this.#world.boot(machine);
      }
      await this.#pause();
    }
  }

  /** Removes a random broker, unless another removal is in progress or too few brokers would remain. */
  #remove(): boolean {
    const members = this.#members();
    const few = members.length <= Math.max(3, this.#replicasMin);
    if (few || this.#world.machines.some(({ leaving }) => leaving)) return false;
    const machine = this.#random.pick(members);
    this.#trace(`remove broker ${machine.id}`);
    machine.leaving = true;
    this.#trackBrokerChange(this.#decommission(machine));
    return true;
  }

  async #decommission(machine: Machine): Promise<void> {
    const { id } = machine;
    let isOutcomeUnknown = false;
    while (this.#registration(id) !== undefined) {
      const others = this.#world.ids.filter((other) => other !== id);
      const errorReason = await this.#tryCall(
        (service, caller, options) => service.removeBroker(caller, { broker: id }, options),
        others,
      );
      if (errorReason === 'BROKER_CHANGE_REFUSED') {
        // The rejection may be based on stale metadata, and an earlier request may already have started the
        // removal.
        const status = this.#registration(id)?.status;
        if (status !== undefined && status !== 'REMOVING') {
          if (isOutcomeUnknown) this.#background(this.#retireOnceGone(machine));
          else machine.leaving = false;
          return;
        }
        await this.#shrinkAssignments(id);
      } else if (errorReason !== undefined) isOutcomeUnknown = true;
      await this.#pause();
    }
    this.#world.retire(machine, this.#random.chance(0.5));
  }

  /**
   * Retires the machine if its broker is eventually removed. A request with an unknown outcome can still be applied
   * after a later request was rejected.
   */
  async #retireOnceGone(machine: Machine): Promise<void> {
    while (this.#registration(machine.id) !== undefined) await this.#pause();
    this.#world.retire(machine, this.#random.chance(0.5));
  }

  /**
   * Unblocks a broker's removal by dropping it from the replica assignments that include it. A partition keeps at
   * least `#replicasMin` replicas, because with two replicas the next disk loss would break its quorum.
   */
  async #shrinkAssignments(id: BrokerId): Promise<void> {
    for (const { topic, partition, target, replicas } of this.#state().byGroup.values()) {
      const rest = (target ?? replicas).filter((each) => each !== id);
      if (rest.length === (target ?? replicas).length || rest.length < this.#replicasMin) continue;
      const move = { topic, partition, replicas: rest };
      await this.#tryCall((service, caller, options) => service.reassignPartition(caller, move, options));
    }
  }

  /**
   * Replaces the broker whose disk is lost. If no disk is lost, wipes a random broker's disk and replaces that
   * broker.
   */
  #replace(): boolean {
    const lost = this.#world.machines.find((each) => each.lost !== undefined);
    const machine = lost ?? this.#random.pick(this.#world.machines);
    if (machine.replacing || machine.leaving || machine.joining) return false;
    if (lost === undefined && !this.#world.canLoseDisk(machine)) return false;
    this.#trace(`replace broker ${machine.id}`);
    this.#world.kill(machine, true);
    this.#world.wipe(machine);
    machine.replacing = true;
    machine.joins = true;
    this.#trackBrokerChange(this.#completeReplacement(machine));
    return true;
  }

  async #completeReplacement(machine: Machine): Promise<void> {
    const { id } = machine;
    const lost = this.#registration(id)?.incarnation;
    for (;;) {
      const others = this.#world.ids.filter((other) => other !== id);
      const errorReason = await this.#tryCall(
        (service, caller, options) => service.replaceBroker(caller, { broker: id }, options),
        others,
      );
      // An earlier request may have succeeded without a response. Retries are then rejected, so also check the
      // metadata.
      const known = this.#registration(id);
      if (errorReason === undefined || known?.status !== 'ACTIVE' || known.incarnation !== lost) break;
      await this.#pause();
    }
    // Sometimes start the broker too early, so that the cluster rejects it.
    if (this.#random.chance(0.3) && machine.process === undefined) this.#world.boot(machine);
    await this.#joined(machine);
    machine.lost = undefined;
    machine.replacing = false;
  }

  /** Returns the machines whose brokers are active and can be assigned replicas. */
  #members(): Machine[] {
    const state = this.#state();
    return this.#world.machines.filter(
      ({ id, lost, leaving, removed, joining, replacing }) =>
        lost === undefined &&
        ![leaving, removed, joining, replacing].includes(true) &&
        state.brokers.get(id)?.status === 'ACTIVE',
    );
  }

  /** Returns the latest committed cluster metadata, even if no broker that has it is running. */
  #state(): ClusterState {
    return this.#world.observer.machines.cluster;
  }

  #registration(id: BrokerId): BrokerRegistration | undefined {
    return this.#state().brokers.get(id);
  }

  /** Sends a request to a random broker. Resolves with the error reason, or with undefined on success. */
  async #tryCall(
    act: Serve<void>,
    brokers: readonly BrokerId[] = this.#world.ids,
  ): Promise<string | undefined> {
    try {
      await this.#world.port.call(this.#random.pick(brokers), TIMEOUT_MS, act);
      return undefined;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      const { reason, message } = error;
      this.#trace(`request failed: ${reason} ${message}`);
      return reason;
    }
  }

  #pause(): Promise<void> {
    return this.#world.port.sleep(PAUSE_MS);
  }

  #trackBrokerChange(work: Promise<void>): void {
    this.#busy += 1;
    this.#background(
      work.then(() => {
        this.#busy -= 1;
      }),
    );
  }

  #background(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.#world.fail(error));
  }

  #trace(text: string): void {
    this.#world.trace.line(() => `ADMIN ${text}`);
  }
}
