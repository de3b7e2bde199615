/**
 * A Raft core that truncates its log after every append, including a delayed one, and so can remove committed
 * entries (B18).
 */

import type { Message } from '../../src/raft/messages.js';
import { Raft } from '../../src/raft/raft.js';
import type { Ready } from '../../src/raft/ready.js';
import { asLogIndex, asTerm, type BrokerId, type HardState, type LogIndex } from '../../src/raft/types.js';

type Parts = ConstructorParameters<typeof Raft>;

/**
 * Creates the faulty core. Each truncation builds a new `Raft` from the remaining log, which a proxy hides from the
 * caller.
 */
export function newCutsBehindAppends(...[config, source, recovered, observer]: Parts): Raft {
  let core = new Raft(config, source, recovered, observer);
  const alive = new Set<BrokerId>();
  let hardState: HardState = recovered?.hardState ?? {
    term: asTerm(0),
    votedFor: undefined,
    commit: asLogIndex(0),
  };
  /** Number of write sequence numbers that previous cores issued. */
  let sequenceBase = 0;
  let sequence = 0;

  const truncate = (nowMs: number, last: LogIndex): void => {
    const old = core;
    const commit = asLogIndex(Math.min(old.commitIndex, last));
    const log = { ...recovered?.log, lastIndex: last, termAt: (index: LogIndex) => old.termAt(index) };
    core = new Raft(config, source, { hardState: { ...hardState, commit }, log } as Parts[2], observer);
    observer?.truncatedFrom(asLogIndex(last + 1));
    core.start(nowMs, alive);
    sequenceBase = sequence;
  };

  const own: Partial<Record<PropertyKey, unknown>> = {
    step: (nowMs: number, message: Message): void => {
      if (message.kind === 'append' && message.term === hardState.term && core.leader === message.from) {
        const last = asLogIndex(message.prevLogIndex + message.entries.length);
        const isHere = core.termAt(message.prevLogIndex) === message.prevLogTerm;
        if (isHere && last < core.durableIndex && core.durableIndex === core.lastIndex) truncate(nowMs, last);
      }
      core.step(nowMs, message);
    },
    ready: (nowMs: number): Ready => {
      const ready = core.ready(nowMs);
      hardState = ready.hardState ?? hardState;
      sequence = sequenceBase + ready.sequence;
      return { ...ready, sequence };
    },
    persisted: (nowMs: number, upTo: number): void => {
      if (upTo > sequenceBase) core.persisted(nowMs, upTo - sequenceBase);
    },
    start: (nowMs: number, up: Iterable<BrokerId> = []): void => {
      for (const peer of up) alive.add(peer);
      core.start(nowMs, alive);
    },
    peerUp: (nowMs: number, peer: BrokerId): void => {
      alive.add(peer);
      core.peerUp(nowMs, peer);
    },
    peerDown: (nowMs: number, peer: BrokerId): void => {
      alive.delete(peer);
      core.peerDown(nowMs, peer);
    },
  };
  return new Proxy(core, {
    get(_, key): unknown {
      if (key in own) return own[key];
      const value: unknown = Reflect.get(core, key, core);
      return typeof value === 'function' ? (value.bind(core) as unknown) : value;
    },
  });
}
