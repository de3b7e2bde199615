/** The peer listener's side of bellwether.raft.v1: checks the sender, converts, and hands over. */

import type { Socket } from 'node:net';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import {
  type AppendEntriesRequest,
  type AppendEntriesResponse,
  type HeartbeatRequest,
  type HeartbeatResponse,
  type RaftServiceServer,
  RaftServiceService,
  type Sender,
} from '../../../gen/bellwether/raft/v1/raft_service.js';
import type { InGroup, PeerEvents } from '../../broker/base/peer-port.js';
import { LIMITS } from '../../broker/base/limits.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { ReplicationReply } from '../../raft/messages.js';
import { asGroupId, asTerm, type BrokerId } from '../../raft/types.js';
import { brokerProblem } from '../../security/identity.js';
import { adaptBidi, type BidiStream } from '../adapt-bidi.js';
import { adaptUnary, type OnDefect, type ServiceHandlers, toClientError } from '../adapt.js';
import { acceptAppends } from './append-call.js';
import { decodeAppendEntries } from './append-codec.js';
import { encodeAppendReplies } from './append-reply-codec.js';
import {
  announcementFromWire,
  entryKindOf,
  identityOf,
  senderOf,
  timeoutNowFromWire,
  voteReplyToWire,
  voteRequestFromWire,
} from './convert-raft.js';
import { repliesToWire, replicationFromWire } from './convert-snapshot.js';
import { indexField } from '../fields.js';

/** Bytes that a heartbeat, or a greeting, may take in the send buffer; an estimate for its bound. */
const SMALL_MESSAGE_BYTES = 256;
/** Bytes of one group's reply on the wire, at most. */
const REPLY_BYTES = 64;

/** The generated service, with codecs of our own for what each record takes. */
export const RAFT_SERVICE = {
  ...RaftServiceService,
  appendEntries: {
    ...RaftServiceService.appendEntries,
    requestDeserialize: decodeAppendEntries,
    responseSerialize: encodeAppendReplies,
  },
};

type HeartbeatStream = BidiStream<HeartbeatRequest, HeartbeatResponse>;

interface Closable {
  close(error?: BellwetherError): void;
}

/** Direct, or of grpc-js where the peer is of the first release or behind a proxy of HTTP/2. */
interface AppendStream extends Closable {
  onMessage(listener: (message: AppendEntriesRequest) => void): void;
  onClosed(listener: () => void): void;
  send(message: AppendEntriesResponse, sizeBytes: number): void;
  pause(): void;
  resume(): void;
}

interface PeerCaller {
  /** What it has shown, where that is trusted. */
  readonly certificate?: PeerCertificate;
}

export interface PeerServiceOptions {
  readonly events: PeerEvents;
  readonly onDefect: OnDefect;
  /** A peer was heard: if it could not be reached, now is the time to try again. */
  readonly onHeard: (peer: BrokerId) => void;
  /** Hosts under which the brokers of the cluster are known. */
  readonly hosts: () => Iterable<string>;
}

export class PeerService {
  readonly #options: PeerServiceOptions;
  /** The stream on which each peer's entries arrive, and its replies leave. */
  readonly #appendStreams = new Map<BrokerId, AppendStream>();
  /** All open streams, and the peer that has introduced itself on each. */
  readonly #streams = new Map<Closable, BrokerId | undefined>();

  constructor(options: PeerServiceOptions) {
    this.#options = options;
  }

  get handlers(): ServiceHandlers<RaftServiceServer> {
    const { events, onDefect } = this.#options;
    const unary = { onDefect };
    const bidi = { onDefect, sendBufferBytesMax: LIMITS.peerBufferBytesMax };
    const self = events.identity.broker;
    return {
      requestVote: adaptUnary(async ({ sender, votes }, caller) => {
        const from = this.#admit(sender, caller);
        const requests = votes.map((vote) => voteRequestFromWire(from, self, vote));
        const replies = await events.votesRequested(from, requests);
        return { votes: replies.map(voteReplyToWire) };
      }, unary),
      appendEntries: adaptBidi((stream: BidiStream<AppendEntriesRequest, AppendEntriesResponse>) => {
        this.#serveAppends(stream, stream.caller);
      }, bidi),
      timeoutNow: adaptUnary(({ sender, groups }, caller) => {
        const from = this.#admit(sender, caller);
        events.campaignsOrdered(
          from,
          groups.map((order) => timeoutNowFromWire(from, self, order)),
        );
        return Promise.resolve({});
      }, unary),
      transferLeadership: adaptUnary(({ sender, groupId, term, target, maxBlockMs }, caller) => {
        this.#admit(sender, caller);
        events.transferRequested({ group: asGroupId(groupId), term: asTerm(term), target, maxBlockMs });
        return Promise.resolve({});
      }, unary),
      submit: adaptUnary(async ({ sender, groupId, kind, payload }, caller, { timeoutMs }) => {
        this.#admit(sender, caller);
        const request = { group: asGroupId(groupId), kind: entryKindOf(kind), payload };
        return events.submitRequested(request, timeoutMs);
      }, unary),
      readEntries: adaptUnary(async ({ sender, groupId, fromIndex }, caller) => {
        this.#admit(sender, caller);
        const entries = await events.entriesRequested(asGroupId(groupId), indexField(fromIndex));
        return { entries: [...entries] };
      }, unary),
      readCleaning: adaptUnary(({ sender, groupId }, caller) => {
        this.#admit(sender, caller);
        const { cleanedIndex, members } = events.cleaningRequested(asGroupId(groupId));
        return Promise.resolve({ cleanedIndex, members: [...members] });
      }, unary),
      readOffsets: adaptUnary(async ({ sender, consumerGroup, groupIds }, caller, { timeoutMs }) => {
        this.#admit(sender, caller);
        const groups = groupIds.map(asGroupId);
        const offsets = await events.offsetsRequested(consumerGroup, groups, timeoutMs);
        return {
          offsets: groupIds.map((groupId, i) => ({
            groupId,
            committedAtMs: 0,
            ...offsets[i],
            note: offsets[i]?.note ?? '',
          })),
        };
      }, unary),
      heartbeat: adaptBidi((stream: HeartbeatStream) => {
        this.#serveHeartbeats(stream);
      }, bidi),
    };
  }

