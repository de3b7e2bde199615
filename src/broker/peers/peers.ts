/**
 * Manages this broker's peers. The broker connects to its peers and accepts connections from them.
 *
 * The cluster metadata defines the set of peers. Until the metadata is available, the peers are the cluster's
 * initial brokers. A broker that joins an existing cluster uses its configured peer addresses instead. A peer with
 * newer metadata is accepted provisionally, until this broker has caught up to that peer's metadata index.
 *
 * A broker that restarts at a new address advertises the address when it connects. The new address is used before
 * it is registered, because registration may need that broker for a quorum. A second process with the same broker
 * ID is rejected while the original process still responds. Otherwise, a copied data directory could vote twice.
 */

import type { ClusterState } from '../../cluster/cluster-state.js';
import type { BrokerRegistration } from '../../cluster/cluster-types.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerId } from '../../raft/types.js';
import type { BrokerOptions } from '../base/broker-options.js';
import type { Clock } from '../base/clock.js';
import type { ClusterHost } from '../metadata/cluster-host.js';
import type { Heartbeats, Liveness } from './liveness.js';
import type {
  ExternalAddresses,
  PeerIdentity,
  PeerTransport,
  PeerRejectionReason,
} from '../base/peer-port.js';

/**
 * Maximum number of provisional peers. An unregistered peer is accepted provisionally if its metadata is newer than
 * this broker's metadata.
 */
const UNREGISTERED_MAX = 64;

export interface PeersView {
  readonly self: BrokerId;
  /** Initial voters of the metadata group. Empty for a broker that joins an existing cluster. */
  readonly bootstrap: readonly BrokerId[];
  /**
   * Returns the cluster's initial brokers, excluding removed brokers. The result includes brokers that have not
   * registered yet.
   */
  readonly initialBrokers: () => readonly BrokerId[];
  /** Peer addresses from this broker's startup configuration. */
  readonly addressBook: ReadonlyMap<BrokerId, string>;
  readonly state: () => ClusterState;
  /** Returns the last metadata log index that has been applied to `state`. */
  readonly metadataIndex: () => number;
  /** Returns an error if this broker's metadata may be stale, or undefined if the metadata is current. */
  readonly staleMetadataError: () => BellwetherError | undefined;
  /** Runs a function in a later event loop iteration. */
  readonly defer: (run: () => void) => void;
  /** Starts connecting to a peer, or updates its addresses. */
  connect(peer: BrokerId, addresses: readonly string[]): void;
  /** Closes all inbound and outbound streams of a peer. */
  disconnect(peer: BrokerId): void;
  /** Returns the heartbeat sequence numbers of the link to a peer, or undefined if the link is down. */
  heartbeats(peer: BrokerId): Heartbeats | undefined;
}

interface Peer {
  /** The peer's last registered incarnation, or an empty string if no incarnation is registered. */
  readonly registered: string;
  readonly addresses: readonly string[];
}

interface Problem {
  readonly refusal: PeerRejectionReason;
  readonly text: string;
}

/**
 * The identity that a peer advertised when this broker last accepted its connection. The peer may have open streams
 * to this broker.
 */
interface AdmittedPeer {
  readonly incarnation: string;
  readonly featureLevel: number;
  readonly address: string;
  readonly kafkaAddress: string;
  readonly outside: ExternalAddresses | undefined;
}

/** A second process that uses a broker's ID while the original process still appears to be alive. */
interface DuplicateProcess {
  readonly address: string;
  /** Sequence number of the last heartbeat sent to the original process before the duplicate connected. */
  readonly heartbeat: number;
}

export class Peers {
  readonly #view: PeersView;
  readonly #peers = new Map<BrokerId, Peer>();
  /** Metadata index of each peer that has newer metadata than this broker. */
  readonly #unregistered = new Map<BrokerId, number>();
  readonly #admitted = new Map<BrokerId, AdmittedPeer>();
  readonly #duplicates = new Map<BrokerId, DuplicateProcess>();
  /** Brokers that have appeared in the cluster metadata at any time. */
  readonly #seen = new Set<BrokerId>();
  #started = false;
  #updateScheduled = false;

  constructor(view: PeersView) {
    this.#view = view;
  }

