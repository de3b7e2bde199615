/**
 * Checks log compaction after the cluster has converged (I27). Every replica must have the latest record for each
 * key at its original offset, unless that record is a tombstone. After any replica has removed a tombstone, no
 * replica may still have a value for that key.
 */

import { ENTRY_KIND } from '../../src/raft/types.js';
import { decodeRecordBatch } from '../../src/records/batch-decode.js';
import type { StoredRecord } from '../../src/records/log-record.js';
import type { Committed } from './committed.js';
import { entriesOf } from './liveness.js';
import type { LogMatching } from './log-matching.js';
import type { ReplicaView } from './replica-view.js';
import { assertInvariant } from './violation.js';

const utf8 = new TextDecoder();

/** Returns the latest committed record for each key. */
export function latestRecordPerKey(
  group: number,
  committed: Committed,
  entries: LogMatching,
): StoredRecord[] {
  const last = new Map<string, StoredRecord>();
  for (const [index, term] of committed.committedLog(group).terms.entries()) {
    const entry = entries.entry(group, index, term);
    if (entry?.kind !== ENTRY_KIND.RECORD_BATCH) continue;
    for (const record of decodeRecordBatch(entry.payload)) last.set(keyOf(record), record);
  }
  return [...last.values()];
}

export function checkCompacted(
  group: number,
  replicas: readonly ReplicaView[],
  last: readonly StoredRecord[],
): void {
  const byReplica = replicas.map((replica) => ({ replica, records: recordsOf(replica) }));
  const gone = new Set<string>();
  for (const { replica, records } of byReplica) {
    const offsets = new Set(records.map(({ offset }) => offset));
    for (const record of last) {
      if (offsets.has(record.offset)) continue;
      const facts = { group, broker: replica.broker, offset: record.offset, key: keyOf(record) };
      assertInvariant(
        record.value === undefined,
        'I27',
        'the latest value for each key must be retained',
        facts,
      );
      gone.add(keyOf(record));
    }
  }
  for (const { replica, records } of byReplica) {
    const back = records.find((record) => record.value !== undefined && gone.has(keyOf(record)));
    const facts = { group, broker: replica.broker, offset: back?.offset, key: back && keyOf(back) };
    assertInvariant(back === undefined, 'I27', 'a key deleted by a tombstone must not reappear', facts);
  }
}

function recordsOf(replica: ReplicaView): StoredRecord[] {
  return entriesOf(replica)
    .filter(({ kind }) => kind === ENTRY_KIND.RECORD_BATCH)
    .flatMap(({ payload }) => decodeRecordBatch(payload));
}

function keyOf({ key }: StoredRecord): string {
  return utf8.decode(key);
}
