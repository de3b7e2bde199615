/**
 * The other brokers at present: those that this broker keeps links to, and those that it admits.
 *
 * Brokers come and go by the cluster metadata. Before that is known there are the brokers of the first
 * start, or, for one that joins an existing cluster, those that it was told to dial. A broker may be
 * behind: it then takes the word of a peer whose metadata is newer, until its own has got that far.
 *
 * A broker that comes back elsewhere says so when it dials: it is reached there before the metadata has it, as
 * without that there may be no quorum to enter it. So nobody may speak for a broker that still answers where it
 * was: a copy of its data folder would vote a second time.
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import type { BrokerRegistration } from '../../cluster/cluster-types.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerId } from '../../raft/types.js';
import type { BrokerOptions } from '../base/broker-options.js';
import type { Clock } from '../base/clock.js';
import type { ClusterHost } from '../metadata/cluster-host.js';
import type { Heartbeats, Liveness } from './liveness.js';
import type { OutsideAddresses, PeerIdentity, PeerTransport, Refusal } from '../base/peer-port.js';

/** Peers that are newer than the own metadata, at a time. */
const UNREGISTERED_MAX = 64;

export interface PeersView {
  readonly self: BrokerId;
  /** The voters that group 0 was made with; empty for a broker that joins. */
  readonly bootstrap: readonly BrokerId[];
  /** Those of them that have not been removed since, registered or not. */
  readonly initialBrokers: () => readonly BrokerId[];
  /** Peer addresses that this broker was told at its start. */
  readonly addressBook: ReadonlyMap<BrokerId, string>;
  readonly state: () => ClusterState;
  /** Index up to which `state` has taken in the log of group 0. */
  readonly metadataIndex: () => number;
  /** The error for a question that only an up-to-date broker can answer; undefined when this one is. */
  readonly unsure: () => BellwetherError | undefined;
  /** Runs it in a turn of its own. */
  readonly defer: (run: () => void) => void;
  /** Begins to dial a peer, or takes over where it is to be dialled. */
  connect(peer: BrokerId, addresses: readonly string[]): void;
  /** Ends all streams with a peer, in both directions. */
  disconnect(peer: BrokerId): void;
  /** The heartbeats of the link to a peer; undefined while that is down. */
  heartbeats(peer: BrokerId): Heartbeats | undefined;
}

interface Peer {
  /** Incarnation that the metadata named last; empty for none. */
  readonly registered: string;
  readonly addresses: readonly string[];
}

interface Problem {
  readonly refusal: Refusal;
  readonly text: string;
}

/** What a broker that was admitted last said of itself, and may have streams open. */
interface Met {
  readonly incarnation: string;
  readonly featureLevel: number;
  readonly address: string;
  readonly kafkaAddress: string;
  readonly outside: OutsideAddresses | undefined;
}

/** A process that speaks for a broker while another one answers where the broker was. */
interface Double {
  readonly address: string;
  /** The last heartbeat that was sent to the other one before. */
  readonly heartbeat: number;
}

export class Peers {
  readonly #view: PeersView;
  readonly #peers = new Map<BrokerId, Peer>();
  /** Peers that have learned more of the metadata than this broker: up to which index. */
  readonly #unregistered = new Map<BrokerId, number>();
  readonly #met = new Map<BrokerId, Met>();
  readonly #doubles = new Map<BrokerId, Double>();
  /** Brokers that the metadata has named at some time. */
  readonly #seen = new Set<BrokerId>();
  #started = false;
  #planned = false;

  constructor(view: PeersView) {
    this.#view = view;
  }

  /** All other brokers, as far as they are known. */
  get ids(): readonly BrokerId[] {
    return [...this.#peers.keys()];
  }

  /** HOST:PORT at which Kafka's clients reach a peer; empty where that is not known, or it does not listen for them. */
  kafkaAddress(peer: BrokerId): string {
    return this.#met.get(peer)?.kafkaAddress ?? '';
  }

  /** Where clients outside of the brokers' network reach a peer; undefined where that is not known. */
  outside(peer: BrokerId): OutsideAddresses | undefined {
    return this.#met.get(peer)?.outside;
  }

  /** Peers that are heard and stand elsewhere in the metadata than they say: as they should stand there. */
  moved(): BrokerRegistration[] {
    return [...this.#view.state().brokers.values()].flatMap((known) => {
      const { incarnation, address = '' } = this.#met.get(known.id) ?? {};
      const isMoved = address !== '' && address !== known.peerAddress && incarnation === known.incarnation;
      const isHeard = this.#view.heartbeats(known.id) !== undefined;
      return isMoved && isHeard ? [{ ...known, peerAddress: address }] : [];
    });
  }

