/**
 * Checks the durability of the state that brokers report to each other:
 *
 * - I2: a message reports only state that is synced to disk.
 * - I13: a replica votes once per term and never forgets a term.
 * - I21: a broker with a wiped disk does not vote.
 * - I23: a restart recovers exactly the synced state.
 */

import type { Message } from '../../src/raft/messages.js';
import { asRaftGroupId, asLogIndex, type RaftGroupId } from '../../src/raft/types.js';
import type { RecoveredGroup } from '../../src/storage/journal/journal-replay.js';
import type { DurableImage, JournalPosition, SyncedGroup } from '../runtime/durable-image.js';
import type { SimProcess } from '../runtime/process.js';
import type { ReplicaView } from './replica-view.js';
import { assertInvariant } from './violation.js';

interface ReportedState {
  /** Highest term sent in a message that requires the term to be on disk. */
  term: number;
  /** By term: all votes cast under this broker ID, and those that the current replica and disk must remember. */
  readonly votes: Map<number, string>;
  readonly remembered: Map<number, string>;
}

interface Durable {
  readonly index: number;
  readonly term: number | undefined;
}

export class Durability {
  /** Reported terms and votes, keyed by "broker/group". Votes bind the broker ID even if its disk is replaced. */
  readonly #reported = new Map<string, ReportedState>();
  /** Durable index and term that each replica reported when its process died, by broker. */
  readonly #durable = new Map<string, Map<RaftGroupId, Durable>>();
  /** Brokers whose disk was wiped, and which have therefore lost their terms and votes. */
  readonly #wiped = new Set<string>();

  sent(process: SimProcess, group: RaftGroupId, message: Message, isRegistered: boolean): void {
    // A pre-vote request needs no durable state, because the sender has not entered the term that it names.
    if (message.kind === 'voteRequest' && message.preVote) return;
    const { id } = process;
    const { image } = process.options.disk;
    const synced = image.groups.get(group);
    checkClaim(id, group, message, image, synced);
    const reported = this.#of(id, group);
    if (message.kind === 'voteRequest') this.#vote(reported, id, group, message.term, id);
    else if (message.kind === 'voteReply' && message.granted && !message.preVote) {
      const { term, requestedTerm, to } = message;
      assertInvariant(
        isRegistered || !this.#wiped.has(id),
        'I21',
        'a broker with a wiped disk must not vote',
        {
          group,
          broker: id,
          term,
        },
      );
      this.#vote(reported, id, group, requestedTerm, to);
    }
    if (message.term > reported.term) reported.term = message.term;
  }

  #vote(
    { votes, remembered }: ReportedState,
    broker: string,
    group: RaftGroupId,
    term: number,
    candidate: string,
  ): void {
    const before = votes.get(term);
    assertInvariant(
      before === undefined || before === candidate,
      'I13',
      'a replica must vote only once per term, even across restarts',
      {
        group,
        broker,
        term,
        before,
        candidate,
      },
    );
    votes.set(term, candidate);
    remembered.set(term, candidate);
  }

  #of(broker: string, group: RaftGroupId): ReportedState {
    const key = `${broker}/${String(group)}`;
    const reported = this.#reported.get(key) ?? {
      term: 0,
      votes: new Map<number, string>(),
      remembered: new Map<number, string>(),
    };
    this.#reported.set(key, reported);
    return reported;
  }

  /** Records the durable index of each replica of a dying process, for comparison after the restart. */
  died({ id }: SimProcess, views: readonly ReplicaView[]): void {
    this.#durable.set(
      id,
      new Map(
        views.map(({ group, host: { raft } }) => [
          group,
          { index: raft.durableIndex, term: raft.termAt(raft.durableIndex) },
        ]),
      ),
    );
  }

  /** Discards the expectations for a broker whose disk was lost. */
  wiped(broker: string): void {
    this.#durable.delete(broker);
    this.#wiped.add(broker);
    for (const [key, reported] of this.#reported) {
      if (!key.startsWith(`${broker}/`)) continue;
      forget(reported);
      // The broker's votes for itself can no longer elect it. If it was already elected, the I3 check detects a
      // second leader.
      for (const [term, candidate] of reported.votes) if (candidate === broker) reported.votes.delete(term);
    }
  }

  /** Discards the expectations for a replica that was deleted after a metadata change. */
  dropped(broker: string, group: RaftGroupId): void {
    forget(this.#of(broker, group));
  }

  recovered(process: SimProcess, groups: ReadonlyMap<RaftGroupId, RecoveredGroup>): void {
    const { id } = process;
    const { disk } = process.options;
    const before = disk.image.end;
    disk.reread();
    checkImage(id, before, disk.image, groups);
    for (const [group, { index, term }] of this.#durable.get(id) ?? []) {
      const found = groups.get(group);
      const facts = { group, broker: id, index, term, last: found?.log.lastIndex };
      if (index === 0) continue;
      assertInvariant(
        found !== undefined,
        'I23',
        'a restart must recover every Raft group that has durable entries',
        facts,
      );
      assertInvariant(
        found.log.lastIndex >= index,
        'I23',
        'a restart must recover all durable entries',
        facts,
      );
      // A later snapshot may have replaced the entry.
      if (index < found.log.firstIndex - 1) continue;
      // The replica no longer knew the entry's term, because a snapshot was about to replace its log.
      if (term === undefined) continue;
      const at = Number(found.log.termAt(asLogIndex(index)));
      assertInvariant(at === term, 'I23', 'a recovered entry must have the same term as before the restart', {
        ...facts,
        at,
      });
    }
    for (const [group, { hardState }] of groups) {
      const reported = this.#of(id, group);
      const facts = { group, broker: id, promised: reported.term, recovered: hardState.term };
      assertInvariant(hardState.term >= reported.term, 'I13', 'the term must survive a restart', facts);
      const vote = reported.remembered.get(hardState.term);
      assertInvariant(
        vote === undefined || vote === hardState.votedFor,
        'I13',
        'a vote must survive a restart',
        {
          ...facts,
          vote,
          votedFor: hardState.votedFor,
        },
      );
    }
  }
}

