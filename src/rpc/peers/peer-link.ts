/** Both streams to one peer, each on its own connection: entries on one; heartbeats and votes on the other. */

import type {
  AppendEntriesRequest,
  AppendEntriesResponse,
  HeartbeatRequest,
  HeartbeatResponse,
  RaftServiceClient,
  Sender,
} from '../../../gen/bellwether/raft/v1/raft_service.js';
import { LIMITS } from '../../broker/base/limits.js';
import type { InGroup, LeaderAnnouncement, PeerEvents } from '../../broker/base/peer-port.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Replication } from '../../raft/messages.js';
import type { BrokerId } from '../../raft/types.js';
import type { Tls } from '../../security/tls.js';
import { type AppendCall, dialAppends } from './append-call.js';
import { announcementToWire, identityOf, senderOf } from './convert-raft.js';
import { repliesFromWire, replicationToWire } from './convert-snapshot.js';
import { HeartbeatCall } from './heartbeat-call.js';
import { PeerStream } from './peer-stream.js';

/** What OpenSSL, Node and other brokers write where two do not trust each other, or only one speaks TLS. */
const TLS_PROBLEM = /certificate|SSL routines/;

export interface LinkSecurity {
  /** Left out: peers are dialled without TLS. */
  readonly tls?: Tls | undefined;
  /** Told why a peer cannot be reached for want of trust. */
  readonly onWarning?: (text: string) => void;
}

export class PeerLink {
  readonly #peer: BrokerId;
  readonly #events: PeerEvents;
  #addresses: readonly string[];
  #warnedMs = -Infinity;
  readonly #data: PeerStream<AppendEntriesRequest, AppendEntriesResponse, AppendCall>;
  readonly #heartbeats: PeerStream<HeartbeatRequest, HeartbeatResponse, HeartbeatCall>;

  constructor(
    peer: BrokerId,
    addresses: readonly string[],
    events: PeerEvents,
    { tls, onWarning }: LinkSecurity = {},
  ) {
    this.#peer = peer;
    this.#events = events;
    this.#addresses = addresses;
    const onRefused = (error: BellwetherError): void => {
      // While a cluster moves to TLS, those that have not moved are tried without it next.
      const isAwaited = tls?.allowsPlaintext === true;
      if (!isAwaited && TLS_PROBLEM.test(error.message)) this.#warn(error, onWarning);
      if (error.reason !== 'CLUSTER_MISMATCH') return;
      // Another broker may be at an address that the peer has left: that is no word of the peer.
      const isAnotherBroker = error.metadata['meant'] !== undefined && this.#addresses.length > 1;
      if (!isAnotherBroker) events.refusedByPeer(peer, error);
    };
    this.#data = new PeerStream({
      addresses,
      tls,
      dial: dialAppends,
      hello: (): AppendEntriesRequest => ({
        sender: this.#sender,
        appends: [],
        announcements: [],
        snapshots: [],
      }),
      admits: ({ sender }) => this.#isPeer(sender),
      onOpened: () => {
        events.dataStreamOpened(peer);
      },
      onMessage: (response) => {
        this.#takeReplies(response);
      },
      onClosed: () => {
        events.dataStreamClosed(peer);
      },
    });
    this.#heartbeats = new PeerStream({
      addresses,
      tls,
      dial: (address, security) => new HeartbeatCall(address, security),
      hello: (): HeartbeatRequest => ({ sender: this.#sender, sequence: 0 }),
      admits: ({ sender }) => this.#isPeer(sender),
      onOpened: () => {
        events.heartbeatStreamOpened(peer);
      },
      onRenewing: () => {
        events.heartbeatStreamRenewing(peer);
      },
      onMessage: ({ confirmedSequence }) => {
        events.heartbeatConfirmed(peer, confirmedSequence);
      },
      onClosed: () => {
        events.heartbeatStreamClosed(peer);
      },
      onRefused,
    });
  }

  /** Where the peer may be reached. */
  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /** What waits for the peer to take it. */
  get queuedBytes(): number {
    return (this.#data.call?.bufferedBytes ?? 0) + (this.#heartbeats.call?.bufferedBytes ?? 0);
  }

  start(): void {
    this.#data.start();
    this.#heartbeats.start();
  }

  /** Where the peer may be from now on; open streams stay. */
  setAddresses(addresses: readonly string[]): void {
    this.#addresses = addresses;
    this.#data.setAddresses(addresses);
    this.#heartbeats.setAddresses(addresses);
  }

  /** The peer was heard: whatever waits before dialling again need not. */
  kick(): void {
    this.#data.kick();
    this.#heartbeats.kick();
  }

  close(): void {
    this.#data.close();
    this.#heartbeats.close();
  }

  sendAppends(appends: readonly InGroup<Replication>[], announcements: readonly LeaderAnnouncement[]): void {
    this.#data.call?.send({
      sender: undefined,
      ...replicationToWire(appends),
      announcements: announcements.map(announcementToWire),
    });
  }

  sendHeartbeat(sequence: number): void {
    this.#heartbeats.call?.send({ sender: undefined, sequence });
  }

  /** The connection of `spent`, a client for unary calls, can carry no more of them. */
  renewClient(spent: RaftServiceClient): void {
    this.#heartbeats.call?.renewClient(spent);
  }

  /** For unary calls. @throws BellwetherError CONNECTION_FAILED while the link is down. */
  get client(): RaftServiceClient {
    const client = this.#heartbeats.call?.client;
    if (client !== undefined) return client;
    throw notConnected(this.#peer);
  }

  /** Links are dialled again and again; only the log must not tell of each time. */
  #warn({ message }: BellwetherError, tell: (text: string) => void = () => undefined): void {
    if (performance.now() < this.#warnedMs + LIMITS.waitLogMs) return;
    this.#warnedMs = performance.now();
    tell(`no link to broker ${this.#peer}: ${message.trim()}`);
  }

  get #sender(): AppendEntriesRequest['sender'] {
    return senderOf(this.#events.identity, this.#peer);
  }

  #takeReplies(response: AppendEntriesResponse): void {
    const self = this.#events.identity.broker;
    this.#events.appendRepliesReceived(this.#peer, repliesFromWire(this.#peer, self, response));
  }

  /** Another broker, or an earlier disk of the peer, may be at an address that is out of date (I21). */
  #isPeer(sender: Sender | undefined): boolean {
    try {
      const identity = identityOf(sender, this.#events.identity.broker);
      if (identity.broker !== this.#peer) return false;
      this.#events.admit(identity);
      return true;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      return false;
    }
  }
}

export function notConnected(peer: BrokerId): BellwetherError {
  return new BellwetherError('CONNECTION_FAILED', `broker ${peer} is not connected`, {
    metadata: { broker: peer },
  });
}