  /** Begins to keep links. */
  start(): void {
    this.#started = true;
    this.#compare();
  }

  /** The metadata may name other brokers now. Looks in a turn of its own, once for many changes. */
  changed(): void {
    if (!this.#started || this.#planned) return;
    this.#planned = true;
    this.#view.defer(() => {
      this.#planned = false;
      this.#compare();
    });
  }

  /** @throws BellwetherError CLUSTER_MISMATCH; or NO_LEADER or CONNECTION_FAILED while this broker cannot tell. */
  admit(peer: PeerIdentity): void {
    const { broker, clusterId, incarnation, peerAddress: address } = peer;
    const problem = this.#problemWith(peer) ?? this.#doubleOf(peer);
    if (problem !== undefined) {
      throw new BellwetherError('CLUSTER_MISMATCH', problem.text, {
        metadata: { broker, cluster_id: clusterId, incarnation, refusal: problem.refusal },
      });
    }
    const hasMoved = this.#met.get(broker)?.address !== address;
    const { featureLevel, kafkaAddress, outside } = peer;
    this.#met.set(broker, { incarnation, featureLevel, address, kafkaAddress, outside });
    const isUnregistered = this.#isNewer(peer) && this.#unregistered.size < UNREGISTERED_MAX;
    if (isUnregistered) this.#unregistered.set(broker, peer.metadataIndex);
    if (isUnregistered || hasMoved) this.changed();
  }

  #problemWith(peer: PeerIdentity): Problem | undefined {
    const { self, state } = this.#view;
    const { broker, clusterId, incarnation } = peer;
    const unknown = {
      refusal: 'UNKNOWN',
      text: `broker ${broker} is not one of the peers of ${self}`,
    } as const;
    if (broker === self) return unknown;
    const own = state().clusterId;
    if (clusterId !== '' && own !== '' && clusterId !== own) {
      const text = `broker ${broker} is of cluster ${clusterId}, ${self} of ${own}`;
      return { refusal: 'OTHER_CLUSTER', text };
    }
    const { featureLevel } = state();
    if (peer.featureLevel < featureLevel) {
      const text =
        `broker ${broker} (release ${peer.version}) knows feature level ${String(peer.featureLevel)}, ` +
        `and the cluster is at level ${String(featureLevel)}`;
      return { refusal: 'OLD_RELEASE', text };
    }
    if (this.#isNewer(peer)) return undefined;
    const registered = state().brokers.get(broker);
    if (registered === undefined) {
      if (this.#wasRemoved(broker)) {
        return { refusal: 'REMOVED', text: `broker ${broker} was removed from the cluster` };
      }
      if (this.#assumed().includes(broker)) return undefined;
      const unsure = this.#view.unsure();
      if (unsure !== undefined) throw unsure;
      return unknown;
    }
    const other = registered.incarnation !== '' && registered.incarnation !== incarnation;
    return other
      ? { refusal: 'OTHER_DISK', text: `broker ${broker} came back with another disk` }
      : undefined;
  }

  /**
   * A process that has just taken the place of another may be heard before the end of that one is noticed. But
   * when the other one answers what it was asked later, there are two.
   */
  #doubleOf({ broker, peerAddress: address }: PeerIdentity): Problem | undefined {
    const known = this.#met.get(broker);
    if (known === undefined || known.address === address) return undefined;
    const heartbeats = this.#view.heartbeats(broker);
    if (heartbeats === undefined) {
      this.#doubles.delete(broker);
      return undefined;
    }
    const text = `broker ${broker} runs at ${known.address} already`;
    const double = this.#doubles.get(broker);
    if (double?.address === address && heartbeats.confirmed > double.heartbeat) {
      return { refusal: 'RUNS_ELSEWHERE', text };
    }
    if (double?.address !== address) this.#doubles.set(broker, { address, heartbeat: heartbeats.sent });
    throw new BellwetherError('CONNECTION_FAILED', text, { metadata: { broker } });
  }

  /** It has learned of changes that this broker has not, perhaps that of who the brokers are. */
  #isNewer(peer: PeerIdentity): boolean {
    return peer.metadataIndex > this.#view.metadataIndex();
  }

  #wasRemoved(broker: BrokerId): boolean {
    const { bootstrap, initialBrokers, state } = this.#view;
    if (state().brokers.has(broker)) return false;
    return this.#seen.has(broker) || (bootstrap.includes(broker) && !initialBrokers().includes(broker));
  }

  /** Brokers that need not be registered. One that joins knows all that came before it once it finds itself. */
  #assumed(): readonly BrokerId[] {
    const { bootstrap, initialBrokers, addressBook, self, state } = this.#view;
    if (bootstrap.length > 0) return initialBrokers();
    return state().brokers.has(self) ? [] : [...addressBook.keys()];
  }

  #compare(): void {
    const { self, state, metadataIndex } = this.#view;
    const registered = state().brokers;
    for (const id of registered.keys()) this.#seen.add(id);
    const known = metadataIndex();
    const caughtUpWith = new Set<BrokerId>();
    for (const [id, metadataIndex] of this.#unregistered) if (metadataIndex <= known) caughtUpWith.add(id);
    for (const id of caughtUpWith) this.#unregistered.delete(id);
    const assumed = this.#assumed().filter((id) => !this.#wasRemoved(id));
    const wanted = new Set([...registered.keys(), ...assumed, ...this.#unregistered.keys()]);
    wanted.delete(self);
    // One that joined as the feature level rose has to introduce itself again, and is refused.
    for (const [id, { featureLevel }] of this.#met) if (featureLevel < state().featureLevel) this.#drop(id);
    // Also whoever was admitted, and has streams open towards this broker, without ever being dialled.
    for (const id of new Set([...this.#peers.keys(), ...this.#met.keys()])) {
      if (!wanted.has(id)) this.#drop(id);
    }
    for (const id of wanted) this.#keep(id, caughtUpWith.has(id));
  }

  #keep(id: BrokerId, caughtUp: boolean): void {
    const registered = this.#view.state().brokers.get(id)?.incarnation ?? '';
    const before = this.#peers.get(id)?.registered;
    // Of a peer that knows more than this broker the metadata says nothing yet.
    if ((registered !== before || caughtUp) && !this.#unregistered.has(id)) {
      if (isAnother(this.#met.get(id)?.incarnation, before ?? '', registered)) this.#drop(id);
    }
    const addresses = this.#addresses(id);
    const kept = this.#peers.get(id);
    this.#peers.set(id, { registered, addresses });
    if (kept === undefined || !same(kept.addresses, addresses)) this.#view.connect(id, addresses);
  }

  #drop(id: BrokerId): void {
    this.#peers.delete(id);
    this.#met.delete(id);
    this.#doubles.delete(id);
    this.#view.disconnect(id);
  }

  /** Where a peer may be: as it says in the metadata, as this broker was told, as the peer said itself. */
  #addresses(id: BrokerId): readonly string[] {
    const { state, addressBook } = this.#view;
    const candidates = [
      state().brokers.get(id)?.peerAddress,
      addressBook.get(id),
      this.#met.get(id)?.address,
    ].filter((address): address is string => address !== undefined && address !== '');
    return [...new Set(candidates)];
  }
}

/** True when the streams may be those of another disk than the registered one (I21). */
function isAnother(met: string | undefined, before: string, registered: string): boolean {
  if (registered === '') return before !== '';
  return met === undefined ? before !== '' && before !== registered : met !== registered;
}

function same(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((each, i) => each === b[i]);
}

export interface PeersParts {
  readonly options: BrokerOptions;
  readonly clock: Clock;
  readonly transport: PeerTransport;
  readonly liveness: Liveness;
  readonly cluster: ClusterHost;
  readonly isServing: () => boolean;
  readonly unsure: PeersView['unsure'];
}

/** The peers of a broker, with their links. */
export function peersOf({ options, clock, transport, liveness, cluster, ...broker }: PeersParts): Peers {
  return new Peers({
    self: options.id,
    bootstrap: options.bootstrap,
    initialBrokers: () => options.bootstrap.filter((id) => cluster.members?.includes(id) ?? true),
    addressBook: options.peerAddresses,
    state: () => cluster.state,
    metadataIndex: () => cluster.appliedIndex,
    unsure: broker.unsure,
    defer: (run) => {
      clock.defer(() => {
        if (broker.isServing()) run();
      });
    },
    connect: (peer, addresses) => {
      liveness.add(peer);
      if (addresses.length > 0) transport.connect(peer, addresses);
    },
    disconnect: (peer) => {
      transport.disconnect(peer);
      liveness.remove(peer);
    },
    heartbeats: (peer) => liveness.heartbeats(peer),
  });
}
