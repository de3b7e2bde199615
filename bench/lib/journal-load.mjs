/** Appends entries for one partition directly to a journal, without Raft, networking or other brokers. */
import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { asRaftGroupId, asLogIndex, asTerm, ENTRY_KIND } from '../../dist/src/raft/types.js';
import { Journal } from '../../dist/src/storage/journal/journal.js';
import { createNodeFileSystem } from '../../dist/src/storage/fs/node-file-system.js';

const GROUP = asRaftGroupId(1);
const TERM = asTerm(1);

/**
 * Creates and opens a new journal.
 *
 * @param {string} folder Directory to create for the journal and its segments. It must not exist.
 * @param {Uint8Array} payload Payload of every entry.
 * @returns {Promise<{ append: () => Promise<void>, close: () => Promise<void> }>} `append` writes one entry and the
 * hard state, as a broker does, and resolves when both are durable. Appends can run concurrently.
 */
export async function openJournalLoad(folder, payload) {
  mkdirSync(folder);
  const directory = join(folder, 'journal');
  const fileSystem = createNodeFileSystem();
  const { journal } = await Journal.open({ fileSystem, directory, incarnation: randomUUID() });
  const log = journal.createGroupLog(GROUP);
  /** @type {{ sequence: number, resolve: () => void }[]} */
  const waiting = [];
  journal.listen({
    onDurable: (sequence) => {
      while (waiting[0] !== undefined && waiting[0].sequence <= sequence) waiting.shift()?.resolve();
    },
    onFailed: (error) => {
      throw error;
    },
  });
  const append = () => {
    const index = asLogIndex(log.lastIndex + 1);
    const entries = [{ index, term: TERM, kind: ENTRY_KIND.RECORD_BATCH, payload }];
    log.append(entries);
    const state = { term: TERM, votedFor: 'n1', commit: asLogIndex(index - 1) };
    const sequence = journal.submit([
      { kind: 'hardState', group: GROUP, state },
      { kind: 'entries', group: GROUP, entries },
    ]);
    return /** @type {Promise<void>} */ (new Promise((resolve) => waiting.push({ sequence, resolve })));
  };
  return { append, close: () => journal.close() };
}
