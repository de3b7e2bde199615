/** Interfaces between the components of the simulated network, which keep them from importing each other. */

import type { InGroup, PeerEvents } from '../../src/broker/base/peer-port.js';
import type { Message } from '../../src/raft/messages.js';
import type { BrokerId, RaftGroupId } from '../../src/raft/types.js';
import type { Random } from './random.js';
import type { Owner, Scheduler } from './scheduler.js';
import type { Trace } from './trace.js';

/** The view of a broker process that the network needs. */
export interface Machine extends Owner {
  readonly id: BrokerId;
}

export type StreamKind = 'data' | 'heartbeat';

/** A connection from one endpoint to another. */
export interface Connection {
  readonly kind: StreamKind;
  readonly dialler: Endpoint;
  readonly listener: Endpoint;
  /**
   * Sends a message from the endpoint `by`. `receive` runs at the other endpoint if the connection is still open.
   * @param bytes Size of the message if it carries replication data.
   */
  send(by: Endpoint, receive: (events: PeerEvents) => void, bytes?: number): void;
  /**
   * Closes the connection from the endpoint `by`.
   * @param notifiesPeer False if the machine lost power, in which case the peer is not notified.
   */
  end(by: Endpoint, notifiesPeer: boolean): void;
}

/** A broker's network endpoint. */
export interface Endpoint {
  readonly process: Machine;
  /** The broker's event handlers. Undefined while the broker is not running. */
  readonly events: PeerEvents | undefined;
  holds(stream: Connection): boolean;
  streamEnded(stream: Connection): void;
  accept(stream: Connection): void;
  /** Records that this endpoint has started to use a stream. */
  registerStream(stream: Connection): void;
  /**
   * Returns whether the peer was disconnected after the stream was registered. Such a stream delivers no more
   * messages.
   */
  isCutOff(stream: Connection): boolean;
  /** Reports that the peer is reachable, so that pending reconnects skip their backoff. */
  peerReachable(peer: BrokerId): void;
  /** Reports outgoing Raft messages to the checkers and the trace. */
  recordSent(to: BrokerId, messages: readonly InGroup<Message>[]): void;
}

/** Callback for every Raft message that a broker sends. */
export type MessageWatcher = (from: Machine, to: BrokerId, group: RaftGroupId, message: Message) => void;

/** The network operations that endpoints and streams use. */
export interface NetworkPort {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly trace: Trace;
  readonly watch: MessageWatcher;
  readonly delayMs: number;
  readonly duplicates: number;
  readonly losses: number;
  readonly deliversStale: boolean;
  readonly poweredOff: ReadonlySet<BrokerId>;
  at(id: BrokerId): Endpoint | undefined;
  isLinkUp(from: BrokerId, to: BrokerId): boolean;
  refuses(from: BrokerId, to: BrokerId): boolean;
  whenRestored(from: BrokerId, to: BrokerId, run: () => void): void;
  whenPoweredOn(id: BrokerId, run: () => void): void;
  transitMs(from: BrokerId, to: BrokerId, bytes?: number): number;
  deliver(from: BrokerId, to: BrokerId, receive: (far: Endpoint, events: PeerEvents) => void): void;
}
