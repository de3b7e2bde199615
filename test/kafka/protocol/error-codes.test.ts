import { expect, it } from 'vitest';
import { BellwetherError, type Reason } from '../../../src/errors/bellwether-error.js';
import { ERROR_TABLE } from '../../../src/errors/error-table.js';
import { codeOf, HANDLED_CODES, type KafkaOperation } from '../../../src/kafka/protocol/error-codes.js';

const REASONS = Object.keys(ERROR_TABLE) as Reason[];

/** What Apache Kafka's consumer goes on after: any other code ends the program that uses it. */
const SURVIVED = {
  fetch: [1, 3, 6, 9, 56, 74, 75, 78, 100, 103],
  listOffsets: [3, 5, 6, 9, 43, 56, 74, 75, 78],
} as const;

it.each(['fetch', 'listOffsets'] as const)('no error of %s ends a consumer', (operation) => {
  const codes = REASONS.map((reason) => codeOf(new BellwetherError(reason, ''), operation));
  expect(codes.filter((code) => !(SURVIVED[operation] as readonly number[]).includes(code))).toEqual([]);
});

it.each([
  ['a record that may be written', 'LEADERSHIP_LOST', 7],
  ['one that cannot be', 'NOT_LEADER', 6],
  ['a batch that is too large, which clients split', 'RECORD_BATCH_TOO_LARGE', 10],
  ['a gap in the sequence', 'OUT_OF_ORDER_SEQUENCE', 45],
] as const)('a producer is told of %s', (_, reason, code) => {
  expect(codeOf(new BellwetherError(reason, ''), 'produce')).toBe(code);
});

it.each([
  ['topic', 17],
  ['partitions', 37],
  ['replication_factor', 38],
  ['config.retention_ms', 40],
  ['anything', 42],
])('an invalid %s has a code of its own', (field, code) => {
  expect(codeOf(new BellwetherError('INVALID_REQUEST', '', { metadata: { field } }), 'createTopics')).toBe(
    code,
  );
});

/** The codes whose exception extends RetriableException in org.apache.kafka.common.protocol.Errors of Kafka 4.4. */
const RETRIABLE = [
  2, 3, 5, 6, 7, 9, 13, 14, 15, 16, 19, 20, 41, 51, 56, 70, 71, 72, 74, 75, 78, 80, 83, 84, 88, 89, 100, 103,
  106, 122, 123, 133,
];

/** The codes that the Java client retries, for the APIs in which it does not retry all of `RETRIABLE`. */
const RETRIED: Partial<Record<KafkaOperation, readonly number[]>> = {
  ...SURVIVED,
  metadata: [3, 5],
  initProducerId: [14],
  findCoordinator: [14, 15],
  offsetCommit: [3, 7, 14, 15, 16],
  offsetFetch: [14, 15, 16],
  offsetDelete: [14, 15, 16],
  deleteGroups: [14, 15, 16],
  consumerGroupHeartbeat: [14, 15, 16],
  consumerGroupDescribe: [14, 15, 16],
};

/** The reasons that the SDK retries, and those that end after a failover, a certificate reload or a catch-up. */
const TEMPORARY: readonly Reason[] = [
  ...REASONS.filter((reason) => ERROR_TABLE[reason].retry !== 'never' && reason !== 'INTERNAL'),
  'STORAGE_CORRUPT',
  'CERTIFICATE_REFUSED',
  'TARGET_NOT_ELIGIBLE',
];

it.each(Object.keys(HANDLED_CODES) as KafkaOperation[])(
  'every temporary error of %s is retriable',
  (operation) => {
    const retried = RETRIED[operation] ?? RETRIABLE;
    const isFatal = (reason: Reason) => !retried.includes(codeOf(new BellwetherError(reason, ''), operation));
    expect(TEMPORARY.filter(isFatal)).toEqual([]);
  },
);

it.each(['createTopics', 'deleteTopics', 'createPartitions', 'configs'] as const)(
  '%s returns NOT_CONTROLLER only if the change was not applied',
  (operation) => {
    const resent = REASONS.filter((reason) => codeOf(new BellwetherError(reason, ''), operation) === 41);
    expect(resent).toEqual(
      expect.arrayContaining(['NO_LEADER', 'CONNECTION_FAILED', 'REASSIGNMENT_REFUSED']),
    );
    expect(resent.filter((reason) => ERROR_TABLE[reason].outcome !== 'NOT_APPLIED')).toEqual([]);
  },
);