  /** IDs of all known peers. */
  get ids(): readonly BrokerId[] {
    return [...this.#peers.keys()];
  }

  /**
   * Returns a peer's advertised address (HOST:PORT) for Kafka clients. Returns an empty string if the address is
   * unknown or the peer has no Kafka listener.
   */
  kafkaAddress(peer: BrokerId): string {
    return this.#admitted.get(peer)?.kafkaAddress ?? '';
  }

  /**
   * Returns a peer's advertised addresses for clients outside the brokers' network. Returns undefined if the
   * addresses are unknown.
   */
  outside(peer: BrokerId): ExternalAddresses | undefined {
    return this.#admitted.get(peer)?.outside;
  }

  /**
   * Returns updated registrations for the connected peers whose advertised address differs from the cluster
   * metadata.
   */
  moved(): BrokerRegistration[] {
    return [...this.#view.state().brokers.values()].flatMap((known) => {
      const { incarnation, address = '' } = this.#admitted.get(known.id) ?? {};
      const isMoved = address !== '' && address !== known.peerAddress && incarnation === known.incarnation;
      const isConnected = this.#view.heartbeats(known.id) !== undefined;
      return isMoved && isConnected ? [{ ...known, peerAddress: address }] : [];
    });
  }

  /** Starts connecting to peers. */
  start(): void {
    this.#started = true;
    this.#reconcile();
  }

