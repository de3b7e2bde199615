/** State machines with injected bugs in the handling of idempotent producers. */

import { PartitionHost } from '../../src/broker/partition/partition-host.js';
import { decodePartitionSnapshot, encodePartitionSnapshot } from '../../src/log/partition-snapshot.js';
import type { ProducerHeader, ProducerState, SequenceCheckResult } from '../../src/log/producer-state.js';
import { Raft } from '../../src/raft/raft.js';
import type { RaftFactory } from '../../src/broker/base/broker-options.js';

/** Creates a factory that calls `patch` on each partition when its Raft core is created. */
export function patchPartition(
  patch: (producers: ProducerState, partition: PartitionHost) => void,
): RaftFactory {
  return (config, source, recovered, observer) => {
    if (observer instanceof PartitionHost) patch(observer.log.producers, observer);
    return new Raft(config, source, recovered, observer);
  };
}

/** Creates a factory whose leaders pass the result of each sequence number check through `change`. */
function interceptSequenceCheck(change: (verdict: SequenceCheckResult) => SequenceCheckResult): RaftFactory {
  return patchPartition((producers) => {
    const check = producers.check.bind(producers);
    producers.check = (header: ProducerHeader): SequenceCheckResult => change(check(header));
  });
}

/** Appends duplicate batches instead of deduplicating them. */
export const newAppendsAgain = interceptSequenceCheck((verdict) =>
  verdict.kind === 'duplicate' ? { kind: 'next' } : verdict,
);

/** Acknowledges a duplicate batch before the original is committed. */
export const newAcknowledgesEarly = interceptSequenceCheck((verdict) =>
  verdict.kind === 'duplicate' ? { ...verdict, index: undefined } : verdict,
);

/** Omits the producer state from snapshots. */
export const newForgetsProducers = patchPartition((_, partition) => {
  const snapshot = partition.snapshot.bind(partition);
  partition.snapshot = (appliedIndex) => {
    const whole = decodePartitionSnapshot(snapshot(appliedIndex));
    return encodePartitionSnapshot({ ...whole, producers: new Map() });
  };
});

/** Keeps the sequence numbers of truncated batches in the producer state. */
export const newKeepsCutSequences = patchPartition((producers) => {
  producers.truncatedFrom = (): void => undefined;
});
