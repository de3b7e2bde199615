import { expect, it } from 'vitest';
import { ResetBudget } from '../../../src/client/network/reset-budget.js';

it('is spent by streams that are open or were cancelled of late, and comes back with time', () => {
  let nowMs = 0;
  const budget = new ResetBudget(() => nowMs);
  for (let open = 0; open < 500; open += 1) budget.opened();
  for (let cancelled = 0; cancelled < 299; cancelled += 1) budget.reset();
  expect(budget.isExhausted).toBe(false);
  budget.reset();
  expect(budget.isExhausted).toBe(true);
  nowMs = 1000;
  expect(budget.isExhausted).toBe(false);
  nowMs = 60_000;
  for (let open = 0; open < 500; open += 1) budget.closed(false);
  for (let cancelled = 0; cancelled < 799; cancelled += 1) budget.reset();
  expect(budget.isExhausted).toBe(false);
});
