/**
 * Batches the outgoing messages of all Raft groups by peer during a ready loop pass, to reduce the number of
 * network messages.
 */

import { unreachable } from '../../base/invariant.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type {
  InstallSnapshot,
  Message,
  Replication,
  ReplicationReply,
  TimeoutNow,
  VoteRequest,
} from '../../raft/messages.js';
import type { BrokerId, RaftGroupId } from '../../raft/types.js';
import type { InGroup, LeaderAnnouncement, PeerTransport } from '../base/peer-port.js';
import type { VoteExchange } from './vote-exchange.js';

/**
 * Maximum payload size of one inter-broker message. An append that exceeds this limit is sent alone in a separate
 * message.
 */
export const PEER_MESSAGE_BYTES_MAX = 4_194_304;
/** Maximum number of Raft groups in one inter-broker message. */
export const PEER_MESSAGE_GROUPS_MAX = 10_000;

interface Bundle {
  appends: InGroup<Replication>[];
  appendBytes: number;
  announcements: LeaderAnnouncement[];
  replies: InGroup<ReplicationReply>[];
  votes: InGroup<VoteRequest>[];
  campaigns: InGroup<TimeoutNow>[];
}

export interface OutboxEvents {
  /** Sends vote requests to a peer and delivers the responses to their Raft groups. */
  requestVotes(to: BrokerId, requests: readonly InGroup<VoteRequest>[]): void;
  orderCampaigns(to: BrokerId, orders: readonly InGroup<TimeoutNow>[]): void;
}

export class Outbox {
  readonly #transport: PeerTransport;
  readonly #votes: VoteExchange;
  readonly #events: OutboxEvents;
  readonly #snapshots: BrokerMetrics['snapshots'];
  readonly #bundles = new Map<BrokerId, Bundle>();

  constructor(
    transport: PeerTransport,
    votes: VoteExchange,
    events: OutboxEvents,
    snapshots: BrokerMetrics['snapshots'],
  ) {
    this.#transport = transport;
    this.#votes = votes;
    this.#events = events;
    this.#snapshots = snapshots;
  }

  add(group: RaftGroupId, message: Message): void {
    switch (message.kind) {
      case 'installSnapshot':
        if (isLast(message)) this.#snapshots.of({ direction: 'sent' }).add();
        this.#addAppend(group, message);
        break;
      case 'append':
        this.#addAppend(group, message);
        break;
      case 'snapshotReply':
        if (message.installed) this.#snapshots.of({ direction: 'received' }).add();
        this.#bundle(message.to).replies.push({ group, message });
        break;
      case 'appendReply':
        this.#bundle(message.to).replies.push({ group, message });
        break;
      case 'voteRequest':
        this.#bundle(message.to).votes.push({ group, message });
        break;
      case 'voteReply':
        this.#votes.deliver({ group, message });
        break;
      case 'timeoutNow':
        this.#bundle(message.to).campaigns.push({ group, message });
        break;
      default:
        unreachable(message);
    }
  }

  announce(to: BrokerId, announcements: readonly LeaderAnnouncement[]): void {
    this.#bundle(to).announcements.push(...announcements);
  }

  /** Sends all batched messages. */
  flush(): void {
    for (const [peer, bundle] of this.#bundles) {
      for (const votes of slices(bundle.votes)) this.#events.requestVotes(peer, votes);
      for (const campaigns of slices(bundle.campaigns)) this.#events.orderCampaigns(peer, campaigns);
      if (bundle.replies.length > 0) this.#transport.sendAppendReplies(peer, bundle.replies);
      this.#flushAppends(peer, bundle);
    }
    this.#bundles.clear();
  }

  #addAppend(group: RaftGroupId, message: Replication): void {
    const bundle = this.#bundle(message.to);
    const bytes = payloadBytes(message);
    if (bundle.appendBytes + bytes > PEER_MESSAGE_BYTES_MAX) this.#flushAppends(message.to, bundle);
    bundle.appends.push({ group, message });
    bundle.appendBytes += bytes;
  }

  #flushAppends(peer: BrokerId, bundle: Bundle): void {
    if (bundle.appends.length === 0 && bundle.announcements.length === 0) return;
    this.#transport.sendAppends(peer, bundle.appends, bundle.announcements);
    bundle.appends = [];
    bundle.appendBytes = 0;
    bundle.announcements = [];
  }

  #bundle(peer: BrokerId): Bundle {
    let bundle = this.#bundles.get(peer);
    if (bundle === undefined) {
      bundle = { appends: [], appendBytes: 0, announcements: [], replies: [], votes: [], campaigns: [] };
      this.#bundles.set(peer, bundle);
    }
    return bundle;
  }
}

/**
 * Returns whether the message carries the last chunk of a snapshot. An empty chunk is never the last chunk: it is a
 * probe that asks how many bytes the follower already has.
 */
function isLast({ offset, chunk, totalBytes }: InstallSnapshot): boolean {
  return chunk.length > 0 && offset + chunk.length === totalBytes;
}

function payloadBytes(message: Replication): number {
  if (message.kind === 'installSnapshot') return message.chunk.length;
  return message.entries.reduce((sum, entry) => sum + entry.payload.length, 0);
}

function* slices<T>(items: readonly T[]): Generator<readonly T[]> {
  for (let at = 0; at < items.length; at += PEER_MESSAGE_GROUPS_MAX) {
    yield items.slice(at, at + PEER_MESSAGE_GROUPS_MAX);
  }
}
