/** A topic's limit on batches is believed for a while, and no longer. */
import { expect, it } from 'vitest';
import { BatchSizeLimit, LEARNED_LIMIT_TTL_MS } from '../../../src/client/producer/oversized-batches.js';

const ASKED_BYTES = 262_144;

it('batches are as large as was asked for, until the topic refuses one', () => {
  const bound = new BatchSizeLimit(ASKED_BYTES);
  expect(bound.at(0)).toBe(ASKED_BYTES);
  bound.onRejected(700, 10);
  expect(bound.at(10)).toBe(700);
});

it('the lowest limit holds, as long as any of them is believed', () => {
  const bound = new BatchSizeLimit(ASKED_BYTES);
  bound.onRejected(700, 0);
  bound.onRejected(900, LEARNED_LIMIT_TTL_MS - 1);
  expect(bound.at(2 * LEARNED_LIMIT_TTL_MS - 2)).toBe(700);
});

it('the size that was asked for is tried again after a while, and again after each refusal', () => {
  const bound = new BatchSizeLimit(ASKED_BYTES);
  for (const refusedMs of [0, LEARNED_LIMIT_TTL_MS, 5 * LEARNED_LIMIT_TTL_MS]) {
    bound.onRejected(700, refusedMs);
    expect(bound.at(refusedMs + LEARNED_LIMIT_TTL_MS - 1)).toBe(700);
    expect(bound.at(refusedMs + LEARNED_LIMIT_TTL_MS)).toBe(ASKED_BYTES);
  }
});

it('a higher limit than before takes the place of one that is believed no more', () => {
  const bound = new BatchSizeLimit(ASKED_BYTES);
  bound.onRejected(700, 0);
  bound.onRejected(900, LEARNED_LIMIT_TTL_MS);
  expect(bound.at(LEARNED_LIMIT_TTL_MS)).toBe(900);
});