  /**
   * Schedules an update of the peer set after a metadata change. Multiple changes are coalesced into one update.
   */
  changed(): void {
    if (!this.#started || this.#updateScheduled) return;
    this.#updateScheduled = true;
    this.#view.defer(() => {
      this.#updateScheduled = false;
      this.#reconcile();
    });
  }

  /**
   * Validates and records the identity of a connecting peer.
   *
   * @throws BellwetherError CLUSTER_MISMATCH if the peer is rejected.
   * @throws BellwetherError NO_LEADER or CONNECTION_FAILED if this broker cannot validate the peer yet.
   */
  admit(peer: PeerIdentity): void {
    const { broker, clusterId, incarnation, peerAddress: address } = peer;
    const problem = this.#problemWith(peer) ?? this.#checkDuplicate(peer);
    if (problem !== undefined) {
      throw new BellwetherError('CLUSTER_MISMATCH', problem.text, {
        metadata: { broker, cluster_id: clusterId, incarnation, refusal: problem.refusal },
      });
    }
    const hasMoved = this.#admitted.get(broker)?.address !== address;
    const { featureLevel, kafkaAddress, outside } = peer;
    this.#admitted.set(broker, { incarnation, featureLevel, address, kafkaAddress, outside });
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
      const text = `broker ${broker} belongs to cluster ${clusterId}, but ${self} belongs to cluster ${own}`;
      return { refusal: 'OTHER_CLUSTER', text };
    }
    const { featureLevel } = state();
    if (peer.featureLevel < featureLevel) {
      const text =
        `broker ${broker} (release ${peer.version}) supports feature level ${String(peer.featureLevel)}, ` +
        `but the cluster is at level ${String(featureLevel)}`;
      return { refusal: 'OLD_RELEASE', text };
    }
    if (this.#isNewer(peer)) return undefined;
    const registered = state().brokers.get(broker);
    if (registered === undefined) {
      if (this.#wasRemoved(broker)) {
        return { refusal: 'REMOVED', text: `broker ${broker} was removed from the cluster` };
      }
      if (this.#assumed().includes(broker)) return undefined;
      const staleMetadataError = this.#view.staleMetadataError();
      if (staleMetadataError !== undefined) throw staleMetadataError;
      return unknown;
    }
    const other = registered.incarnation !== '' && registered.incarnation !== incarnation;
    return other
      ? { refusal: 'OTHER_DISK', text: `broker ${broker} was restarted with a different data directory` }
      : undefined;
  }

  /**
   * Detects two processes that use the same broker ID. A restarted broker may connect before the exit of its old
   * process is detected, so the new process first receives a retriable error. The new process is rejected as a
   * duplicate only if the old process acknowledges a later heartbeat.
   */
  #checkDuplicate({ broker, peerAddress: address }: PeerIdentity): Problem | undefined {
    const known = this.#admitted.get(broker);
    if (known === undefined || known.address === address) return undefined;
    const heartbeats = this.#view.heartbeats(broker);
    if (heartbeats === undefined) {
      this.#duplicates.delete(broker);
      return undefined;
    }
    const text = `broker ${broker} is already running at ${known.address}`;
    const duplicate = this.#duplicates.get(broker);
    if (duplicate?.address === address && heartbeats.confirmed > duplicate.heartbeat) {
      return { refusal: 'RUNS_ELSEWHERE', text };
    }
    if (duplicate?.address !== address) this.#duplicates.set(broker, { address, heartbeat: heartbeats.sent });
    throw new BellwetherError('CONNECTION_FAILED', text, { metadata: { broker } });
  }

  /**
   * Returns whether the peer has newer metadata than this broker. Newer metadata may include added or removed
   * brokers.
   */
  #isNewer(peer: PeerIdentity): boolean {
    return peer.metadataIndex > this.#view.metadataIndex();
  }

  #wasRemoved(broker: BrokerId): boolean {
    const { bootstrap, initialBrokers, state } = this.#view;
    if (state().brokers.has(broker)) return false;
    return this.#seen.has(broker) || (bootstrap.includes(broker) && !initialBrokers().includes(broker));
  }

  /**
   * Returns the brokers that are accepted as peers without a registration. A joining broker accepts its configured
   * peers only until its own registration is applied. At that point, its metadata includes all existing brokers.
   */
  #assumed(): readonly BrokerId[] {
    const { bootstrap, initialBrokers, addressBook, self, state } = this.#view;
    if (bootstrap.length > 0) return initialBrokers();
    return state().brokers.has(self) ? [] : [...addressBook.keys()];
  }

  #reconcile(): void {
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
    // Disconnect peers that do not support the active feature level. These peers connected before the level was
    // raised, and are rejected when they reconnect.
    for (const [id, { featureLevel }] of this.#admitted)
      if (featureLevel < state().featureLevel) this.#drop(id);
    // Include peers that have only inbound streams to this broker.
    for (const id of new Set([...this.#peers.keys(), ...this.#admitted.keys()])) {
      if (!wanted.has(id)) this.#drop(id);
    }
    for (const id of wanted) this.#ensureConnected(id, caughtUpWith.has(id));
  }

  #ensureConnected(id: BrokerId, caughtUp: boolean): void {
    const registered = this.#view.state().brokers.get(id)?.incarnation ?? '';
    const before = this.#peers.get(id)?.registered;
    // Skip the incarnation check for a peer with newer metadata, because the local registration may be outdated.
    if ((registered !== before || caughtUp) && !this.#unregistered.has(id)) {
      if (isOtherIncarnation(this.#admitted.get(id)?.incarnation, before ?? '', registered)) this.#drop(id);
    }
    const addresses = this.#addresses(id);
    const existing = this.#peers.get(id);
    this.#peers.set(id, { registered, addresses });
    if (existing === undefined || !same(existing.addresses, addresses)) this.#view.connect(id, addresses);
  }

  #drop(id: BrokerId): void {
    this.#peers.delete(id);
    this.#admitted.delete(id);
    this.#duplicates.delete(id);
    this.#view.disconnect(id);
  }

  /** Returns the addresses to try for a peer, in this order: registered, configured, advertised. */
  #addresses(id: BrokerId): readonly string[] {
    const { state, addressBook } = this.#view;
    const candidates = [
      state().brokers.get(id)?.peerAddress,
      addressBook.get(id),
      this.#admitted.get(id)?.address,
    ].filter((address): address is string => address !== undefined && address !== '');
    return [...new Set(candidates)];
  }
}

/**
 * Returns whether a peer's open streams may belong to an incarnation other than its registered incarnation (I21).
 */
function isOtherIncarnation(admitted: string | undefined, before: string, registered: string): boolean {
  if (registered === '') return before !== '';
  return admitted === undefined ? before !== '' && before !== registered : admitted !== registered;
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
  readonly staleMetadataError: PeersView['staleMetadataError'];
}

/** Creates a broker's peer set and wires it to the transport and the failure detector. */
export function peersOf({ options, clock, transport, liveness, cluster, ...broker }: PeersParts): Peers {
  return new Peers({
    self: options.id,
    bootstrap: options.bootstrap,
    initialBrokers: () => options.bootstrap.filter((id) => cluster.members?.includes(id) ?? true),
    addressBook: options.peerAddresses,
    state: () => cluster.state,
    metadataIndex: () => cluster.appliedIndex,
    staleMetadataError: broker.staleMetadataError,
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
