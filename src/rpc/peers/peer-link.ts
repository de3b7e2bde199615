/**
 * The link to one peer, which consists of two streams on separate connections. One connection carries log entries,
 * and the other carries heartbeats and votes.
 */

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

/**
 * Matches TLS error messages from OpenSSL, Node and other brokers. These errors indicate an untrusted certificate
 * or a TLS/plaintext mismatch.
 */
const TLS_PROBLEM = /certificate|SSL routines/;

export interface LinkSecurity {
  /** TLS configuration. If omitted, connections to peers use plaintext. */
  readonly tls?: Tls | undefined;
  /** Called with a warning if a TLS or certificate error prevents connecting to a peer. */
  readonly onWarning?: (text: string) => void;
}

export class PeerLink {
  readonly #peer: BrokerId;
  readonly #events: PeerEvents;
  #addresses: readonly string[];
  #warnedMs = -Infinity;
  #hasRecentHeartbeat = false;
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
    const onRejected = (error: BellwetherError): void => {
      // TLS errors are expected during a migration to TLS. The connection is retried in plaintext.
      const isMigrating = tls?.allowsPlaintext === true;
      if (!isMigrating && TLS_PROBLEM.test(error.message)) this.#warn(error, onWarning);
      if (error.reason !== 'CLUSTER_MISMATCH') return;
      // Another broker may now be listening on an old address of the peer. An error from that broker is not a
      // rejection by the peer.
      const isAnotherBroker = error.metadata['meant'] !== undefined && this.#addresses.length > 1;
      if (!isAnotherBroker) events.rejectedByPeer(peer, error);
    };
    const common = { addresses, tls, roundTripMs: () => events.roundTripMs(peer) };
    this.#data = new PeerStream({
      ...common,
      dial: (address, security) => dialAppends(address, security, () => this.#isDataSilenceAbnormal()),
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
        this.#handleReplies(response);
      },
      onClosed: () => {
        events.dataStreamClosed(peer);
      },
    });
    this.#heartbeats = new PeerStream({
      ...common,
      dial: (address, security) => new HeartbeatCall(address, security, () => events.isLinkUp(peer)),
      hello: (): HeartbeatRequest => ({ sender: this.#sender, sequence: 0 }),
      admits: ({ sender }) => this.#isPeer(sender),
      onOpened: () => {
        events.heartbeatStreamOpened(peer);
      },
      onRenewing: () => {
        events.heartbeatStreamReconnecting(peer);
      },
      onMessage: ({ confirmedSequence, load }) => {
        this.#hasRecentHeartbeat = true;
        events.heartbeatConfirmed(peer, confirmedSequence, load);
      },
      onClosed: () => {
        events.heartbeatStreamClosed(peer);
      },
      onRejected,
    });
  }

  /** Candidate addresses of the peer. */
  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /** Number of bytes queued for sending to the peer. */
  get queuedBytes(): number {
    return (this.#data.call?.bufferedBytes ?? 0) + (this.#heartbeats.call?.bufferedBytes ?? 0);
  }

  start(): void {
    this.#data.start();
    this.#heartbeats.start();
  }

  /** Sets the addresses for future connection attempts. Open streams are not affected. */
  setAddresses(addresses: readonly string[]): void {
    this.#addresses = addresses;
    this.#data.setAddresses(addresses);
    this.#heartbeats.setAddresses(addresses);
  }

  /** Reconnects immediately, skipping any backoff. Called when an incoming message shows that the peer is alive. */
  reconnectNow(): void {
    this.#data.reconnectNow();
    this.#heartbeats.reconnectNow();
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

  /** Replaces the gRPC client for unary calls after its connection has run out of HTTP/2 stream IDs. */
  renewClient(exhausted: RaftServiceClient): void {
    this.#heartbeats.call?.renewClient(exhausted);
  }

  /**
   * The gRPC client to use for unary calls.
   *
   * @throws BellwetherError CONNECTION_FAILED if the link is down
   */
  get client(): RaftServiceClient {
    const client = this.#heartbeats.call?.client;
    if (client !== undefined) return client;
    throw notConnected(this.#peer);
  }

  /** Logs a connection failure. The warning is rate-limited because the link reconnects continuously. */
  #warn({ message }: BellwetherError, warn: (text: string) => void = () => undefined): void {
    if (performance.now() < this.#warnedMs + LIMITS.waitLogMs) return;
    this.#warnedMs = performance.now();
    warn(`cannot connect to broker ${this.#peer}: ${message.trim()}`);
  }

  /**
   * Called once per keepalive interval. While both connections are silent and the link is up, the network may only be
   * slow, and the failure detector decides.
   */
  #isDataSilenceAbnormal(): boolean {
    const hadHeartbeat = this.#hasRecentHeartbeat;
    this.#hasRecentHeartbeat = false;
    return hadHeartbeat || !this.#events.isLinkUp(this.#peer);
  }

  get #sender(): AppendEntriesRequest['sender'] {
    return senderOf(this.#events.identity, this.#peer);
  }

  #handleReplies(response: AppendEntriesResponse): void {
    const self = this.#events.identity.broker;
    this.#events.dataReceived(this.#peer);
    this.#events.appendRepliesReceived(this.#peer, repliesFromWire(this.#peer, self, response));
  }

  /**
   * Returns whether the responder is the expected peer. A stale address may lead to a different broker or to an
   * earlier incarnation of the peer (I21).
   */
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
