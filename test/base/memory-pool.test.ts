import { describe, expect, it } from 'vitest';
import {
  MEMORY_POOL_BYTES_DEFAULT,
  MEMORY_POOL_BYTES_MIN,
  MemoryBudget,
  MemoryPool,
} from '../../src/base/memory-pool.js';

const limitsOf = (pool: MemoryPool): number[] =>
  Object.values(pool.budgets).map(({ limitBytes }) => limitBytes);

describe('MemoryPool', () => {
  it.each([MEMORY_POOL_BYTES_MIN, MEMORY_POOL_BYTES_DEFAULT, 1_000_000_007, 2 ** 40])(
    'divides %d bytes into integer budgets that do not exceed the total',
    (totalBytes) => {
      const limits = limitsOf(new MemoryPool(totalBytes));
      const unassigned = totalBytes - limits.reduce((sum, limit) => sum + limit, 0);
      expect(limits.every((limit) => Number.isInteger(limit) && limit > 0)).toBe(true);
      expect(unassigned).toBeGreaterThanOrEqual(0);
      expect(unassigned).toBeLessThan(limits.length);
    },
  );

  it('uses the default size if none is given', () => {
    expect(limitsOf(new MemoryPool())).toEqual(limitsOf(new MemoryPool(MEMORY_POOL_BYTES_DEFAULT)));
  });

  it('keeps the other budgets available when one is exhausted', () => {
    const { fetch, replication } = new MemoryPool().budgets;
    fetch.add(MEMORY_POOL_BYTES_DEFAULT);
    expect([fetch.fits(1), replication.freeBytes]).toEqual([false, replication.limitBytes]);
  });
});

describe('MemoryBudget', () => {
  it('accepts bytes up to the limit, and again after a release', () => {
    const budget = new MemoryBudget(100);
    budget.add(60);
    expect([budget.fits(40), budget.fits(41)]).toEqual([true, false]);
    budget.add(-10);
    expect([budget.usedBytes, budget.freeBytes, budget.fits(50)]).toEqual([50, 50, true]);
  });

  it('accepts an oversized message only while it is unused', () => {
    const budget = new MemoryBudget(100);
    expect(budget.fits(150)).toBe(true);
    budget.add(150);
    expect([budget.freeBytes, budget.fits(1)]).toEqual([-50, false]);
  });

  it('adds the current measured usage to the counted usage', () => {
    const budget = new MemoryBudget(100);
    let measured = 30;
    budget.measureWith(() => measured);
    expect(budget.fits(71)).toBe(false);
    budget.add(20);
    measured = 70;
    expect([budget.usedBytes, budget.freeBytes]).toEqual([90, 10]);
  });
});