/**
 * Clears the state that a deleted replica had to remember. Its votes are retained, because a recreated replica must
 * not vote for another candidate in the same term.
 */
function forget(reported: ReportedState): void {
  reported.term = 0;
  reported.remembered.clear();
}

/** Checks that the term, vote and log position in a message were synced before the message was sent (I2). */
function checkClaim(
  broker: string,
  group: RaftGroupId,
  message: Message,
  image: DurableImage,
  synced: SyncedGroup | undefined,
): void {
  const { kind, term } = message;
  // Ignore messages that were pending when the replica was deleted with its topic.
  if (image.dropped.has(group)) return;
  const onDisk = synced?.term ?? 0;
  const facts = { group, broker, kind, term, onDisk };
  assertInvariant(onDisk >= term, 'I2', 'a term must be on disk before it is sent in a message', facts);
  if (kind === 'voteRequest') {
    const vote = synced?.votes.get(term);
    // The write of a later term may have superseded the vote. That term also prevents another vote in this term,
    // and the I13 check verifies that the candidate never voted for another broker.
    const isDurable = vote === broker || (vote === undefined && onDisk > term);
    assertInvariant(isDurable, 'I2', "a candidate's own vote must be on disk before it requests votes", {
      ...facts,
      vote,
    });
  } else if (kind === 'voteReply' && message.granted && !message.preVote) {
    const vote = synced?.votes.get(message.requestedTerm);
    // A later term on disk also prevents a second vote in this term.
    const isDurable = vote === message.to || onDisk > message.requestedTerm;
    assertInvariant(isDurable, 'I2', 'a vote must be on disk before it is granted', { ...facts, vote });
  } else if (kind === 'snapshotReply' && message.installed) {
    const has = image.everHad(group, message.snapshotIndex, term);
    assertInvariant(has, 'I2', 'a snapshot must be on disk before it is acknowledged', { ...facts, message });
  } else if (kind === 'appendReply' && message.accepted) {
    const { matchIndex: match } = message;
    // A later leader may have overwritten the entry since, so check that it was synced at some point.
    assertInvariant(
      image.everHad(group, match, term),
      'I2',
      'an entry must be on disk before it is acknowledged',
      {
        ...facts,
        match,
      },
    );
  }
}

/** Checks that recovery loses no synced data and syncs all the data that it recovers (I23). */
function checkImage(
  broker: string,
  before: JournalPosition,
  { groups: synced, end }: DurableImage,
  groups: ReadonlyMap<RaftGroupId, RecoveredGroup>,
): void {
  const isWhole = end.sequence > before.sequence || (end.sequence === before.sequence && end.at >= before.at);
  assertInvariant(isWhole, 'I23', 'a synced frame must survive a restart', { broker, before, end });
  for (const [number, { term, votedFor, terms, base }] of synced) {
    const found = groups.get(asRaftGroupId(number));
    const here = found?.hardState;
    const facts = { broker, group: number, term, votedFor, last: terms.length - 1, here };
    assertInvariant(
      here?.term === term && here.votedFor === votedFor,
      'I23',
      'recovery must restore the synced term and vote',
      facts,
    );
    const last = Number(found?.log.lastIndex);
    assertInvariant(last === terms.length - 1, 'I23', 'recovery must restore the synced last index', {
      ...facts,
      found: last,
    });
    const first = Number(found?.log.firstIndex);
    assertInvariant(first === base + 1, 'I23', 'recovery must restore the synced snapshot', {
      ...facts,
      first,
      base,
    });
    for (let index = found?.log.firstIndex ?? 1; index <= last; index++) {
      const at = Number(found?.log.termAt(asLogIndex(index)));
      assertInvariant(at === terms[index], 'I23', 'recovery must restore the synced entries', {
        ...facts,
        index,
        at,
      });
    }
  }
  assertInvariant(
    groups.size === synced.size,
    'I23',
    'recovery must restore only Raft groups that are on disk',
    {
      broker,
    },
  );
}
