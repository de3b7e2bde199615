import { expect, it } from 'vitest';
import { BellwetherError } from '../../src/errors/bellwether-error.js';
import { leaderHints } from '../../src/kafka/handlers/endpoints.js';
import type { RequestContext } from '../../src/kafka/handlers/handler.js';

const BROKERS = [{ id: 'n2', number: 2, kafkaAddress: '127.0.0.1:9093', silentMs: 0, rack: '' }];
const MOVED = new BellwetherError('NOT_LEADER', 'n2 leads', {
  leaderHint: { leader: 'n2', term: 7, address: '127.0.0.1:7002' },
});

/** What a client is told that calls itself this on the connection. */
function hinted(name: string, version = ''): ReturnType<typeof leaderHints> {
  const service = { describeMembers: () => Promise.resolve({ brokers: BROKERS }) };
  const context: unknown = { service, caller: {}, connection: { software: { name, version } } };
  return leaderHints(context as RequestContext, [MOVED]);
}

it('clients are told who leads now, but for those that take it for a broken answer, or do not say what they are', async () => {
  const told = await hinted('librdkafka', '2.8.0');
  expect(told.of(MOVED)).toEqual({ leaderId: 2, leaderEpoch: 7 });
  expect(told.endpoints).toMatchObject([{ nodeId: 2, port: 9093 }]);
  for (const [name, version] of [['platformatic-kafka', '1.35.0'], ['']] as const) {
    const { of, endpoints } = await hinted(name, version);
    expect([of(MOVED), endpoints]).toEqual([undefined, undefined]);
  }
});
