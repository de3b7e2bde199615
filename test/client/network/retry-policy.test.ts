import { describe, expect, it } from 'vitest';
import {
  attemptTimeoutMs,
  type Effect,
  canRetry,
  BACKOFF_MAX_MS,
  BACKOFF_MIN_MS,
  backoffMs,
} from '../../../src/client/network/retry-policy.js';
import { ERROR_TABLE } from '../../../src/errors/error-table.js';
import { BellwetherError } from '../../../src/errors/bellwether-error.js';
import type { Reason } from '../../../src/errors/bellwether-error.js';

const REASONS = Object.keys(ERROR_TABLE) as Reason[]; // The keys are the reasons.

describe('maySendAgain', () => {
  const retried = (effect: Effect): Reason[] =>
    REASONS.filter((reason) => canRetry(new BellwetherError(reason, 'x'), effect));
  const withRetryClass = (...classes: string[]): Reason[] =>
    REASONS.filter((reason) => classes.includes(ERROR_TABLE[reason].retry));

  it('retries a write after a leader change, a full buffer or a failed connection attempt', () => {
    expect(retried('write')).toEqual(
      expect.arrayContaining(['NOT_LEADER', 'NO_LEADER', 'BROKER_WRITE_BUFFER_FULL', 'CONNECTION_FAILED']),
    );
  });

  it('never retries a write that may have been applied', () => {
    expect(new Set(retried('write').map((reason) => ERROR_TABLE[reason].outcome))).toEqual(
      new Set(['NOT_APPLIED']),
    );
  });

  it.each(['read', 'idempotent_write'] as const)(
    'retries a %s after an unknown outcome as well',
    (effect) => {
      const unknown = withRetryClass('unknown_outcome').filter((reason) => reason !== 'INTERNAL');
      expect(unknown).toEqual(expect.arrayContaining(['CONNECTION_LOST', 'COMMIT_TIMEOUT']));
      expect(retried(effect).sort()).toEqual([...retried('write'), ...unknown].sort());
    },
  );

  it.each(['read', 'idempotent_write', 'write'] as const)(
    'does not retry a %s after a permanent error, or one that the caller must decide on',
    (effect) => {
      const permanent = [...withRetryClass('never'), 'FENCED_TERM', 'TRANSFER_ABORTED'];
      expect(permanent).toContain('PERMISSION_DENIED');
      expect(retried(effect).filter((reason) => permanent.includes(reason))).toEqual([]);
    },
  );

  it('a read is sent again after an unknown outcome, but a defect is reported', () => {
    expect(canRetry(new BellwetherError('CONNECTION_LOST', 'x'), 'read')).toBe(true);
    expect(canRetry(new BellwetherError('INTERNAL', 'x'), 'read')).toBe(false);
  });
});

describe('pauseMs', () => {
  it('doubles from half of 20 ms to at most 500 ms, whatever the number of pauses', () => {
    expect(backoffMs(0, 0)).toBe(BACKOFF_MIN_MS / 2);
    expect(backoffMs(1, 0)).toBe(BACKOFF_MIN_MS);
    for (const pauses of [5, 20, 5000]) {
      expect(backoffMs(pauses, 0)).toBe(BACKOFF_MAX_MS / 2);
      expect(backoffMs(pauses, 0.999_999)).toBeLessThanOrEqual(BACKOFF_MAX_MS);
    }
  });
});

describe('attemptTimeoutMs', () => {
  const base = { effect: 'read', remainingMs: 9000, expectedMs: 0, brokerCount: 3 } as const;

  it('leaves time for other brokers when a read is tried', () => {
    expect(attemptTimeoutMs(base)).toBe(3000);
  });

  it('never cuts a write short: that would make its outcome unknown', () => {
    expect(attemptTimeoutMs({ ...base, effect: 'write' })).toBe(9000);
  });

  it('does not hurry the only broker', () => {
    expect(attemptTimeoutMs({ ...base, brokerCount: 1 })).toBe(9000);
  });

  it('waits longer than a long poll by right takes', () => {
    expect(attemptTimeoutMs({ ...base, expectedMs: 5000 })).toBe(5500);
  });

  it('never exceeds the time left', () => {
    expect(attemptTimeoutMs({ ...base, remainingMs: 200 })).toBe(200);
  });
});
