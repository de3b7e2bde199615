import { expect, it } from 'vitest';
import { BellwetherError, type Reason } from '../../../src/errors/bellwether-error.js';
import { ERROR_TABLE } from '../../../src/errors/error-table.js';
import { codeOf } from '../../../src/kafka/protocol/error-codes.js';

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