  /** Serves a connection that begins with `APPEND_OPENING`. With TLS its certificate must be trusted. */
  serveDirect(socket: Socket): void {
    const stream = acceptAppends(socket, (error) => toClientError(error, this.#options.onDefect));
    this.#serveAppends(
      stream,
      socket instanceof TLSSocket ? { certificate: socket.getPeerCertificate() } : {},
    );
  }

  /** Sends replies on the stream that the peer opened; without one they are lost, as on a cut link. */
  sendAppendReplies(to: BrokerId, replies: readonly InGroup<ReplicationReply>[]): void {
    this.#appendStreams.get(to)?.send(repliesToWire(replies), replies.length * REPLY_BYTES);
  }

  /** Ends every stream: they do not end by themselves. */
  close(): void {
    for (const stream of [...this.#streams.keys()]) stream.close();
  }

  /** Ends every stream that a peer has opened: nothing that it still sends on them arrives (I21). */
  endStreams(peer: BrokerId): void {
    const ended = new BellwetherError('CONNECTION_LOST', `broker ${peer} was disconnected`, {
      metadata: { broker: peer },
    });
    for (const [stream, from] of [...this.#streams]) if (from === peer) stream.close(ended);
  }

  #admit(sender: Sender | undefined, { certificate }: PeerCaller): BrokerId {
    const { events, onHeard, hosts } = this.#options;
    const claimed = sender?.brokerId ?? '';
    const problem = certificate && brokerProblem(certificate, claimed, hosts());
    if (problem !== undefined) throw notTaken(claimed, problem);
    const peer = identityOf(sender, events.identity.broker);
    events.admit(peer);
    onHeard(peer.broker);
    return peer.broker;
  }

  #serveAppends(stream: AppendStream, caller: PeerCaller): void {
    const { events } = this.#options;
    const self = events.identity.broker;
    let from: BrokerId | undefined;
    this.#track(stream, () => {
      if (from !== undefined && this.#appendStreams.get(from) === stream) this.#appendStreams.delete(from);
    });
    stream.onMessage(({ sender, announcements, ...replication }) => {
      if (from === undefined) {
        from = this.#admit(sender, caller);
        this.#streams.set(stream, from);
        this.#appendStreams.get(from)?.close(superseded());
        this.#appendStreams.set(from, stream);
        // The greeting tells the peer that it was admitted.
        stream.send({ ...repliesToWire([]), sender: senderOf(events.identity, from) }, SMALL_MESSAGE_BYTES);
      }
      const peer = from;
      events.appendsReceived(
        peer,
        replicationFromWire(peer, self, replication),
        announcements.map(announcementFromWire),
      );
      const caughtUp = events.caughtUp();
      if (caughtUp === undefined) return;
      stream.pause();
      void caughtUp.then(() => {
        stream.resume();
      });
    });
  }

  /** Confirms each heartbeat of a peer that is reached too; the first one introduces the peer. */
  #serveHeartbeats(stream: HeartbeatStream): void {
    const { events } = this.#options;
    let from: BrokerId | undefined;
    this.#track(stream, () => undefined);
    stream.onMessage(({ sender, sequence }) => {
      const first = from === undefined;
      if (from === undefined) {
        from = this.#admit(sender, stream.caller);
        this.#streams.set(stream, from);
      }
      const introduction = first ? senderOf(events.identity, from) : undefined;
      const confirmedSequence = events.reaches(from) ? sequence : 0;
      stream.send({ sender: introduction, confirmedSequence }, SMALL_MESSAGE_BYTES);
    });
  }

  #track(stream: Closable & { onClosed(listener: () => void): void }, closed: () => void): void {
    this.#streams.set(stream, undefined);
    stream.onClosed(() => {
      this.#streams.delete(stream);
      closed();
      stream.close();
    });
  }
}

function notTaken(broker: BrokerId, problem: string): BellwetherError {
  const text = `the caller is not taken for broker ${broker}: ${problem}`;
  return new BellwetherError('CERTIFICATE_REFUSED', text, { metadata: { broker } });
}

function superseded(): BellwetherError {
  return new BellwetherError('CONNECTION_LOST', 'the peer opened a newer stream');
}
